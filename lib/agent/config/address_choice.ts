/** Chooses the address to bind and the address to advertise. See network.md. */
import { Address, ipText, isV4Mapped, joinHostPort, parseIp, toV4Mapped } from "../../base/address.ts";
import { compareLists } from "../../base/compare_lists.ts";
import { attempt } from "../../base/attempt.ts";
import { lacksPort, parsePort, splitHostPort } from "../../base/host_port.ts";
import type { InterfaceAddress, Platform } from "../../platform/platform.ts";
import type { AgentConfig, AgentSettings, HostPort } from "./agent_config.ts";
import { bridgeWith, isContainerBridge } from "./container_bridges.ts";
import { ConfigError, orExplain, orExplainAsync } from "../../support/config_error.ts";
import { isForwardable, isLinkLocal, isLoopback, isPrivate } from "../../base/special_addresses.ts";
import { errorText } from "../../base/error_text.ts";

/** The default gossip port. */
export const DEFAULT_PORT = 7946;

/** The address of a socket that listens on every network interface. */
const WILDCARD = "0.0.0.0";

/**
 * Resolves `host`, `host:port`, `[v6]`, `[v6]:port` or `:port` to an IP address and a port.
 * @throws {Error} `address ::1: too many colons in address`, `lookup x: no such host`, ...
 */
export async function resolveHostPort(
  text: string,
  platform: Pick<Platform, "resolveHost">,
): Promise<HostPort> {
  const withPort = lacksPort(text) ? `${text}:${DEFAULT_PORT}` : text;
  const { host, port } = splitHostPort(withPort);
  const number = parsePort(port);
  if (host === "") return { host, port: number };
  const literal = parseIp(host);
  if (literal !== undefined) return { host: ipText(literal), port: number };
  const found = await platform.resolveHost(host);
  return { host: found.find((ip) => !ip.includes(":")) ?? found[0]!, port: number };
}

/** Returns the host name in an address that {@linkcode resolveHostPort} accepts. Undefined for an IP address. */
export function hostNameIn(text: string): string | undefined {
  const { host } = splitHostPort(lacksPort(text) ? `${text}:${DEFAULT_PORT}` : text);
  return parseIp(host) === undefined ? host : undefined;
}

/**
 * Resolves the configured advertise address.
 *
 * If `text` has no port and the agent listens on the advertised IP address, the bind port is used. Any other IP address
 * may belong to a NAT gateway, whose public port need not match the bind port. In that case, the port defaults to
 * {@linkcode DEFAULT_PORT}.
 *
 * @param bind the address of the gossip sockets.
 * @throws {Error} the same errors as {@linkcode resolveHostPort}.
 */
export async function resolveAdvertised(
  text: string,
  bind: HostPort,
  platform: Pick<Platform, "resolveHost" | "interfaces">,
): Promise<HostPort> {
  const endpoint = await resolveHostPort(text, platform);
  // A bind port of 0 means that the OS has yet to assign one. See chooseAdvertised().
  if (!lacksPort(text) || bind.port === 0 || bind.port === endpoint.port) return endpoint;
  const own = isWildcard(bind.host) ? platform.interfaces().map(({ host }) => host) : [bind.host];
  return own.some((host) => normal(host) === normal(endpoint.host))
    ? { ...endpoint, port: bind.port }
    : endpoint;
}

/**
 * Resolves the `host:port` for a server to listen on. The port is required. An empty host means all interfaces.
 * @throws {Error} `listen tcp: address x: missing port in address`, ...
 */
export async function resolveListenAddress(text: string, platform: Platform): Promise<HostPort> {
  if (lacksPort(text)) throw new Error(`listen tcp: address ${text}: missing port in address`);
  try {
    const endpoint = await resolveHostPort(text, platform);
    return endpoint.host === "" ? { ...endpoint, host: WILDCARD } : endpoint;
  } catch (error) {
    throw new Error(`listen tcp: ${errorText(error)}`, { cause: error });
  }
}

/**
 * Chooses the bind address for gossip: either the configured address or one on the configured network interface.
 * @param notice receives `Using interface 'x' address 'y'` if the interface determines the address.
 * @throws {ConfigError} `Invalid bind address: ...`, `Interface 'x' has no addresses`,
 *   `Interface 'x' has no 'y' address`, `Failed to find usable address for interface 'x'`,
 *   `Failed to get interface addresses: ...`.
 */
export async function chooseBind(
  settings: Pick<AgentSettings, "bind" | "interfaceName">,
  platform: Pick<Platform, "resolveHost" | "interfaces" | "hasInterface">,
  notice: (line: string) => void,
): Promise<HostPort> {
  const bind = await orExplainAsync("Invalid bind address", () => resolveBind(settings.bind, platform));
  const name = settings.interfaceName;
  if (name === "") return bind;
  const interfaces = orExplain("Failed to get interface addresses", () => platform.interfaces());
  const own = interfaces.filter(({ interfaceName, label }) => interfaceName === name || label === name);
  // An address with a label, such as `eth0:1`, may be a floating IP that moves between hosts. Try those last.
  const hosts = [...own.filter(({ label }) => !label), ...own.filter(({ label }) => label)]
    .map(({ host }) => normal(host));
  if (hosts.length === 0) throw new ConfigError(`Interface '${name}' has no addresses`);
  if (bind.host !== WILDCARD && bind.host !== "") {
    if (!hosts.includes(bind.host)) {
      throw new ConfigError(`Interface '${name}' has no '${bind.host}' address`);
    }
    return bind;
  }
  const host = hosts.find((candidate) => !isLinkLocal(parseIp(candidate)!));
  if (host === undefined) throw new ConfigError(`Failed to find usable address for interface '${name}'`);
  notice(`Using interface '${name}' address '${host}'`);
  return { host, port: bind.port };
}

/** Like {@linkcode resolveHostPort}, but suggests `-iface` if the lookup fails because `text` names an interface. */
function resolveBind(
  text: string,
  platform: Pick<Platform, "resolveHost" | "hasInterface">,
): Promise<HostPort> {
  const resolveHost = (host: string) =>
    platform.resolveHost(host).catch((cause) => {
      // `eth0:1` can be an interface label, or an interface and a port.
      const name = [text, host].find((each) => attempt(() => platform.hasInterface(each)));
      if (name === undefined) throw cause;
      const advice = `Remove it from the bind address, and use -iface=${name} ('interface' in a config file)`;
      throw new Error(`${errorText(cause)}. ${name} is a network interface. ${advice}`, { cause });
    });
  return resolveHostPort(text, { resolveHost });
}

/**
 * Chooses the address to advertise. In order of preference:
 *
 * - The configured advertise address.
 * - The bound address, unless it is a wildcard.
 * - One of this host's private addresses. See also {@linkcode keepEarlierAddress}.
 *
 * An automatically chosen IPv4 address is returned in its 16-byte IPv4-mapped form, to match HashiCorp's agent.
 * @param bound the address of the gossip sockets. The port is never 0.
 * @param warn called if the chosen address might be wrong.
 * @param optionFor returns the option to suggest if no address can be chosen, such as `-advertise=10.0.0.1`.
 * @throws {Error} `Failed to get final advertise address: ...`.
 */
export async function chooseAdvertised(
  config: Pick<AgentConfig, "bind" | "advertise">,
  bound: Address,
  platform: Pick<Platform, "interfaces" | "defaultRoute">,
  warn: (text: string) => void,
  optionFor: (host: string) => string = advertiseFlag,
): Promise<Address> {
  const { advertise, bind } = config;
  if (advertise !== undefined) {
    checkAdvertised(advertise);
    // If the OS assigned the bind port, advertise that port instead of the configured one, as HashiCorp's agents do.
    return Address.fromHost(advertise.host, bind.port === 0 ? bound.port : advertise.port);
  }
  if (!isWildcard(bind.host)) return bound;
  const interfaces = platform.interfaces();
  const { interfaceName, fault } = await platform.defaultRoute();
  const host = choosePrivate(interfaces, interfaceName);
  if (host === undefined) {
    const advice = adviceOnAddress(interfaces, interfaceName, optionFor);
    throw finalAddressError(`No private IP address found, and explicit IP not provided. ${advice}`);
  }
  const chosen = interfaces.find((entry) => entry.host === host)?.interfaceName;
  const others = interfaces.filter((entry) => entry.interfaceName !== chosen);
  if (fault !== undefined && choosePrivate(others, undefined) !== undefined) {
    warn(
      `The default route is unknown (${fault}): advertising ${host}. To advertise another address, use -advertise`,
    );
  }
  return Address.fromBytes(toV4Mapped(parseIp(host)!), bound.port)!;
}

/**
 * Prevents a restarted agent from switching to a doubtful address while it still has its previous one:
 *
 * - An address with an interface label, such as `eth0:1`, may be a floating IP.
 * - Other hosts usually cannot reach the address of a container bridge, such as `docker0`.
 *
 * @param chosen the result of {@linkcode chooseAdvertised}.
 * @param earlier reads the previous address from the snapshot.
 * @param notice receives a message that explains the decision.
 * @returns the previous address if `chosen` is doubtful and the previous address is still available. Otherwise `chosen`.
 */
export function keepEarlierAddress(
  { bind, advertise }: Pick<AgentConfig, "bind" | "advertise">,
  chosen: Address,
  earlier: () => Address | undefined,
  platform: Pick<Platform, "interfaces">,
  notice: (text: string) => void,
): Address {
  if (advertise !== undefined || !isWildcard(bind.host)) return chosen;
  const interfaces = platform.interfaces();
  const label = interfaces.find(({ host }) => host === chosen.host)?.label;
  const bridge = bridgeWith(chosen.ip, interfaces);
  if (label === undefined && !interfaces.some(isContainerBridge)) return chosen;
  const { host: earlierHost, ip: earlierIp } = earlier() ?? {};
  if (earlierHost === chosen.host) return chosen;
  if (label === undefined && bridge === undefined) {
    const former = earlierIp && bridgeWith(earlierIp, interfaces);
    const advice = "To stay on that bridge, set 'advertise'";
    if (former !== undefined) {
      notice(`Advertising ${chosen.host} instead of ${earlierHost} (${former}). ${advice}`);
    }
    return chosen;
  }
  // Even a public address is better than a bridge. The agent can only have advertised one at the user's request.
  const kept = inOrder(interfaces.filter(({ host }) => normal(host) === earlierHost), undefined)
    .find(({ ip }) => isPrivate(ip) ? isForwardable(ip) : bridge !== undefined)?.host;
  if (kept === undefined) {
    const advice = "If that is a floating address, set 'advertise' to a permanent one";
    if (label !== undefined) notice(`Advertising ${chosen.host} (${label}). ${advice}`);
    return chosen;
  }
  const rejected = `${chosen.host} (${label ?? bridge})`;
  notice(
    `Advertising ${kept}, as in the snapshot, instead of ${rejected}. To move this member, set 'advertise'`,
  );
  return Address.fromBytes(toV4Mapped(parseIp(kept)!), chosen.port)!;
}

/**
 * Checks whether {@linkcode chooseAdvertised} picked the address of a container bridge, such as `docker0`. HashiCorp's
 * agent can make the same mistake.
 * @param address the chosen address.
 * @returns the problem and how to fix it, or undefined if the address is not on a bridge or was set explicitly.
 */
export async function bridgeFault(
  { bind, advertise }: Pick<AgentConfig, "bind" | "advertise">,
  address: Address,
  platform: Pick<Platform, "interfaces" | "defaultRoute">,
  optionFor: (host: string) => string = advertiseFlag,
): Promise<string | undefined> {
  if (advertise !== undefined || !isWildcard(bind.host)) return undefined;
  const interfaces = platform.interfaces();
  const bridge = bridgeWith(address.ip, interfaces);
  if (bridge === undefined) return undefined;
  const { interfaceName } = await platform.defaultRoute();
  const advice = adviceOnAddress(interfaces, interfaceName, optionFor);
  return `${address.host} is on ${bridge}, a bridge for containers, which other hosts usually cannot reach. ${advice}`;
}

/**
 * Returns a message that suggests an address to advertise, ignoring container bridges. The agent doesn't use this
 * address automatically, because the address may be public.
 */
function adviceOnAddress(
  interfaces: readonly InterfaceAddress[],
  defaultInterface: string | undefined,
  optionFor: (host: string) => string,
): string {
  const usable = inOrder(interfaces.filter((entry) => !isContainerBridge(entry)), defaultInterface)
    .filter(({ ip }) => !isLoopback(ip) && !isLinkLocal(ip));
  const privateHost = choosePrivate(usable, defaultInterface);
  const best = usable.find(({ host }) => host === privateHost) ?? usable[0];
  if (best === undefined) return "Set 'advertise' to the address at which other members reach this host";
  const { host, interfaceName } = best;
  const option = optionFor(host.includes(":") ? `[${host}]` : host);
  const key = privateHost === undefined ? ", and an encryption key if the address is public" : "";
  return `This host has ${host} on ${interfaceName}. If other members reach it there, use ${option}${key}`;
}

/** Formats the `-advertise` flag. IPv6 addresses are quoted, because shells treat brackets as a glob pattern. */
function advertiseFlag(host: string): string {
  return host.startsWith("[") ? `-advertise='${host}'` : `-advertise=${host}`;
}

/**
 * Checks that the configured advertise address includes a host.
 * @throws {Error} `Failed to get final advertise address: ...`.
 */
export function checkAdvertised(advertise: HostPort | undefined): void {
  if (advertise?.host === "") throw finalAddressError('Failed to parse advertise address "<nil>"');
}

/** True if a socket that is bound to `host` listens on every network interface. */
export function isWildcard(host: string): boolean {
  return host === "" || host === WILDCARD || host === "::";
}

/**
 * Chooses one of this host's private addresses (RFC 6890) to advertise. Ignores addresses that are useless to other
 * hosts, such as loopback and link-local addresses.
 */
export function choosePrivate(
  interfaces: readonly InterfaceAddress[],
  defaultInterface: string | undefined,
): string | undefined {
  return inOrder(interfaces, defaultInterface).find(({ ip }) => isForwardable(ip) && isPrivate(ip))?.host;
}

/**
 * Sorts addresses from best to worst, applying these rules in order:
 *
 * 1. Prefer the interface with the default route.
 * 2. Prefer IPv4 to IPv6.
 * 3. Prefer larger subnets. A container bridge ranks below every other subnet, but above a single address (`/32`),
 *    which is often a floating IP or a Kubernetes service.
 * 4. Keep the order reported by the OS.
 */
function inOrder(
  interfaces: readonly InterfaceAddress[],
  defaultInterface: string | undefined,
): (InterfaceAddress & { readonly ip: Uint8Array })[] {
  return interfaces.flatMap((entry) => {
    const ip = parseIp(entry.host);
    const place = entry.interfaceName === defaultInterface ? 0 : 1;
    if (ip === undefined) return [];
    const kind = entry.prefixLength === 8 * ip.length ? 2 : isContainerBridge(entry) ? 1 : 0;
    return [{ ...entry, ip, rank: [place, ip.length, kind, entry.prefixLength] }];
  }).sort((a, b) => compareLists(a.rank, b.rank));
}

/** Formats an address as `host:port`, with brackets around an IPv6 address. */
export function hostPortText(endpoint: HostPort): string {
  return joinHostPort(endpoint.host, endpoint.port);
}

function normal(host: string): string {
  const ip = parseIp(host);
  return ip === undefined ? host : ipText(isV4Mapped(ip) ? ip.subarray(12) : ip);
}

function finalAddressError(what: string): Error {
  return new Error(`Failed to get final advertise address: ${what}`);
}
