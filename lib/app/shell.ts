/** Helpers for quoting shell arguments and running shell commands. */
import { concatBytes, NO_BYTES } from "../base/bytes.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError } from "./app.ts";

/** Quotes any text that has no NUL byte. Unlike `shellWord`, this accepts line breaks. */
export function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * Runs a command and returns its output, which should be short.
 * @throws {AppError} if the command fails. The message includes the output.
 */
export async function outputOf(command: string, platform: Pick<Platform, "runScript">): Promise<string> {
  const chunks: Uint8Array[] = [];
  const onOutput = (chunk: Uint8Array) => chunks.push(chunk.slice());
  const { failure } = await platform.runScript(command, { env: {}, input: NO_BYTES, onOutput });
  const output = new TextDecoder().decode(concatBytes(chunks)).trim();
  if (failure === undefined) return output;
  throw new AppError(`'${command}' failed: ${output === "" ? failure : output}`);
}

/**
 * Defines `first_closed DIRECTORY...`, which prints the first directory that this user cannot enter, and fails if there
 * is none. Inside such a directory, `test` reports every file as missing.
 */
export const CLOSED_FUNCTION = `first_closed() {
  for directory; do test -d "$directory" && test ! -e "$directory/." && echo "$directory" && return; done
}`;
