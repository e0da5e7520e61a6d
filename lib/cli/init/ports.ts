/** Chooses the ports that a cluster will use on this host, and checks that they are free. */
import { configDirectory, DEFAULT_CLUSTER, namedClusters } from "../../access/clusters.ts";
import { DEFAULT_PORT } from "../../agent/config/address_choice.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { readConfigPaths } from "../../agent/config/config_file.ts";
import type { ConfigLayer, ConfigValues } from "../../agent/config/config_layer.ts";
import { withPort } from "../../agent/invitation.ts";
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { splitJoinAddress } from "../../base/host_port.ts";
import type { Platform } from "../../platform/platform.ts";
import { crc32 } from "../../wire/crc32.ts";
import { CommandFailure } from "../command.ts";
import type { Places } from "./places.ts";

/** Both ranges are below the node ports of Kubernetes, and the ports that systems give to outgoing connections. */
const GOSSIP_PORT_MIN = 20_000;
const RPC_PORT_MIN = 25_000;
const RANGE = 5_000;
const LOOPBACK = "127.0.0.1";

export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}

/** The port in the value of `bind`. */
export function portOf(address: string): number {
  return attempt(() => splitJoinAddress(address, DEFAULT_PORT).port) ?? DEFAULT_PORT;
}

/** Without a port, an address behind address translation would be advertised with the default port. */
export function withAdvertisedPort(layer: ConfigLayer, port: number): ConfigLayer {
  return layer.advertise ? { ...layer, advertise: withPort([layer.advertise], port)[0]! } : layer;
}

/**
 * The port that a running agent listens on. The agent reports only its advertised port, which may differ.
 * @param advertised undefined if no agent runs.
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
 * @param flagged the value of `-port`. @param invited the port in the secret.
 * @param layer the options of the existing files, whose addresses stay.
 * @throws {CommandFailure}
 */
export function choosePorts(
  { cluster, directory }: Places,
  flagged: number | undefined,
  invited: number | undefined,
  layer: ConfigLayer,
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
  return {
    ...port !== undefined && layer.bind === undefined && { bind: `0.0.0.0:${port}` },
    ...isNamed && layer.rpcAddr === undefined &&
      { rpcAddr: `${LOOPBACK}:${freeRpcPort(cluster, port!, platform)}` },
  };
}

/** The search begins at a port that follows from the name, so that agents which have not started yet rarely collide. */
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

/** The ports in the configurations of this host's other services, which may be stopped now, and their clusters. */
function reservedPorts(own: string, platform: Platform): Map<number, string> {
  const others = [DEFAULT_CLUSTER, ...namedClusters(platform)].filter((cluster) => cluster !== own);
  return new Map(others.flatMap((cluster) => {
    const layer = attempt(() => readConfigPaths([configDirectory(cluster)], platform.files, () => {})) ?? {};
    // A plain service without a configuration is not in use.
    if (Object.keys(layer).length === 0) return [];
    return [layer.bind ?? "", ...layer.rpcAddr ? [layer.rpcAddr] : []].map((address) =>
      [portOf(address), cluster] as const
    );
  }));
}

/**
 * @param agentPort the gossip port of the cluster's own agent, if it is running, as it is after installation.
 * @returns warnings for an agent with `-dir`, whose ports can also come from flags.
 * @throws {CommandFailure} if the gossip port of a service is taken.
 */
export async function checkPorts(
  { bind, rpcAddr }: AgentConfig,
  { cluster, config, user }: Places,
  agentPort: number | undefined,
  platform: Platform,
): Promise<string[]> {
  const isTaken = await isBound(bind.host || "0.0.0.0", bind.port, platform);
  if (user === undefined) {
    const rpc = attempt(() => splitJoinAddress(rpcAddr, 0));
    const advice = (key: string) =>
      `Unless this agent is the one using it, change '${key}' in ${config}, or use -cluster=NAME`;
    return [
      ...isTaken ? [`Port ${bind.port} is already in use. ${advice("bind")}`] : [],
      ...rpc && isListening(rpc.host, rpc.port, platform)
        ? [`Port ${rpc.port} is already in use. ${advice("rpc_addr")}`]
        : [],
    ];
  }
  if (bind.port === agentPort) return [];
  const owner = reservedPorts(cluster, platform).get(bind.port);
  if (!isTaken && owner === undefined) return [];
  const by = owner === undefined ? "another program" : `the cluster '${owner}'`;
  throw new CommandFailure(
    `Port ${bind.port} is already in use by ${by}. Choose a different port with -port`,
  );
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
