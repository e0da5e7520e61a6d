/** Finds the line of a script's output that explains its failure. */
import { decodeText } from "../wire/text.ts";

/** The maximum length of the line, in characters. */
const LENGTH_MAX = 200;
/** Shorter arguments, such as `-v`, are no secrets. They can also be parts of words. */
const SECRET_LENGTH_MIN = 4;

/**
 * Returns the last lines with text. Other members can read them, so the arguments of the script are replaced by `...`.
 * @param script the command line of the script.
 */
export function lastLinesOf(output: Uint8Array, script: string, count: number): string[] {
  const lines = decodeText(output, 0, output.length).split(/[\r\n]+/).map((line) =>
    line.replace(/\p{Cc}+/gu, " ").trim()
  );
  const words = script.trim().split(/[\s'"=;|&]+/).slice(1);
  // A script can print the password of `user:password@host` alone.
  const secrets = words.flatMap((word) => [word, ...word.split(/[:@]/)])
    .filter(({ length }) => length >= SECRET_LENGTH_MIN).sort((a, b) => b.length - a.length);
  return lines.filter((line) => line !== "").slice(-count).map((line) => {
    for (const secret of secrets) line = line.replaceAll(secret, "...");
    return line.length > LENGTH_MAX ? `${line.slice(0, LENGTH_MAX)}...` : line;
  });
}

export function lastLineOf(output: Uint8Array, script: string): string {
  return lastLinesOf(output, script, 1)[0] ?? "";
}

/**
 * Adds the last line of the output to a failure such as `exit status 126`. A failure with a colon already explains
 * itself.
 */
export function explainFailure(failure: string, output: Uint8Array, script: string): string {
  const line = failure.includes(": ") ? "" : lastLineOf(output, script);
  return line === "" ? failure : `${failure}: ${line}`;
}
