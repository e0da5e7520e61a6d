/** Serializes and parses the environment variables that are stored with each application version. */
import { attempt } from "../base/attempt.ts";
import { AppError } from "./app.ts";
import { ENV_FILE } from "../app_contract/file_names.ts";
import { doubtsAbout, newDoubts } from "./env_doubts.ts";
import { entriesOf, LITERAL_COMMENT, LITERAL_MARK } from "./env_file.ts";
import { checkTextSize, decodeSavedText } from "./saved_text.ts";
import { quote } from "./shell.ts";

/** The original `.env`, relative to a version's directory. Missing from old builds. */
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
  return Array.from(
    variables,
    ([name, value]) => `${name}=${written(name, value, "Use the file that you sent")}\n`,
  ).join("");
}

/** The new value of each variable, or undefined to remove it. */
export type VariableChanges = ReadonlyMap<string, string | undefined>;

/**
 * Changes variables in a `.env` file, and keeps its other lines and comments.
 * @returns the file in UTF-8, and the names of the variables that really change.
 * @throws {AppError}
 */
export function editEnvFile(
  file: Uint8Array,
  changes: VariableChanges,
): { bytes: Uint8Array; changed: string[] } {
  let text = decodeSavedText(ENV_FILE, file).replace(/[^\n]$/, "$&\n");
  const entries = entriesOf(text);
  const present = new Map(entries.map((entry) => [entry.name, entry]));
  const changed = [...changes.keys()].filter((name) =>
    present.get(name)?.references.length || present.get(name)?.value !== changes.get(name)
  );
  const valueOf = (name: string, comment = "") =>
    written(
      name,
      changes.get(name)!,
      "Encode it, for example with base64",
      comment.replace(LITERAL_MARK, ""),
    );
  // Edit from the end, so that the earlier offsets stay valid.
  for (const { name, index, end } of entries.filter(({ name }) => changed.includes(name)).reverse()) {
    const [lineStart, lineEnd] = [text.lastIndexOf("\n", index - 1) + 1, text.indexOf("\n", end)];
    const line = changes.get(name) === undefined
      ? ""
      : `${text.slice(lineStart, index)}${valueOf(name, text.slice(end, lineEnd))}\n`;
    text = text.slice(0, lineStart) + line + text.slice(lineEnd + 1);
  }
  const added = changed.filter((name) => !present.has(name)).map((name) => `${name}=${valueOf(name)}\n`);
  text += added.join("");
  // New values are literal, so only the removal of a variable can raise a doubt.
  const [doubt] = newDoubts(doubtsAbout(text), entries);
  if (doubt !== undefined) {
    throw new AppError(
      `The value of ${doubt.entry.name} refers to a variable that would be removed. Set or unset ${doubt.entry.name} too`,
    );
  }
  const bytes = new TextEncoder().encode(text);
  checkTextSize(ENV_FILE, bytes.length);
  return { bytes, changed };
}

/** True if a line of `.env` can hold this value. */
export function isWritable(value: string): boolean {
  return attempt(() => written("NAME", value, "")) !== undefined;
}

/** Returns the first way to write a value, followed by its comment, that every host reads as exactly that value. */
function written(name: string, value: string, advice: string, comment = ""): string {
  const escaped = value.replaceAll("\n", "\\n").replaceAll("\r", "\\r");
  // Outside single quotes, these characters could be expanded or refused.
  const mark = (form: string) => /[$`\\]/.test(value) || !form.startsWith('"') ? LITERAL_COMMENT : "";
  const others = [`"${escaped}"`, `\`${value}\``, value].map((form) => form + mark(form));
  const valueIn = (line: string) =>
    entriesOf(decodeSavedText(ENV_FILE, new TextEncoder().encode(`${name}=${line}\n`)))[0]!.value;
  const form = [`'${value}'`, ...others].map((each) => each + comment)
    .find((each) => attempt(() => valueIn(each)) === value);
  if (form !== undefined) return form;
  throw new AppError(`The value of ${name} cannot be written as a line of .env. ${advice}`);
}
