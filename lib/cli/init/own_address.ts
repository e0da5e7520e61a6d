/**
 * Predicts which address the agent will advertise. Also lists the host's other addresses, because the agent may pick
 * the wrong one.
 */
import {
  bridgeFault,
  chooseAdvertised,
  choosePrivate,
  isWildcard,
  keepEarlierAddress,
} from "../../agent/config/address_choice.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { isContainerBridge } from "../../agent/config/container_bridges.ts";
import { Address, parseIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { isLinkLocal, isLoopback } from "../../base/special_addresses.ts";
import type { Platform } from "../../platform/platform.ts";
import { addressIn } from "../../serf/snapshot/snapshot_lines.ts";
import { encodeText } from "../../wire/text.ts";
import { CommandFailure } from "../command.ts";

/** The maximum number of addresses to list. A host that runs containers can have hundreds. */
const NAMED_MAX = 5;

export interface OwnAddress {
  readonly address: Address;
  /** The other addresses that the agent could have chosen, such as `172.17.0.1 (docker0)`; "" for none. */
  readonly others: string;
}

/** @throws {Error} if the host has no address that other members can use. */
export async function findOwnAddress(
  config: Pick<AgentConfig, "bind" | "advertise" | "nodeName" | "snapshotPath">,
  platform: Pick<Platform, "interfaces" | "defaultRoute" | "files">,
): Promise<OwnAddress> {
  const { bind, advertise } = config;
  const bound = Address.fromHost(bind.host || "0.0.0.0", bind.port);
  // Suppress the warning that the address is a guess, because the list of other addresses is more useful.
  const chosen = await chooseAdvertised(config, bound, platform, () => {});
  const earlier = () =>
    attempt(() => addressIn(encodeText(platform.files.readText(config.snapshotPath)), config.nodeName));
  const address = keepEarlierAddress(config, chosen, earlier, platform, () => {});
  if (isWildcard(address.host)) {
    throw new Error(
      `Other members cannot reach ${address.host}. Set -advertise to one of this host's addresses`,
    );
  }
  if (advertise !== undefined || !isWildcard(bind.host)) return { address, others: "" };
  const others = platform.interfaces()
    .filter(({ host }) => host !== address.host && isReachable(parseIp(host)))
    .map(({ host, interfaceName, label }) => `${host} (${label ?? interfaceName})`);
  return {
    address,
    others: others.slice(0, NAMED_MAX).join(", ") + (others.length > NAMED_MAX ? " and more" : ""),
  };
}

/**
 * Finds a better address than the agent's default choice. Besides their address on the cluster's network, cloud hosts
 * often have a private address that other hosts cannot reach.
 * @param sources the source addresses of this host's successful connections to members.
 * @returns undefined if the agent's choice is just as good, or if the configuration specifies the address.
 */
export function findProvenHost(
  { bind, advertise }: AgentConfig,
  { address }: OwnAddress,
  sources: readonly string[],
  platform: Pick<Platform, "interfaces">,
): string | undefined {
  if (advertise !== undefined || !isWildcard(bind.host) || sources.includes(address.host)) return undefined;
  const interfaces = platform.interfaces();
  const ownInterface = interfaces.find(({ host }) => host === address.host)?.interfaceName;
  // Ignore connections over a container bridge, which only reached a container on this host.
  const used = interfaces.filter((entry) => sources.includes(entry.host) && !isContainerBridge(entry));
  // A second IPv6 address on the same interface is probably temporary (RFC 8981).
  const lasting = used.filter(({ host, interfaceName }) =>
    !host.includes(":") || interfaceName !== ownInterface
  );
  return choosePrivate(lasting, undefined);
}

/** @throws {CommandFailure} if the agent would choose a container bridge's address by default. */
export async function requireNoBridge(
  config: AgentConfig,
  { address }: OwnAddress,
  platform: Platform,
): Promise<void> {
  const fault = await bridgeFault(config, address, platform);
  if (fault !== undefined) throw new CommandFailure(`This host needs -advertise, because ${fault}`);
}

function isReachable(ip: Uint8Array | undefined): boolean {
  return ip !== undefined && !isLoopback(ip) && !isLinkLocal(ip);
}
