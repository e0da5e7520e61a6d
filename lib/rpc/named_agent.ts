/** Looks up an agent on this host by cluster name. Used by the CLI and the client library. */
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
import { ADDRESS_FILE, issuerAddress, type TokenHost } from "../access/token_files.ts";
import { errorText } from "../base/error_text.ts";
import { printableLine } from "../base/printable.ts";

/** Thrown if the selected cluster is unknown or stopped, or if two settings select different clusters. */
export class ClusterError extends Error {}

export { DEFAULT_RPC_ADDRESS, hasServiceUnit };

export interface LocalAgent {
  readonly address: string;
  /** Used to look up this agent's tokens. */
  readonly host: TokenHost;
}

export class StoppedClusterError extends ClusterError {
  override readonly name = "StoppedClusterError";
}

export class UnknownClusterError extends ClusterError {}

/**
 * Finds the running agent for a cluster. The address in the config file is never used as a fallback, because a
 * different agent could be listening there.
 * @throws {StoppedClusterError} if the agent is not running.
 * @throws {UnknownClusterError} if the host has no such cluster.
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

/**
 * Like {@linkcode agentOfCluster}, for a name from `SERF_CLUSTER`. Setups that were written for HashiCorp's Serf may use
 * that variable for their own purposes. Even so, an unknown name never falls back to the default agent, because a typo
 * could then make the wrong agent leave.
 */
export function agentOfInheritedCluster(cluster: string, host: TokenHost): LocalAgent {
  if (addressOf(cluster, host) === undefined) {
    // An address does not override the name if it belongs to a service. See `clusterOfVariables`.
    const canSetAddress = !host.env("SERF_RPC_ADDR") && publishedAddress(DEFAULT_CLUSTER, host) === undefined;
    const remedy = canSetAddress ? "also set SERF_RPC_ADDR to the agent's RPC address" : "rename it";
    requireCluster(cluster, host, remedy);
  }
  return agentOfCluster(cluster, host);
}

/**
 * Returns the RPC address that the cluster's agent published on this host.
 *
 * HashiCorp's agents do not publish an address, and neither do agents that are not running as a service. To support
 * these agents, this function falls back to the default address when `cluster` is the default cluster.
 */
function addressOf(cluster: string, host: TokenHost): string | undefined {
  const published = isClusterName(cluster) ? publishedAddress(cluster, host) : undefined;
  if (published !== undefined || cluster !== DEFAULT_CLUSTER) return published;
  return clusterAt(DEFAULT_RPC_ADDRESS, host) === undefined ? DEFAULT_RPC_ADDRESS : undefined;
}

/**
 * @param variableRemedy only for a name from `SERF_CLUSTER`: what to do if that variable has another purpose.
 * @throws {UnknownClusterError} if the host has no such cluster.
 */
export function requireCluster(cluster: string, host: TokenHost, variableRemedy?: string): void {
  const names = namedClusters(host);
  if (cluster === DEFAULT_CLUSTER || names.includes(cluster)) return;
  const fault = isClusterName(cluster) ? `This host has no cluster '${cluster}'` : NAME_RULE;
  const advice = names.length === 0
    ? "'serf init -cluster=NAME' sets one up"
    : `The clusters here are: ${[DEFAULT_CLUSTER, ...names].join(", ")}`;
  const source = variableRemedy === undefined
    ? ""
    : ". The name comes from the environment variable SERF_CLUSTER. " +
      `If you use that variable for something else, ${variableRemedy}`;
  throw new UnknownClusterError(`${fault}. ${advice}${source}`);
}

/**
 * Returns the agent at an address. A script inherits its own agent's `SERF_TOKEN_DIR`, but may be connecting to the
 * service of another cluster, which has its own tokens.
 */
export function agentAt(address: string, host: TokenHost): LocalAgent {
  const issuer = host.env("SERF_TOKEN_DIR") ? issuerAddress(host) : undefined;
  const isOther = issuer === undefined ? !!host.env("SERF_CLUSTER") : issuer !== address;
  const owner = isOther ? clusterAt(address, host) : undefined;
  return owner === undefined ? { address, host } : agentOfCluster(owner, host);
}

/**
 * Returns the agent to use if no address or cluster is given. `SERF_TOKEN_DIR` names an agent too, and is all that the
 * handlers of an agent without a cluster name get. The container image sets the variable even if there are no tokens, so
 * a missing directory selects the default address.
 * @throws {ClusterError} if the directory's agent is not running, or if its address cannot be read.
 */
export function defaultAgent(host: TokenHost): LocalAgent {
  const directory = host.env("SERF_TOKEN_DIR");
  if (!directory) return agentAt(DEFAULT_RPC_ADDRESS, host);
  // systemd removes the directory of a stopped service.
  const cluster = namedClusters(host).find((name) => runtimeDirectory(name) === directory);
  if (cluster !== undefined) return agentOfCluster(cluster, host);
  const remedy = `unset SERF_TOKEN_DIR to connect to ${DEFAULT_RPC_ADDRESS}`;
  const read = <T>(action: () => T): T | undefined => {
    try {
      return action();
    } catch (cause) {
      // The library's `stat` throws for a missing file.
      if ((cause as { code?: string }).code === "ENOENT") return undefined;
      const text = `Cannot read the agent's address in SERF_TOKEN_DIR: ${
        errorText(cause)
      }. Set the address, or ${remedy}`;
      throw new ClusterError(printableLine(text), { cause });
    }
  };
  const { files } = host;
  if (read(() => files.stat(directory)) === undefined) return agentAt(DEFAULT_RPC_ADDRESS, host);
  const path = `${directory}/${ADDRESS_FILE}`;
  const address = read(() => files.stat(path) && files.readText(path).trim());
  if (address) return { address, host };
  throw new StoppedClusterError(
    printableLine(
      `The agent that keeps its tokens in ${directory} is not running. Start it, or ${remedy}. ` +
        "If no agent uses that directory anymore, delete it",
    ),
  );
}

export function withTokenDirectory(host: TokenHost, directory: string): TokenHost {
  return { files: host.files, env: (name) => name === "SERF_TOKEN_DIR" ? directory : host.env(name) };
}

/** Returns the names of running clusters to suggest when connecting to `address` fails, or "" if there are none. */
export function clustersInsteadOf(address: string, host: TokenHost): string {
  return address === DEFAULT_RPC_ADDRESS ? runningClusters(host).join(", ") : "";
}

/**
 * Returns the cluster named by `SERF_CLUSTER`, after checking that `SERF_RPC_ADDR` points to the same agent. The two
 * variables can conflict when a handler script inherits both and then changes only one.
 * @returns undefined if `SERF_CLUSTER` is not set, or if the agent was set up with `-dir`. An agent set up that way has
 *   no system service and must be reached by address.
 * @throws {ClusterError} if the two variables point to different agents.
 */
export function clusterOfVariables(host: TokenHost): string | undefined {
  const cluster = host.env("SERF_CLUSTER") || undefined;
  const address = host.env("SERF_RPC_ADDR");
  if (cluster === undefined || !address) return cluster;
  const isService = cluster === DEFAULT_CLUSTER || namedClusters(host).includes(cluster);
  if (!isService && clusterAt(address, host) === undefined) return undefined;
  if (agentOfInheritedCluster(cluster, host).address === address) return cluster;
  throw new ClusterError(
    "SERF_CLUSTER and SERF_RPC_ADDR name different agents. Use -cluster or -rpc-addr, or unset one of them",
  );
}

/**
 * Finds the agent of the cluster that {@linkcode clusterOfVariables} selects, if any.
 * @throws {ClusterError} if the variables conflict, or if the cluster is unknown or its agent is stopped.
 */
export function agentOfVariables(host: TokenHost): LocalAgent | undefined {
  const cluster = clusterOfVariables(host);
  return cluster === undefined ? undefined : agentOfInheritedCluster(cluster, host);
}

/** Returns the name of the cluster whose agent published this RPC address. */
export function clusterAt(address: string, host: TokenHost): string | undefined {
  return [DEFAULT_CLUSTER, ...namedClusters(host)].find((name) => publishedAddress(name, host) === address);
}
