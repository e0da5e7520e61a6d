/** The messages about secrets that both leaders and hosts show. */
import { listNames } from "../../base/human_text.ts";
import { NO_SECRET_SOURCE } from "../../base/recognized_texts.ts";
import { fileFlags, rolloutCommandOrPattern, selectionFlags } from "./advised_command.ts";
import type { Version } from "./progress.ts";

export const UNLISTED_ADVICE =
  `List the files that differ between hosts under the handler's "secrets" key, or set "secrets": [] if none does. ` +
  "Then reload the agents, and repeat the command";

/** At most this many hosts are named in a suggested command. */
const NAMED_MAX = 16;

/** The command that sends secrets to the members that wait for them. */
export function sendingCommand(
  name: string,
  version: Version,
  files: readonly string[],
  members: readonly string[],
): string {
  const nodes = selectionFlags({ filterNodes: members.slice(0, NAMED_MAX), filterTags: {} });
  return rolloutCommandOrPattern([...nodes, ...fileFlags(files)], name, version);
}

export function awaitedText(files: readonly string[], who: string, command: string): string {
  const drop = fileFlags(files, []).join(" ");
  return `${NO_SECRET_SOURCE} ${listNames(files)} that was sent to ${who}. ` +
    `To send one, run \`${command}\`. If none is needed there, use ${drop} instead`;
}
