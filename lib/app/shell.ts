/** Helpers for quoting shell arguments and running shell commands. */
import { concatBytes, NO_BYTES } from "../base/bytes.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError } from "./app.ts";

/** bash prints this whenever it starts with an `LC_ALL` that isn't installed. */
const LOCALE_WARNING = /^\S+: warning: setlocale: .*\n/gm;

/** Quotes any text that has no NUL byte. Unlike `shellWord`, this accepts line breaks. */
export function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * Runs a command and returns its standard output, which should be short.
 * @throws {AppError} if the command fails. The message includes both output streams.
 */
export async function outputOf(command: string, platform: Pick<Platform, "runScript">): Promise<string> {
  const output: Uint8Array[] = [];
  const errors: Uint8Array[] = [];
  const { failure } = await platform.runScript(command, {
    env: {},
    input: NO_BYTES,
    onOutput: (chunk) => output.push(chunk.slice()),
    onErrorOutput: (chunk) => errors.push(chunk.slice()),
  });
  const decode = (chunks: Uint8Array[]) => new TextDecoder().decode(concatBytes(chunks));
  if (failure === undefined) return decode(output).trim();
  const cause = (decode(output) + decode(errors).replace(LOCALE_WARNING, "")).trim();
  throw new AppError(`'${command}' failed: ${cause || failure}`);
}

/**
 * Defines `first_closed DIRECTORY...`, which prints the first directory that this user cannot enter, and fails if there
 * is none. Inside such a directory, `test` reports every file as missing.
 */
export const CLOSED_FUNCTION = `first_closed() {
  for directory; do test -d "$directory" && test ! -e "$directory/." && echo "$directory" && return; done
}`;
