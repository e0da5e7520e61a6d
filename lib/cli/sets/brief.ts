/**
 * The commands that scripts call in loops. Each further module in this set makes all of them start later. They are
 * imported at once, because V8 parses code twice if a script runs it only on demand.
 *
 * Their script lacks the modules that shared code loads on demand (scripts/build/executable/bundle.ts). So they cannot
 * use `RpcClient.ask`, `openInput`, or the methods of `files` that create something.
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
