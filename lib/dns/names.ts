/**
 * Defines the DNS names that are stored for each member. The names omit the domain. See {@link ./query.ts} for their
 * format. Below, NAME is the member's name, and KEY and VALUE come from one of the member's tags.
 *
 * ```
 * NAME.node          the member's address
 * HEX.addr           the address that HEX encodes (SRV records point here if NAME is not a valid hostname)
 * KEY.service        the member's address (one name per tag)
 * VALUE.KEY.tag      the member's address (one name per tag)
 * _KEY._tcp          one SRV record for each port in the tag's value
 * ```
 *
 * Other names that end in `.service` are not stored. {@linkcode readingsOf} determines which stored name to look up
 * instead, such as `_web._tcp` for `_web._tcp.service`.
 *
 * Special characters in member names and tags are kept as they are. Replacing them with hyphens, for example, would
 * give `a/b` and `a-b` the same DNS name.
 */
import { isV4Mapped } from "../base/address.ts";
import { encodeText } from "../base/byte_text.ts";
import { DEFAULT_WEIGHT, portsOf } from "../base/service_copy.ts";
import type { MemberRecord } from "../serf/members/member_table.ts";
import { decodeTags, readCopies } from "../serf/members/tags.ts";
import { LABEL_BYTES_MAX, lowerCase, NAME_CHARS_MAX, RecordType } from "./query.ts";

/** The names that exist even if no member is below them. */
export const BRANCHES: ReadonlySet<string> = new Set([
  "",
  "node",
  "addr",
  "service",
  "tag",
  "role.tag",
  "_tcp",
  "_tcp.service",
]);

const VALID_NAME = new RegExp(`^[^.]{1,${LABEL_BYTES_MAX}}(?:\\.[^.]{1,${LABEL_BYTES_MAX}})*$`);
/** Clients refuse other names as the target of an SRV record. */
const HOST_NAME = /^(?:(?!-)[\w-]+(?<!-)\.)+node$/;

/** A member as it appears in DNS answers. */
export interface Host {
  readonly member: string;
  /** 4 or 16 bytes. */
  readonly ip: Uint8Array;
  /** Undefined if the member's name is not a valid host name. */
  readonly hostName: string | undefined;
  readonly addressName: string;
}

/** A record without its name. All names of a member's address share one, which saves much memory. */
export interface ZoneRecord {
  readonly type: typeof RecordType["A" | "AAAA" | "SRV"];
  readonly host: Host;
  /** 0 unless the type is SRV. */
  readonly port: number;
  readonly weight: number;
}

export type NamedRecord = readonly [name: string, record: ZoneRecord];

/**
 * One interpretation of a queried name: the stored names for its address and SRV records, and the tag values that the
 * hosts must have.
 */
export interface Reading {
  readonly addressName: string;
  readonly serviceName: string;
  readonly values: readonly string[];
}

export interface MemberNames {
  readonly live: readonly NamedRecord[];
  /** The records for its failing copies. */
  readonly failing: readonly NamedRecord[];
  /** The values of its tags, as labels. */
  readonly values: readonly string[];
}

/** All records for a member. Skips names that are too long or have an empty label. */
export function recordsOf(
  { name, ip: announced, meta }: Pick<MemberRecord, "name" | "ip" | "meta">,
): MemberNames {
  const tags = decodeTags(meta);
  const copies = readCopies(meta) ?? [];
  const ip = isV4Mapped(announced) ? announced.subarray(12) : announced;
  const nodeName = `${labelsOf(name)}.node`;
  const hostName = HOST_NAME.test(nodeName) ? nodeName : undefined;
  const addressName = `${Array.from(ip, (byte) => byte.toString(16).padStart(2, "0")).join("")}.addr`;
  const values = [...tags.values()].map(labelsOf);
  const host = { member: name, ip, hostName, addressName };
  const type = ip.length === 4 ? RecordType.A : RecordType.AAAA;
  const address: ZoneRecord = { type, host, port: 0, weight: DEFAULT_WEIGHT };
  const add = (records: NamedRecord[], name: string, record: ZoneRecord) => {
    if (name.length <= NAME_CHARS_MAX && VALID_NAME.test(name)) records.push([name, record]);
  };
  const addService = (records: NamedRecord[], key: string, value: string) => {
    const label = labelsOf(key);
    add(records, `${label}.service`, address);
    for (const port of portsOf(value)) {
      const copy = copies.find((copy) => copy.service === key && copy.value === `${port}`);
      add(records, `_${label}._tcp`, {
        type: RecordType.SRV,
        host,
        port,
        weight: copy?.weight ?? DEFAULT_WEIGHT,
      });
    }
  };
  const [live, failing]: [NamedRecord[], NamedRecord[]] = [[], []];
  add(live, nodeName, address);
  add(live, addressName, address);
  let index = 0;
  for (const [key, value] of tags) {
    addService(live, key, value);
    add(live, `${values[index++]}.${labelsOf(key)}.tag`, address);
  }
  for (const { state, service, value } of copies) {
    if (state === "failing") addService(failing, service, value);
  }
  return { live, failing, values };
}

/**
 * The possible interpretations of a name, most literal first. A service name can contain dots.
 * ```
 * VALUE.VALUE.KEY.service    the members with the tag KEY and with these values in any tags
 * _KEY._tcp.service          as _KEY._tcp
 * _KEY._VALUE.service        as the SRV records of VALUE.KEY.service
 * ```
 */
export function* readingsOf(name: string): Generator<Reading> {
  if (!name.endsWith(".service")) return yield { addressName: name, serviceName: name, values: [] };
  const labels = name.split(".").slice(0, -1);
  for (let count = 0; count < labels.length; count++) {
    const key = labels.slice(count).join(".");
    const values = [...new Set(labels.slice(0, count))];
    yield { addressName: `${key}.service`, serviceName: `_${key}._tcp`, values };
  }
  const [, key, value] = /^_(.+)\._([^.]+)\.service$/.exec(name) ?? [];
  if (key !== undefined) {
    yield { addressName: "", serviceName: `_${key}._tcp`, values: value === "tcp" ? [] : [value!] };
  }
}

/** Expands the short form: `shop.role` is `shop.role.tag`. */
export function expand(name: string): string {
  return name === "role" || name.endsWith(".role") ? `${name}.tag` : name;
}

function labelsOf(text: string): string {
  // Encoding takes much longer than this test.
  if (/^[ -~]*$/.test(text)) return text.toLowerCase();
  return String.fromCharCode(...encodeText(text).map(lowerCase));
}
