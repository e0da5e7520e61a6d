/**
 * The DNS names of a member, without the domain. They have the form of {@link ./query.ts}'s names.
 *
 * ```
 * NAME.node          its address
 * HEX.addr           its address, for SRV records that cannot name the member
 * KEY.service        its address, for each tag
 * VALUE.KEY.tag      its address, for each tag
 * _KEY._tcp          an SRV record, for each tag whose value is a port
 * ```
 * No character is replaced, because two different values must never get one name.
 */
import { isV4Mapped } from "../base/address.ts";
import { encodeText } from "../base/byte_text.ts";
import type { ListedMember } from "../serf/members/member.ts";
import { LABEL_BYTES_MAX, lowerCase, NAME_CHARS_MAX, RecordType } from "./query.ts";

/** The names that exist even if no member is below them. */
export const BRANCHES: readonly string[] = ["", "node", "addr", "service", "tag", "role.tag", "_tcp"];

const VALID_NAME = new RegExp(`^[^.]{1,${LABEL_BYTES_MAX}}(?:\\.[^.]{1,${LABEL_BYTES_MAX}})*$`);
/** Clients refuse other names as the target of an SRV record. */
const HOST_NAME = /^(?:(?!-)[\w-]+(?<!-)\.)+node$/;

/** A member as the answers show it. */
export interface Host {
  readonly member: string;
  /** 4 or 16 bytes. */
  readonly ip: Uint8Array;
  /** Undefined if the name of the member is no host name. */
  readonly hostName: string | undefined;
  readonly addressName: string;
}

export interface ZoneRecord {
  readonly name: string;
  readonly type: typeof RecordType["A" | "AAAA" | "SRV"];
  readonly host: Host;
  /** 0 unless the type is SRV. */
  readonly port: number;
}

/** All records of a member. What has an empty label, or is too long for DNS, has no record. */
export function recordsOf({ name, ip: announced, tags }: ListedMember): ZoneRecord[] {
  const ip = isV4Mapped(announced) ? announced.subarray(12) : announced;
  const nodeName = `${labelsOf(name)}.node`;
  const addressName = `${Array.from(ip, (byte) => byte.toString(16).padStart(2, "0")).join("")}.addr`;
  const host = { member: name, ip, hostName: HOST_NAME.test(nodeName) ? nodeName : undefined, addressName };
  const type = ip.length === 4 ? RecordType.A : RecordType.AAAA;
  const address = (name: string): ZoneRecord => ({ name, type, host, port: 0 });
  const records = [address(nodeName), address(addressName)];
  for (const [text, value] of tags) {
    const key = labelsOf(text), port = /^[1-9]\d*$/.test(value) ? Number(value) : Infinity;
    records.push(address(`${key}.service`), address(`${labelsOf(value)}.${key}.tag`));
    if (port <= 65_535) records.push({ name: `_${key}._tcp`, type: RecordType.SRV, host, port });
  }
  return records.filter(({ name }) => name.length <= NAME_CHARS_MAX && VALID_NAME.test(name));
}

/** Expands the short form: `shop.role` is `shop.role.tag`. */
export function expand(name: string): string {
  return name === "role" || name.endsWith(".role") ? `${name}.tag` : name;
}

/** A name and all names above it: `a.b.tag`, `b.tag` and `tag`. */
export function* withAncestors(name: string): Generator<string> {
  let at = 0;
  do yield name.slice(at); while ((at = name.indexOf(".", at) + 1) > 0);
}

function labelsOf(text: string): string {
  // Encoding takes much longer than this test.
  if (/^[ -~]*$/.test(text)) return text.toLowerCase();
  return String.fromCharCode(...encodeText(text).map(lowerCase));
}
