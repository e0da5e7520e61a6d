/** Parses, formats and compares network addresses, which consist of an IP address (4 or 16 bytes) and a port. */
import { bytesEqual, containsAt, slotOf } from "./bytes.ts";
import { OptionError } from "./errors.ts";
import { Slab } from "./slab.ts";

export type AddressFamily = "ipv4" | "ipv6";

/** An immutable pair of an IP address and a port. */
export class Address {
  /** True if packets to this address need an IPv6 socket. False for `::ffff:10.0.0.1`, which is an IPv4 address. */
  readonly isIpv6: boolean;
  #text: string | undefined;

  /**
   * @param ip 4 or 16 bytes, which must not change later.
   * @param host the IP as text, from {@linkcode ipText}.
   * @param port 0 to 65535.
   */
  private constructor(readonly ip: Uint8Array, readonly host: string, readonly port: number) {
    this.isIpv6 = host.includes(":");
  }

  /**
   * Copies `ip` into an address. Equal addresses usually share one object, which saves memory.
   * @returns the address, or undefined if `ip` does not have 4 or 16 bytes.
   */
  static fromBytes(ip: Uint8Array, port: number): Address | undefined {
    if (ip.length !== 4 && ip.length !== 16) return undefined;
    const slot = slotOf(ip, port, INTERN_SLOTS);
    const known = interned[slot];
    if (known !== undefined && known.port === port && bytesEqual(known.ip, ip)) return known;
    interned[slot] = new Address(slab.copy(ip), ipText(ip), port);
    return interned[slot];
  }

  /** Creates an address from the text of an IP, such as `10.0.0.1` or `::1`. @throws {OptionError} for other text. */
  static fromHost(host: string, port: number): Address {
    const ip = parseIp(host);
    if (ip === undefined) throw new OptionError("address", `${host} is not an IP address`);
    return new Address(ip, ipText(ip), port);
  }

  withPort(port: number): Address {
    return new Address(this.ip, this.host, port);
  }

  /** `127.0.0.1:7946` or `[::1]:7946`. */
  toString(): string {
    this.#text ??= joinHostPort(this.host, this.port);
    return this.#text;
  }

  /** True if both addresses are the same endpoint. `10.0.0.1` equals `::ffff:10.0.0.1`. */
  equals(other: Address): boolean {
    return this.port === other.port && this.host === other.host;
  }
}

/**
 * The number of addresses that are kept for reuse. A new address can replace an old one, so forged addresses cannot
 * fill the memory.
 */
const INTERN_SLOTS = 4096;
const interned = new Array<Address | undefined>(INTERN_SLOTS).fill(undefined);

/** Stores the bytes of many IP addresses in one buffer. A separate buffer for each would take about 400 bytes. */
const slab = new Slab(1024);

/** `host:port`, with brackets around an IPv6 host. */
export function joinHostPort(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The text of an IP, as in Go: `10.0.0.1` or `fd00::1`. The text of `::ffff:10.0.0.1` is `10.0.0.1`. */
export function ipText(ip: Uint8Array): string {
  if (ip.length === 4) return `${ip[0]}.${ip[1]}.${ip[2]}.${ip[3]}`;
  if (ip.length !== 16) return ip.length === 0 ? "<nil>" : "?" + Array.from(ip, hexByte).join("");
  if (isV4Mapped(ip)) return `${ip[12]}.${ip[13]}.${ip[14]}.${ip[15]}`;
  return ipv6Text(ip);
}

/** Whether `ip` has 16 bytes and the form `::ffff:a.b.c.d`. */
export function isV4Mapped(ip: Uint8Array): boolean {
  if (ip.length !== 16 || ip[10] !== 0xff || ip[11] !== 0xff) return false;
  for (let i = 0; i < 10; i++) if (ip[i] !== 0) return false;
  return true;
}

/** Whether two IPs of 4 or 16 bytes are the same host. `10.0.0.1` equals `::ffff:10.0.0.1`. */
export function sameIp(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length === b.length) return bytesEqual(a, b);
  return a.length < b.length ? isMappedFormOf(b, a) : isMappedFormOf(a, b);
}

function isMappedFormOf(mapped: Uint8Array, v4: Uint8Array): boolean {
  return v4.length === 4 && isV4Mapped(mapped) && containsAt(v4, mapped, 12);
}

/** Converts an IPv4 address to the 16 bytes of `::ffff:a.b.c.d`. Returns an address of 16 bytes unchanged. */
export function toV4Mapped(ip: Uint8Array): Uint8Array {
  if (ip.length !== 4) return ip;
  const mapped = new Uint8Array(16);
  mapped[10] = 0xff;
  mapped[11] = 0xff;
  mapped.set(ip, 12);
  return mapped;
}

/**
 * Parses an IPv4 or IPv6 address.
 * @returns 4 bytes for `10.0.0.1` and `::ffff:10.0.0.1`, 16 bytes for IPv6, undefined if `text` is not an IP address.
 */
export function parseIp(text: string): Uint8Array | undefined {
  return text.includes(":") ? parseIpv6(text) : parseIpv4(text);
}

function parseIpv4(text: string): Uint8Array | undefined {
  const parts = text.split(".");
  if (parts.length !== 4) return undefined;
  const ip = new Uint8Array(4);
  for (let i = 0; i < 4; i++) {
    const part = parts[i]!;
    if (!/^(0|[1-9][0-9]{0,2})$/.test(part) || Number(part) > 255) return undefined;
    ip[i] = Number(part);
  }
  return ip;
}

function parseIpv6(text: string): Uint8Array | undefined {
  const zoneless = text.split("%", 1)[0]!;
  const halves = zoneless.split("::");
  if (halves.length > 2) return undefined;
  // An address can end with an IPv4 part, as in "64:ff9b::10.0.0.1". Such a part cannot be before "::".
  const head = halves.length === 2 && halves[0]!.includes(".") ? undefined : parseGroups(halves[0]!);
  const tail = halves.length === 2 ? parseGroups(halves[1]!) : [];
  if (head === undefined || tail === undefined) return undefined;
  const missing = 16 - head.length - tail.length;
  if (halves.length === 2 ? missing < 2 : missing !== 0) return undefined;
  const ip = new Uint8Array(16);
  ip.set(head, 0);
  ip.set(tail, 16 - tail.length);
  return isV4Mapped(ip) ? ip.slice(12) : ip;
}

function parseGroups(text: string): number[] | undefined {
  if (text === "") return [];
  const bytes: number[] = [];
  const groups = text.split(":");
  for (let i = 0; i < groups.length; i++) {
    const group = groups[i]!;
    if (i === groups.length - 1 && group.includes(".")) {
      const v4 = parseIpv4(group);
      if (v4 === undefined) return undefined;
      bytes.push(...v4);
    } else {
      if (!/^[0-9a-fA-F]{1,4}$/.test(group)) return undefined;
      const value = parseInt(group, 16);
      bytes.push(value >> 8, value & 0xff);
    }
  }
  return bytes;
}

function ipv6Text(ip: Uint8Array): string {
  const groups: number[] = [];
  for (let i = 0; i < 16; i += 2) groups.push((ip[i]! << 8) | ip[i + 1]!);
  let bestStart = -1;
  let bestLength = 1;
  for (let i = 0; i < 8; i++) {
    let end = i;
    while (end < 8 && groups[end] === 0) end++;
    if (end - i > bestLength) [bestStart, bestLength] = [i, end - i];
  }
  const text = (list: number[]) => list.map((group) => group.toString(16)).join(":");
  if (bestStart < 0) return text(groups);
  return `${text(groups.slice(0, bestStart))}::${text(groups.slice(bestStart + bestLength))}`;
}

function hexByte(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}
