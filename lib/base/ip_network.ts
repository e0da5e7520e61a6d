/** Parses CIDR networks such as `10.0.0.0/8`, and tests whether they contain an address. */
import { isV4Mapped, parseIp } from "./address.ts";

/** An IP network: all addresses that begin with the first `prefixLength` bits of `ip`. */
export interface IpNetwork {
  readonly ip: Uint8Array;
  /** 0 to 32, or 0 to 128 for IPv6. */
  readonly prefixLength: number;
}

/**
 * Parses a network such as `10.0.0.0/8`. A single IP address is a network of one host.
 * @returns undefined for other text.
 */
export function parseNetwork(text: string): IpNetwork | undefined {
  const [host = "", length, ...rest] = text.split("/");
  const ip = parseIp(host);
  if (ip === undefined || rest.length > 0) return undefined;
  const bits = 8 * ip.length;
  const prefixLength = length === undefined ? bits : /^\d{1,3}$/.test(length) ? Number(length) : NaN;
  return prefixLength <= bits ? { ip, prefixLength } : undefined;
}

/** Whether `ip` is in one of the networks. @param ip 4 or 16 bytes. A v4-mapped address is treated as IPv4. */
export function isInNetworks(networks: readonly IpNetwork[], ip: Uint8Array): boolean {
  const bytes = isV4Mapped(ip) ? ip.subarray(12) : ip;
  return networks.some((network) => contains(network, bytes));
}

function contains({ ip, prefixLength }: IpNetwork, bytes: Uint8Array): boolean {
  if (ip.length !== bytes.length) return false;
  for (let i = 0; i * 8 < prefixLength; i++) {
    const mask = prefixLength - i * 8 >= 8 ? 0xff : 0xff << (8 - (prefixLength - i * 8)) & 0xff;
    if ((ip[i]! & mask) !== (bytes[i]! & mask)) return false;
  }
  return true;
}
