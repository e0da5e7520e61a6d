/** Resolves the addresses that users pass to `join`. See interfaces.md 1.10. */
import { Address, type AddressFamily, parseIp } from "../base/address.ts";
import { splitJoinAddress } from "../base/host_port.ts";
import type { Platform, ServiceTarget } from "../platform/platform.ts";

/** Maximum number of servers to contact per SRV name. */
const SERVERS_MAX = 32;

/** Matches the start of an SRV name, such as `_serf._tcp.`. */
export const SRV_NAME = /^_[^.:]+\._(tcp|udp)\./i;

export interface JoinAddressOptions {
  /** The port to use when an address doesn't specify one. */
  readonly defaultPort: number;
  /** The preferred address family. If a host has both IPv4 and IPv6 addresses, only this family is used. */
  readonly family: AddressFamily | undefined;
}

/**
 * Resolves a join address to IP addresses. Accepts `host`, `host:port`, `ip`, `ip:port`, `[ipv6]`, `[ipv6]:port`, a
 * bare IPv6 address, or an SRV name (`_serf._tcp.example.com`). An optional `node-name/` prefix is ignored.
 * @param onFound called as soon as each host is resolved.
 * @returns the addresses, in the order that the resolver returned them. An SRV name yields up to
 *   {@linkcode SERVERS_MAX} servers, with the lowest priority number first.
 * @throws {Error} for example, `empty node name provided` or `lookup x: no such host`. The caller is expected to add
 *   the join address to the message.
 */
export async function resolveJoinAddress(
  text: string,
  { defaultPort, family }: JoinAddressOptions,
  names: Pick<Platform, "resolveHost" | "resolveService">,
  onFound: (addresses: Address[]) => void = () => {},
): Promise<Address[]> {
  const slash = text.indexOf("/");
  if (slash === 0) throw new Error("empty node name provided");
  const address = text.slice(slash + 1);
  const resolve = async ({ host, port }: ServiceTarget) => {
    const literals = parseIp(host) === undefined ? await names.resolveHost(host) : [host];
    const addresses = preferred(literals.map((literal) => Address.fromHost(literal, port)), family);
    onFound(addresses);
    return addresses;
  };
  if (SRV_NAME.test(address)) return await firstServers(await names.resolveService(address), resolve);
  return await resolve(splitJoinAddress(address, defaultPort));
}

/**
 * Like {@linkcode resolveJoinAddress}, but only for literal IP addresses. Returns undefined for a hostname or invalid
 * input.
 */
export function literalJoinAddress(text: string, defaultPort: number): Address | undefined {
  try {
    const { host, port } = splitJoinAddress(text.slice(text.indexOf("/") + 1), defaultPort);
    return parseIp(host) === undefined ? undefined : Address.fromHost(host, port);
  } catch {
    return undefined;
  }
}

/**
 * Resolves the servers listed in SRV records, up to SERVERS_MAX.
 * @throws the first error if every lookup fails.
 */
async function firstServers(
  servers: readonly ServiceTarget[],
  resolve: (server: ServiceTarget) => Promise<Address[]>,
): Promise<Address[]> {
  const outcomes = await Promise.allSettled(servers.slice(0, SERVERS_MAX).map(resolve));
  const addresses = outcomes.flatMap((outcome) => outcome.status === "fulfilled" ? outcome.value : []);
  const failed = outcomes.find((outcome) => outcome.status === "rejected");
  if (addresses.length === 0 && failed !== undefined) throw failed.reason;
  return addresses;
}

function preferred(addresses: Address[], family: AddressFamily | undefined): Address[] {
  const matching = addresses.filter(({ isIpv6 }) => family === (isIpv6 ? "ipv6" : "ipv4"));
  return matching.length > 0 ? matching : addresses;
}
