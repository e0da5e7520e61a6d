/** Writes the command that advice suggests for a roll-out. lib/health/deployments.ts writes the one for a rollback. */
import { attempt } from "../../base/attempt.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { looksLikeFlag, shellWord } from "../../base/shell_command.ts";
import { decodeText } from "../../wire/text.ts";
import type { Version } from "./progress.ts";

/**
 * Such as `serf rollout -skip-current deploy v1`.
 * @param flags as they are typed.
 * @returns undefined if no command line can carry the name or the payload.
 */
export function rolloutCommand(
  flags: readonly string[],
  name: string,
  { payload }: Pick<Version, "payload">,
): string | undefined {
  const bytes = payload === undefined ? undefined : attempt(() => decodeGoBase64(payload));
  if (bytes === undefined) return undefined;
  const text = decodeText(bytes, 0, bytes.length).replace(/\n$/, "");
  const end = [name, text].some(looksLikeFlag) ? ["--"] : [];
  const operands = [name, ...text === "" ? [] : [text]].map(shellWord);
  return operands.includes(undefined) ? undefined : ["serf rollout", ...flags, ...end, ...operands].join(" ");
}
