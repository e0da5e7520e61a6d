/** Finds the agent of a cluster on this host by the name of the cluster, for commands and for the library's client. */
import {
  DEFAULT_CLUSTER,
  DEFAULT_RPC_ADDRESS,
  hasServiceUnit,
  isClusterName,
  NAME_RULE,
  namedClusters,
  publishedAddress,
  runningClusters,
  runtimeDirectory,
  unitOf,
} from "../access/clusters.ts";
import type { TokenHost } from "../access/token_files.ts";

/** The chosen cluster is unknown or stopped, or the choice is contradictory. */
export class ClusterError extends Error {}

export { DEFAULT_RPC_ADDRESS, hasServiceUnit };

export interface LocalAgent {
  readonly address: string;
  /** Finds the tokens of this agent. */
  readonly host: TokenHost;
}

export class StoppedClusterError extends ClusterError {
  override readonly name = "StoppedClusterError";
}

/**
 * The configured address is never tried: while the agent is stopped, another one can listen there.
 * @throws {StoppedClusterError} @throws {ClusterError} if the host has no such cluster.
 */
export function agentOfCluster(cluster: string, host: TokenHost): LocalAgent {
  const address = addressOf(cluster, host);
  if (address === undefined) {
    requireCluster(cluster, host);
    throw new StoppedClusterError(
      `The agent of the cluster '${cluster}' does not run. Start it: systemctl start ${unitOf(cluster)}`,
    );
  }
  return { address, host: withTokenDirectory(host, runtimeDirectory(cluster)) };
}

/** A plain agent publishes no address if it is older, or if it is no service. */
function addressOf(cluster: string, host: TokenHost): string | undefined {
  const published = isClusterName(cluster) ? publishedAddress(cluster, host) : undefined;
  if (published !== undefined || cluster !== DEFAULT_CLUSTER) return published;
  return clusterAt(DEFAULT_RPC_ADDRESS, host) === undefined ? DEFAULT_RPC_ADDRESS : undefined;
}

/** @throws {ClusterError} if the host has no such cluster. */
export function requireCluster(cluster: string, host: TokenHost): void {
  const names = namedClusters(host);
  if (cluster === DEFAULT_CLUSTER || names.includes(cluster)) return;
  const fault = isClusterName(cluster) ? `This host has no cluster '${cluster}'` : NAME_RULE;
  const advice = names.length === 0
    ? "'serf init -cluster=NAME' sets one up"
    : `The clusters here are: ${[DEFAULT_CLUSTER, ...names].join(", ")}`;
  throw new ClusterError(`${fault}. ${advice}`);
}

export function withTokenDirectory(host: TokenHost, directory: string): TokenHost {
  return { files: host.files, env: (name) => name === "SERF_TOKEN_DIR" ? directory : host.env(name) };
}

/** The named clusters that a client may have meant, if nothing answers at its address. "" if there are none. */
export function clustersInsteadOf(address: string, host: TokenHost): string {
  return address === DEFAULT_RPC_ADDRESS ? runningClusters(host).join(", ") : "";
}

/**
 * The handlers of a named cluster have `SERF_CLUSTER` and `SERF_RPC_ADDR`. If a script changes one of them, nothing tells
 * which one is meant. A name that no service has belongs to an agent that was set up with `-dir`.
 * @returns undefined if the name is not set, or if the address counts. @throws {ClusterError} if they name different agents.
 */
export function clusterOfVariables(host: TokenHost): string | undefined {
  const cluster = host.env("SERF_CLUSTER") || undefined;
  const address = host.env("SERF_RPC_ADDR");
  if (cluster === undefined || !address) return cluster;
  const isService = cluster === DEFAULT_CLUSTER || namedClusters(host).includes(cluster);
  if (!isService && clusterAt(address, host) === undefined) return undefined;
  if (agentOfCluster(cluster, host).address === address) return cluster;
  throw new ClusterError(
    "SERF_CLUSTER and SERF_RPC_ADDR name different agents. Use -cluster or -rpc-addr, or unset one of them",
  );
}

/** The cluster whose running agent has published this address. */
export function clusterAt(address: string, host: TokenHost): string | undefined {
  return [DEFAULT_CLUSTER, ...namedClusters(host)].find((name) => publishedAddress(name, host) === address);
}
