/** Chooses the ports that a cluster will use on this host, and checks that they are free. */
import { configDirectory, DEFAULT_CLUSTER, namedClusters } from "../../access/clusters.ts";
import { DEFAULT_PORT } from "../../agent/config/address_choice.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { readConfigPaths } from "../../agent/config/config_file.ts";
import { type ConfigLayer, type ConfigValues, DEFAULTS } from "../../agent/config/config_layer.ts";
import { withPort } from "../../agent/invitation.ts";
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { splitJoinAddress, unixPath } from "../../base/host_port.ts";
import type { Platform } from "../../platform/platform.ts";
import { crc32 } from "../../wire/crc32.ts";
import { CommandFailure } from "../command.ts";
import type { Places } from "./places.ts";

/** Both ranges are below the Kubernetes NodePort range and the ephemeral ports that operating systems assign. */
const GOSSIP_PORT_MIN = 20_000;
const RPC_PORT_MIN = 25_000;
const RANGE = 5_000;
const LOOPBACK = "127.0.0.1";

export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}

/** Extracts the port from an address such as the value of `bind`. */
export function portOf(address: string): number {
  return attempt(() => splitJoinAddress(address, DEFAULT_PORT).port) ?? DEFAULT_PORT;
}

/** Adds the port to `advertise` if it has none. Otherwise, a host behind NAT would advertise the default port. */
export function withAdvertisedPort(layer: ConfigLayer, port: number): ConfigLayer {
  return layer.advertise ? { ...layer, advertise: withPort([layer.advertise], port)[0]! } : layer;
}

/**
 * Returns the port that a running agent listens on. The agent reports only its advertised port, which may differ.
 * @param advertised undefined if no agent is running.
 */
export function gossipPortOfAgent(
  advertised: number | undefined,
  { advertise, bind }: ConfigValues,
): number | undefined {
  return advertise !== "" && portOf(advertise) === advertised ? portOf(bind) : advertised;
}

/** Every host and every version must compute the same port. */
export function gossipPortOf(cluster: string): number {
  return GOSSIP_PORT_MIN + crc32(new TextEncoder().encode(cluster)) % RANGE;
}

/**
 * @param flagged the value of `-port`.
 * @param invited the port in the join secret.
 * @param layer the options from the existing files. Any addresses that they set are kept.
 * @param hasAgent true if this cluster's agent is already running.
 * @throws {CommandFailure}
 */
export function choosePorts(
  { cluster, directory, user }: Places,
  flagged: number | undefined,
  invited: number | undefined,
  layer: ConfigLayer,
  hasAgent: boolean,
  platform: Platform,
): ConfigLayer {
  if (flagged !== undefined && !isPort(flagged)) {
    throw new CommandFailure("-port must be between 1 and 65535");
  }
  const isNamed = cluster !== DEFAULT_CLUSTER;
  const usual = isNamed ? invited ?? gossipPortOf(cluster) : layer.bind === undefined ? invited : undefined;
  const port = flagged ?? usual;
  const isOwnChoice = layer.bind !== undefined && /^(?:[^:]*|.*\]):\d+$/.test(layer.bind) &&
    flagged === undefined;
  if (layer.bind !== undefined && port !== undefined && !isOwnChoice && portOf(layer.bind) !== port) {
    throw new CommandFailure(
      `A file in ${directory} sets 'bind' without port ${port}. Add the port there, then rerun this command`,
    );
  }
  const needsRpcPort = layer.rpcAddr === undefined &&
    (isNamed || user === undefined && !hasAgent && isRpcTaken(DEFAULTS.rpcAddr, platform));
  return {
    ...port !== undefined && layer.bind === undefined && { bind: `0.0.0.0:${port}` },
    ...needsRpcPort && { rpcAddr: `${LOOPBACK}:${freeRpcPort(cluster, port ?? DEFAULT_PORT, platform)}` },
  };
}

/** Starts at a port derived from the cluster name, so that agents that haven't started yet rarely collide. */
function freeRpcPort(cluster: string, gossipPort: number, platform: Platform): number {
  const reserved = reservedPorts(cluster, platform);
  for (let step = 0; step < RANGE; step++) {
    const port = RPC_PORT_MIN + (gossipPortOf(cluster) + step) % RANGE;
    if (port !== gossipPort && !reserved.has(port) && !isListening(LOOPBACK, port, platform)) return port;
  }
  throw new CommandFailure(
    `No free RPC port found, starting at ${RPC_PORT_MIN}. Set 'rpc_addr' in a config file`,
  );
}

/** Maps the ports configured for this host's other clusters to the cluster names. Their agents may be stopped. */
function reservedPorts(own: string, platform: Platform): Map<number, string> {
  const others = [DEFAULT_CLUSTER, ...namedClusters(platform)].filter((cluster) => cluster !== own);
  return new Map(others.flatMap((cluster) => {
    const layer = attempt(() => readConfigPaths([configDirectory(cluster)], platform.files, () => {})) ?? {};
    // If the default `serf` service has no configuration, it is not in use.
    if (Object.keys(layer).length === 0) return [];
    const { bind = "", rpcAddr } = layer;
    const addresses = rpcAddr && unixPath(rpcAddr) === undefined ? [bind, rpcAddr] : [bind];
    return addresses.map((address) => [portOf(address), cluster] as const);
  }));
}

/**
 * @param agentPort the gossip port of this cluster's agent if it is already running, as it is after installation.
 * @throws {CommandFailure} if the agent could not start, because one of its ports is in use.
 */
export async function checkPorts(
  { bind, rpcAddr }: AgentConfig,
  { cluster, directory, user }: Places,
  agentPort: number | undefined,
  platform: Platform,
): Promise<void> {
  if (bind.port === agentPort) return;
  const owner = user === undefined ? undefined : reservedPorts(cluster, platform).get(bind.port);
  if (owner !== undefined || await isBound(bind.host || "0.0.0.0", bind.port, platform)) {
    const by = owner === undefined ? "another program" : `the cluster '${owner}'`;
    const stop = user === undefined ? ", or stop that program" : "";
    throw new CommandFailure(
      `Port ${bind.port} is already in use by ${by}. Choose a different port with -port${stop}`,
    );
  }
  if (user !== undefined || agentPort !== undefined || !isRpcTaken(rpcAddr, platform)) return;
  throw new CommandFailure(
    `The RPC address ${rpcAddr} is already in use. Change 'rpc_addr' in ${directory}, then rerun this command`,
  );
}

function isRpcTaken(address: string, platform: Platform): boolean {
  const rpc = attempt(() => splitJoinAddress(address, 0));
  return rpc !== undefined && isListening(rpc.host, rpc.port, platform);
}

function isListening(host: string, port: number, platform: Platform): boolean {
  try {
    platform.listenStream(host, port).close();
    return false;
  } catch (error) {
    return isInUse(error);
  }
}

/** Tries UDP and TCP. */
async function isBound(host: string, port: number, platform: Platform): Promise<boolean> {
  try {
    const { listener, datagrams } = await platform.bindService(host, port);
    listener.close();
    datagrams.close();
    return false;
  } catch (error) {
    return isInUse(error);
  }
}

function isInUse(error: unknown): boolean {
  return errorText(error).endsWith("address already in use");
}
