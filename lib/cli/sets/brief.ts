/** The commands that scripts call in loops. Each further module in this set makes all of them start later. */
import type { ClientPlatform } from "../../platform/platform.ts";
import type { CommandSet } from "../command_table.ts";

export const BRIEF_COMMANDS: CommandSet<ClientPlatform> = {
  event: () => import("../commands/event.ts"),
  info: () => import("../commands/info.ts"),
  members: () => import("../commands/members.ts"),
  query: () => import("../commands/query.ts"),
  tags: () => import("../commands/tags.ts"),
  version: () => import("../commands/version.ts"),
};
