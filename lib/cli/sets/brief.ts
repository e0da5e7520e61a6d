/**
 * Lists the commands that must start fastest, because shell scripts often call them in loops. The build puts these
 * commands in their own small bundle, `brief.js`.
 *
 * When editing this file:
 * - Keep the list short. Each extra module slows down all of these commands.
 * - Use static imports. V8 parses lazily loaded code twice.
 * - Don't add commands that use `RpcClient.ask`, `openInput`, `platform.files.create` or `platform.files.ownDirectory`.
 *   Those functions load modules that are left out of `brief.js`. See scripts/build/executable/bundle.ts.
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
