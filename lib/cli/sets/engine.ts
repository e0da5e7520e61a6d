/**
 * Loads `serf agent` and the commands that reuse large parts of the agent, such as its config handling, protocol engine
 * or diagnostic rules.
 */
import type { Platform } from "../../platform/platform.ts";
import type { CommandSet } from "../command_table.ts";

export const ENGINE_COMMANDS: CommandSet<Platform> = {
  agent: () => import("../commands/agent.ts"),
  app: () => import("../commands/app.ts"),
  doctor: () => import("../commands/doctor.ts"),
  handlers: () => import("../commands/handlers.ts"),
  init: () => import("../commands/init.ts"),
  sim: () => import("../commands/sim.ts"),
  ui: () => import("../commands/ui.ts"),
  validate: () => import("../commands/validate.ts"),
};
