/**
 * The table of all commands. The module of a command is loaded only when the command runs, so that short commands start
 * fast.
 */
import type { Command } from "./command.ts";

/** A command whose module is not loaded yet. */
export interface CommandEntry {
  readonly name: string;
  /** The command's description in the list of commands, in one line. */
  readonly synopsis: string;
  load(): Promise<{ readonly default: Command }>;
}

/** All commands, sorted by name. */
export const COMMANDS: readonly CommandEntry[] = [
  entry("agent", "Runs a Serf agent", () => import("./commands/agent.ts")),
  entry("deployed", "Shows which version each host runs", () => import("./commands/deployed.ts")),
  entry("doctor", "Finds out what is wrong with the cluster", () => import("./commands/doctor.ts")),
  entry("drain", "Removes the tags of all checks, for maintenance", () => import("./commands/drain.ts")),
  entry("event", "Send a custom event through the Serf cluster", () => import("./commands/event.ts")),
  entry(
    "force-leave",
    'Forces a member of the cluster to enter the "left" state',
    () => import("./commands/force_leave.ts"),
  ),
  entry("handlers", "Shows which event handlers would run", () => import("./commands/handlers.ts")),
  entry("history", "Tells what happened in the cluster", () => import("./commands/history.ts")),
  entry("info", "Provides debugging information for operators", () => import("./commands/info.ts")),
  entry("init", "Prepares this host for an encrypted cluster", () => import("./commands/init.ts")),
  entry("join", "Tell Serf agent to join cluster", () => import("./commands/join.ts")),
  entry("keygen", "Generates a new encryption key", () => import("./commands/keygen.ts")),
  entry(
    "keys",
    "Manipulate the internal encryption keyring used by Serf",
    () => import("./commands/keys.ts"),
  ),
  entry("leave", "Gracefully leaves the Serf cluster and shuts down", () => import("./commands/leave.ts")),
  entry("members", "Lists the members of a Serf cluster", () => import("./commands/members.ts")),
  entry("monitor", "Stream logs from a Serf agent", () => import("./commands/monitor.ts")),
  entry("query", "Send a query to the Serf cluster", () => import("./commands/query.ts")),
  entry("reachability", "Test network reachability", () => import("./commands/reachability.ts")),
  entry("reload", "Makes the agent read its configuration again", () => import("./commands/reload.ts")),
  entry("retained", "Lists or deletes the retained events", () => import("./commands/retained.ts")),
  entry("rollback", "Takes the newest version back", () => import("./commands/rollback.ts")),
  entry("rollout", "Runs an event on one host after the other", () => import("./commands/rollout.ts")),
  entry("rtt", "Estimates network round trip time between nodes", () => import("./commands/rtt.ts")),
  entry(
    "services",
    "Lists the services, and how many copies of each pass",
    () => import("./commands/services.ts"),
  ),
  entry("sim", "Simulates a cluster in memory", () => import("./commands/sim.ts")),
  entry("status", "Shows the state of the cluster, problems first", () => import("./commands/status.ts")),
  entry("tags", "Modify tags of a running Serf agent", () => import("./commands/tags.ts")),
  entry("ui", "Shows the cluster in a browser", () => import("./commands/ui.ts")),
  entry("validate", "Checks configuration files", () => import("./commands/validate.ts")),
  entry("version", "Prints the Serf version", () => import("./commands/version.ts")),
];

/** The headings of `serf help`, with the names of their commands in the order in which users meet them. */
export const COMMAND_GROUPS: Readonly<Record<string, readonly string[]>> = {
  "Set up and run an agent": ["init", "validate", "agent", "reload", "keygen", "keys"],
  "Members": ["members", "join", "tags", "leave", "force-leave"],
  "Services and deployments": ["services", "drain", "rollout", "rollback", "deployed", "retained"],
  "Events and queries": ["event", "query", "handlers"],
  "Watch and diagnose": ["status", "doctor", "history", "ui", "monitor", "info", "reachability", "rtt"],
  "Other commands": ["sim", "version"],
};

function entry(name: string, synopsis: string, load: CommandEntry["load"]): CommandEntry {
  return { name, synopsis, load };
}
