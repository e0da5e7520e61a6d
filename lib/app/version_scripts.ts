/** Turns a version's Procfile and `.env` into the scripts that run its commands. */
import { ENV_FILE } from "../app_contract/file_names.ts";
import { attempt } from "../base/attempt.ts";
import { AppError } from "./app.ts";
import { type Doubt, doubtsAbout, newDoubts, notesOnEnvFile, refusalOf } from "./env_doubts.ts";
import { entriesOf, parseEnvFile } from "./env_file.ts";
import { parseProcfile } from "./procfile.ts";
import { checkTextSize, decodeSavedText } from "./saved_text.ts";
import { quote } from "./shell.ts";
import { ENV_SCRIPT, envScript, SENT_ENV, variablesIn } from "./variables.ts";
import type { Version } from "./versions.ts";

/** Decides which doubtful lines are refused: only new or changed ones, and only in a rollout. */
export interface Strictness {
  readonly isRollout: boolean;
  readonly running: Version | undefined;
}

/** @param dataDirectory the value of `DATA_DIR`. @throws {AppError} */
export function readVariables(
  envFile: Uint8Array,
  dataDirectory: string,
  { isRollout, running }: Strictness,
): { variables: Map<string, string>; notes: string[] } {
  const text = decodeSavedText(ENV_FILE, envFile);
  const doubts = doubtsAbout(text, Deno.realPathSync("/bin/sh").endsWith("/bash"));
  const [refused] = !isRollout ? [] : running === undefined ? doubts : doubtsNewTo(running, doubts);
  if (refused !== undefined) throw refusalOf(text, refused);
  return { variables: parseEnvFile(envFile, dataDirectory), notes: notesOnEnvFile(text, doubts) };
}

function doubtsNewTo({ path }: Version, doubts: readonly Doubt[]): Doubt[] {
  const sent = attempt(() => entriesOf(decodeSavedText(ENV_FILE, Deno.readFileSync(`${path}/${SENT_ENV}`))));
  if (sent !== undefined) return newDoubts(doubts, sent);
  const variables = variablesIn(attempt(() => Deno.readTextFileSync(`${path}/${ENV_SCRIPT}`)) ?? "");
  return doubts.filter(({ entry }) => variables.get(entry.name) !== entry.value);
}

/** @param path the directory of the version. @throws {AppError} */
export function readProcfile(path: string, { isRollout, running }: Strictness): Map<string, string> {
  const file = `${path}/app/Procfile`;
  const facts = attempt(() => Deno.statSync(file));
  if (facts?.isFile !== true) {
    throw new AppError(
      "The archive has no Procfile at its top level. Create the archive with: tar -czf app.tar.gz -C DIRECTORY .",
    );
  }
  checkTextSize("Procfile", facts.size);
  const isOld = (name: string, command: string) =>
    running !== undefined &&
    attempt(() => Deno.readTextFileSync(`${running.path}/run/${name}`))?.endsWith(endOf(command)) === true;
  return parseProcfile(Deno.readFileSync(file), (name, command) => !isRollout || isOld(name, command));
}

export async function writeScripts(
  path: string,
  commands: ReadonlyMap<string, string>,
  variables: ReadonlyMap<string, string>,
): Promise<void> {
  const shell = shellCommand();
  await Deno.mkdir(`${path}/run`, { mode: 0o700 });
  await Deno.writeTextFile(`${path}/${ENV_SCRIPT}`, envScript(path, variables));
  for (const [name, command] of commands) {
    const script = `. ${quote(`${path}/${ENV_SCRIPT}`)}\nexec ${shell}${endOf(command)}`;
    await Deno.writeTextFile(`${path}/run/${name}`, script);
  }
}

/** How the script for a command ends. */
function endOf(command: string): string {
  return ` -c ${quote(command)}\n`;
}

/**
 * Prefers bash, because Procfiles are written for it, as on Heroku. Some Procfiles rely on dash's `echo`, which
 * interprets backslash escapes, so `xpg_echo` is enabled where /bin/sh is dash.
 */
function shellCommand(): string {
  if (attempt(() => Deno.lstatSync("/bin/bash")) === undefined) return "/bin/sh";
  return `/bin/bash --norc${Deno.realPathSync("/bin/sh").endsWith("/dash") ? " -O xpg_echo" : ""}`;
}
