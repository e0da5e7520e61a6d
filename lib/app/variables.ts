/** Serializes and parses the environment variables that are stored with each application version. */
import { attempt } from "../base/attempt.ts";
import { AppError } from "./app.ts";
import { parseEnvFile } from "./env_file.ts";
import { quote } from "./shell.ts";

/** The original `.env`, relative to a version's directory. Missing from versions built before Serf 1.8.0. */
export const SENT_ENV = "env";
/** The script that enters the app directory and exports the variables. Relative to a version's directory. */
export const ENV_SCRIPT = "run/.env";

/** Matches an export in {@linkcode ENV_SCRIPT}. The value was quoted by {@linkcode quote}. */
const EXPORT = /^command export (\w+)=((?:'[^']*'|\\')+)$/gm;

/** @param path the directory of the version. */
export function envScript(path: string, variables: ReadonlyMap<string, string>): string {
  // Without `command`, setting a read-only variable, such as UID in bash, would abort the script.
  const exports = [...variables].filter(([name]) => name !== "PORT")
    .map(([name, value]) => `command export ${name}=${quote(value)}\n`);
  return `cd ${quote(`${path}/app`)} || exit\n${exports.join("")}`;
}

/** The inverse of {@linkcode envScript}. */
export function variablesIn(script: string): Map<string, string> {
  return new Map(
    script.matchAll(EXPORT).map(([, name, word]) => [name!, word!.slice(1, -1).replaceAll("'\\''", "'")]),
  );
}

/** A `.env` file with exactly these variables. @throws {AppError} */
export function envFileWith(variables: ReadonlyMap<string, string>): string {
  return Array.from(variables, ([name, value]) => {
    const escaped = value.replaceAll("\n", "\\n").replaceAll("\r", "\\r");
    const lines = [`'${value}'`, `"${escaped}"`, `\`${value}\``, value].map((form) => `${name}=${form}\n`);
    const line = lines.find((each) =>
      attempt(() => parseEnvFile(new TextEncoder().encode(each)).get(name)) === value
    );
    if (line === undefined) {
      throw new AppError(
        `The value of ${name} cannot be written as a line of .env. Use the file that you sent`,
      );
    }
    return line;
  }).join("");
}
