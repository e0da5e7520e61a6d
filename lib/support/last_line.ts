/** Extracts the error message from a failed script's output. */
import { decodeText } from "../wire/text.ts";

/** The maximum length of the line, in characters. */
const LENGTH_MAX = 200;
const TAB = "    ";
/** Shorter arguments, such as `-v`, are no secrets. They can also be parts of words. */
const SECRET_LENGTH_MIN = 4;
/** With `token_dir`, scripts have the token of `admin` in their environment. */
const TOKEN = /serf-token-[0-9a-f]+/g;

/** The escape sequences of terminals (ECMA-48): control sequences such as colours, strings such as titles, and short ones. */
// deno-lint-ignore no-control-regex
const ESCAPE_SEQUENCE = /\x1b(?:\[[0-?]*[ -/]*[@-~]|[\]P^_][^\x07\x1b\n]*(?:\x07|\x1b\\)|[ -/]*[0-~])/g;

/**
 * Returns output as text, without escape sequences. Other members can read it, so the arguments of the scripts are replaced
 * by `...`.
 * @param scripts the command lines.
 */
export function readableOutput(output: Uint8Array, scripts: readonly string[]): string {
  const text = decodeText(output, 0, output.length).replace(ESCAPE_SEQUENCE, "").replace(/\r\n?/g, "\n")
    .replace(/[^\P{Cc}\n\t]+/gu, " ");
  const words = scripts.flatMap((script) => script.trim().split(/[\s'"=;|&]+/).slice(1));
  // A script can print the password of `user:password@host` alone.
  const secrets = words.flatMap((word) => [word, ...word.split(/[:@]/)])
    .filter(({ length }) => length >= SECRET_LENGTH_MIN).sort((a, b) => b.length - a.length);
  return secrets.reduce((rest, secret) => rest.replaceAll(secret, "..."), text.replace(TOKEN, "..."));
}

/** Returns the last lines with text, like {@linkcode readableOutput}. They keep their indentation, as in a traceback. */
export function lastLinesOf(output: Uint8Array, script: string, count: number): string[] {
  const lines = readableOutput(output, [script]).split("\n").map((line) =>
    line.replace(/^\t+/, (tabs) => TAB.repeat(tabs.length)).replace(/\t+/g, " ").trimEnd()
  );
  return lines.filter((line) => line !== "").slice(-count)
    .map((line) => line.length > LENGTH_MAX ? `${line.slice(0, LENGTH_MAX)}...` : line);
}

export function lastLineOf(output: Uint8Array, script: string): string {
  return lastLinesOf(output, script, 1)[0]?.trimStart() ?? "";
}

/**
 * Adds the last line of the output to a failure such as `exit status 126`. A failure with a colon already explains
 * itself.
 * @param script the command line whose arguments are masked, or "" to mask only tokens.
 */
export function explainFailure(failure: string, output: Uint8Array, script: string): string {
  const line = failure.includes(": ") ? "" : lastLineOf(output, script);
  return line === "" ? failure : `${failure}: ${line}`;
}
