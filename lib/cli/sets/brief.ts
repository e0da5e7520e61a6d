/**
 * The commands that shell scripts tend to call in loops. Keep this set small: every module added here increases the
 * startup time of all these commands. The imports are static because V8 parses lazily loaded code twice.
 *
 * The bundle for this set omits the modules that shared code loads on demand (see scripts/build/executable/bundle.ts).
 * As a result, these commands cannot use `RpcClient.ask`, `openInput`, or any `files` method that creates something.
 */
import type { ClientPlatform } from "../../platform/platform.ts";
import type { CommandSet } from "../command_table.ts";
import * as event from "../commands/event.ts";
import * as info from "../commands/info.ts";
import * as members from "../commands/members.ts";
import * as query from "../commands/query.ts";
import * as tags from "../commands/tags.ts";
import * as version from "../commands/version.ts";

export const BRIEF_COMMANDS: CommandSet<ClientPlatform> = {
  event: () => Promise.resolve(event),
  info: () => Promise.resolve(info),
  members: () => Promise.resolve(members),
  query: () => Promise.resolve(query),
  tags: () => Promise.resolve(tags),
  version: () => Promise.resolve(version),
};
