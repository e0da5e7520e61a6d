/**
 * Builds the deployment commands that Serf suggests to users. See also lib/report/deployments.ts, which builds the
 * basic `serf rollback` command.
 */
import { attempt } from "../../base/attempt.ts";
import { decodeBase64 } from "../../base/base64.ts";
import { looksLikeFlag, shellWord } from "../../base/shell_command.ts";
import { decodeText } from "../../wire/text.ts";
import type { Version } from "./progress.ts";
import type { Settings } from "./request.ts";

export type Selection = Pick<Settings, "filterNodes" | "filterTags">;

/**
 * Builds a command such as `serf rollout -skip-current deploy v1`.
 * @param flags the flags, exactly as the user would type them.
 * @returns undefined if the name or the payload cannot be written on a command line.
 */
export function rolloutCommand(
  flags: readonly string[],
  name: string,
  { payload }: Pick<Version, "payload">,
): string | undefined {
  const bytes = payload === undefined ? undefined : attempt(() => decodeBase64(payload));
  if (bytes === undefined) return undefined;
  const text = decodeText(bytes, 0, bytes.length).replace(/\n$/, "");
  const end = [name, text].some(looksLikeFlag) ? ["--"] : [];
  const operands = [name, ...text === "" ? [] : [text]].map(shellWord);
  return operands.includes(undefined) ? undefined : ["serf rollout", ...flags, ...end, ...operands].join(" ");
}

/** Builds a command such as `serf rollback -node=web1 deploy v1`. */
export function rollbackToCommand(name: string, selection: Selection, version: string): string {
  const end = [name, version].some(looksLikeFlag) ? ["--"] : [];
  const operands = [shellWord(name) ?? "NAME", shellWord(version) ?? "VERSION"];
  return ["serf rollback", ...selectionFlags(selection), ...end, ...operands].join(" ");
}

/** The flags that select these hosts. */
export function selectionFlags({ filterNodes, filterTags }: Selection): string[] {
  return [
    ...filterNodes.map((name) => `-node=${shellWord(name) ?? "NAME"}`),
    ...Object.entries(filterTags).map(([tag, expression]) => `-tag ${ownWord(`${tag}=${expression}`)}`),
  ];
}

/** Shell-quotes the user's own input. Unlike text from another member, it may keep characters such as `^` and `|`. */
function ownWord(text: string): string {
  return /^[\w.:/=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
