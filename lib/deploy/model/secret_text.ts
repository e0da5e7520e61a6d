/** The messages about secrets that both leaders and hosts show. */
import { listNames } from "../../base/human_text.ts";
import { fileFlags, rolloutCommandOrPattern, selectionFlags } from "./advised_command.ts";
import type { Version } from "./progress.ts";

export const UNLISTED_ADVICE =
  `List the files that differ between hosts under the handler's "secrets" key, or set "secrets": [] if none does. ` +
  "Then reload the agents, and repeat the command";

/** At most this many hosts are named in a suggested command. */
const NAMED_MAX = 16;

/** @param who how to refer to the members. */
export function awaitedText(
  name: string,
  version: Version,
  files: readonly string[],
  members: readonly string[],
  who: string = listNames(members),
): string {
  const nodes = selectionFlags({ filterNodes: members.slice(0, NAMED_MAX), filterTags: {} });
  const command = rolloutCommandOrPattern([...nodes, ...fileFlags(files)], name, version);
  const drop = fileFlags(files, []).join(" ");
  return `no live host has a copy of ${listNames(files)} that was sent to ${who}. ` +
    `To send one, run \`${command}\`. If none is needed there, use ${drop} instead of -file`;
}
