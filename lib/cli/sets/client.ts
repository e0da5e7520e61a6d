/**
 * Loads the commands that act only as clients of an agent. Commands that need the fastest startup are in `brief.ts`
 * instead.
 */
import type { ClientPlatform } from "../../platform/platform.ts";
import type { CommandSet } from "../command_table.ts";

export const CLIENT_COMMANDS: CommandSet<ClientPlatform> = {
  deployed: () => import("../commands/deployed.ts"),
  drain: () => import("../commands/drain.ts"),
  "force-leave": () => import("../commands/force_leave.ts"),
  history: () => import("../commands/history.ts"),
  join: () => import("../commands/join.ts"),
  keygen: () => import("../commands/keygen.ts"),
  keys: () => import("../commands/keys.ts"),
  leave: () => import("../commands/leave.ts"),
  monitor: () => import("../commands/monitor.ts"),
  reachability: () => import("../commands/reachability.ts"),
  reload: () => import("../commands/reload.ts"),
  retained: () => import("../commands/retained.ts"),
  rollback: () => import("../commands/rollback.ts"),
  rollout: () => import("../commands/rollout.ts"),
  rtt: () => import("../commands/rtt.ts"),
  services: () => import("../commands/services.ts"),
  status: () => import("../commands/status.ts"),
};
