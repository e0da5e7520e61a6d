/**
 * Builds the deployment commands that Serf suggests to users. See also lib/report/deployments.ts, which builds the
 * basic `serf rollback` command.
 */
import { attempt } from "../../base/attempt.ts";
import { decodeBase64 } from "../../base/base64.ts";
import { listNames } from "../../base/human_text.ts";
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

/** Like {@linkcode rolloutCommand}, but with placeholders if the name or the payload cannot be written. */
export function rolloutCommandOrPattern(
  flags: readonly string[],
  name: string,
  version: Pick<Version, "payload">,
): string {
  return rolloutCommand(flags, name, version) ?? ["serf rollout", ...flags, "NAME PAYLOAD"].join(" ");
}

/** Builds a command such as `serf rollback -node=web1 deploy v1`. */
export function rollbackToCommand(
  name: string,
  selection: Selection,
  version: string,
  flags: readonly string[] = [],
): string {
  const end = [name, version].some(looksLikeFlag) ? ["--"] : [];
  const operands = [shellWord(name) ?? "NAME", shellWord(version) ?? "VERSION"];
  return ["serf rollback", ...flags, ...selectionFlags(selection), ...end, ...operands].join(" ");
}

/** The flags that select these hosts. */
export function selectionFlags({ filterNodes, filterTags }: Selection): string[] {
  return [
    ...filterNodes.map((name) => `-node=${shellWord(name) ?? "NAME"}`),
    ...Object.entries(filterTags).map(([tag, expression]) => `-tag ${ownWord(`${tag}=${expression}`)}`),
  ];
}

/**
 * The flags that send these files, such as `-file=app`.
 * @param sent the others get `-drop`.
 */
export function fileFlags(names: readonly string[], sent: readonly string[] = names): string[] {
  return [...new Set(names)].map((name) => `${sent.includes(name) ? "-file" : "-drop"}=${name}`);
}

/** For example, `files app and env`. */
export function filesText(names: readonly string[]): string {
  return `${names.length === 1 ? "file" : "files"} ${listNames(names)}`;
}

/** Shell-quotes the user's own input. Unlike text from another member, it may keep characters such as `^` and `|`. */
function ownWord(text: string): string {
  return /^[\w.:/=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
