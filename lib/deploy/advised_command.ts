/** Writes the commands that advice suggests. */
import { decodeGoBase64 } from "../base/go_base64.ts";
import { attempt } from "../base/attempt.ts";
import { shellWord } from "../base/shell_command.ts";
import { decodeText } from "../wire/text.ts";
import type { Version } from "./rollout/progress.ts";

/** Such as `serf rollout -skip-current deploy v1`. A payload that a command line cannot carry becomes `PAYLOAD`. */
export function rolloutCommand(
  flags: readonly string[],
  name: string,
  { payload }: Pick<Version, "payload">,
): string {
  const bytes = payload === undefined ? undefined : attempt(() => decodeGoBase64(payload));
  const text = bytes === undefined ? "PAYLOAD" : decodeText(bytes, 0, bytes.length).replace(/\n$/, "");
  const end = [name, text].some((word) => /^[\p{Pd}\u2212]/u.test(word)) ? ["--"] : [];
  const operands = [shellWord(name) ?? "NAME", ...text === "" ? [] : [shellWord(text) ?? "PAYLOAD"]];
  return ["serf rollout", ...flags, ...end, ...operands].join(" ");
}
