/**
 * Lists all commands without importing their code, so that the CLI starts quickly. The code is loaded separately by the
 * modules in lib/cli/sets, each of which covers one group of commands.
 */
import { assert } from "../base/assert.ts";
import type { ClientPlatform, Platform } from "../platform/platform.ts";
import type { Command } from "./command.ts";

/** Each command's description in the list of commands, sorted by name. */
const SYNOPSES = {
  agent: "Runs a Serf agent",
  app: "Sets up and manages an application that has a Procfile",
  deployed: "Shows which version each host runs",
  doctor: "Diagnoses problems in the cluster and suggests fixes",
  drain: "Takes this host's services out of DNS for maintenance",
  event: "Send a custom event through the Serf cluster",
  "force-leave": 'Forces a member of the cluster to enter the "left" state',
  handlers: "Shows which event handlers would run",
  history: "Shows what happened in the cluster",
  info: "Provides debugging information for operators",
  init: "Prepares this host for an encrypted cluster",
  join: "Tell Serf agent to join cluster",
  keygen: "Generates a new encryption key",
  keys: "Manipulate the internal encryption keyring used by Serf",
  leave: "Gracefully leaves the Serf cluster and shuts down",
  members: "Lists the members of a Serf cluster",
  monitor: "Stream logs from a Serf agent",
  query: "Send a query to the Serf cluster",
  reachability: "Test network reachability",
  reload: "Reloads the agent's configuration",
  retained: "Lists or deletes the events that are kept for new hosts",
  rollback: "Rolls back to the last good version",
  rollout: "Deploys host by host, and stops if a health check fails",
  rtt: "Estimates network round trip time between nodes",
  services: "Lists the cluster's services and their health",
  sim: "Simulates a cluster in memory",
  status: "Shows an overview of the cluster, with problems first",
  tags: "Modify tags of a running Serf agent",
  ui: "Serves a web dashboard for the cluster",
  validate: "Checks config files for errors",
  version: "Prints the Serf version",
};

export type CommandName = keyof typeof SYNOPSES;

type Load<P extends ClientPlatform> = () => Promise<{ readonly default: Command<P> }>;

/** The loaders for a group of commands. `P` is the platform that these commands need. */
export type CommandSet<P extends ClientPlatform> = Readonly<Partial<Record<CommandName, Load<P>>>>;

/** A command whose module is not loaded yet. */
export interface CommandEntry<P extends ClientPlatform = Platform> {
  readonly name: string;
  /** The one-line description shown in the command list. */
  readonly synopsis: string;
  readonly load: Load<P>;
}

/** Lists all commands, sorted by name. Only the commands in `set` can be loaded. */
export function commandTable<P extends ClientPlatform>(set: CommandSet<P>): CommandEntry<P>[] {
  return Object.entries(SYNOPSES).map(([name, synopsis]) => ({
    name,
    synopsis,
    load() {
      const load = set[name as CommandName];
      assert(load !== undefined, "a command runs in the script that has its set");
      return load();
    },
  }));
}

/** The sections of `serf help`. Commands are listed in the order in which users typically need them. */
export const COMMAND_GROUPS: Readonly<Record<string, readonly string[]>> = {
  "Set up and run an agent": ["init", "validate", "agent", "reload", "keygen", "keys"],
  "Members": ["members", "join", "tags", "leave", "force-leave"],
  "Services and deployments": ["app", "services", "drain", "rollout", "rollback", "deployed", "retained"],
  "Events and queries": ["event", "query", "handlers"],
  "Watch and diagnose": ["status", "doctor", "history", "ui", "monitor", "info", "reachability", "rtt"],
  "Other commands": ["sim", "version"],
};
