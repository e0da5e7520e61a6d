/** Determines which agent a command connects to, based on flags and environment variables. See interfaces.md 1.4. */
import { configDirectory } from "../access/clusters.ts";
import {
  agentAt,
  agentOfCluster,
  agentOfInheritedCluster,
  ClusterError,
  clusterOfVariables,
  defaultAgent,
  type LocalAgent,
  requireCluster,
} from "../rpc/named_agent.ts";
import { type CommandContext, CommandFailure } from "./command.ts";
import { flag, type FlagSpec } from "./flags.ts";

export function clusterFlag(about: string): FlagSpec {
  // If this flag were read as a payload, the event would go to the wrong cluster.
  return { ...flag("cluster", "text", "=name", about, "cluster"), isNeverPayload: true };
}

/** The value of `-cluster`. @throws {CommandFailure} if it is empty, which would silently select another cluster. */
export function flaggedCluster({ flags }: Pick<CommandContext, "flags">): string | undefined {
  const cluster = flags.text("cluster");
  if (cluster !== "") return cluster;
  throw new CommandFailure("-cluster has no value. Check for an unset shell variable");
}

/** @throws {CommandFailure} if the options conflict, or if the selected cluster is unknown or its agent is stopped. */
export function chosenAgent(context: CommandContext): LocalAgent {
  const { flags, platform } = context;
  const cluster = chosenCluster(context);
  const agentOf = flags.text("cluster") === undefined ? agentOfInheritedCluster : agentOfCluster;
  if (cluster !== undefined) return orCommandFailure(() => agentOf(cluster, platform));
  const address = flags.text("rpc-addr") ?? (platform.env("SERF_RPC_ADDR") || undefined);
  return address === undefined ? orCommandFailure(() => defaultAgent(platform)) : agentAt(address, platform);
}

/** The name of the selected cluster; undefined if the agent is selected by address. @throws {CommandFailure} */
export function chosenCluster(context: CommandContext): string | undefined {
  const flagged = flaggedCluster(context);
  if (context.flags.text("rpc-addr") === undefined) {
    return flagged ?? orCommandFailure(() => clusterOfVariables(context.platform));
  }
  if (flagged === undefined) return undefined;
  throw new CommandFailure("-cluster cannot be used with -rpc-addr. Remove one of them");
}

/** @throws {CommandFailure} if the host has no such cluster. */
export function existingDirectory(
  cluster: string,
  { flags, platform }: Pick<CommandContext, "flags" | "platform">,
): string {
  const variableRemedy = flags.text("cluster") === undefined ? "unset it for this command" : undefined;
  orCommandFailure(() => requireCluster(cluster, platform, variableRemedy));
  return configDirectory(cluster);
}

function orCommandFailure<T>(find: () => T): T {
  try {
    return find();
  } catch (error) {
    throw error instanceof ClusterError ? new CommandFailure(error.message, { cause: error }) : error;
  }
}
