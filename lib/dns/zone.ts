/** The records of all live members, by name and type. This is the only file of `lib/dns` that reads the member list. */
import type { Random } from "../base/ports.ts";
import { NodeStatus } from "../memberlist/state/node_state.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { Serf } from "../serf/serf.ts";
import { BRANCHES, type Host, recordsOf, withAncestors, type ZoneRecord } from "./names.ts";
import { RecordType } from "./query.ts";

/**
 * The maximum number of records and names together. 10 000 members with 20 tags each need about half of it. Without a
 * limit, forged members with many tags could fill the memory.
 */
const ENTRIES_MAX = 1_000_000;

/** An index of the member list. It changes only in {@linkcode refresh}, and only for the members that have changed. */
export class Zone {
  readonly #serf: Serf;
  readonly #random: Random;
  readonly #entriesMax: number;
  /** The records of each live member, and the revision of the member from which they were made. */
  readonly #members = new Map<string, { readonly revision: number; readonly records: ZoneRecord[] }>();
  /** The records by type and name, in any order. */
  readonly #records = new Map<number, Map<string, ZoneRecord[]>>(
    [RecordType.A, RecordType.AAAA, RecordType.SRV].map((type) => [type, new Map()]),
  );
  /** For each name that exists: the number of records at it and below it. */
  readonly #names = new Map<string, number>(BRANCHES.map((name) => [name, Infinity]));
  #recordCount = 0;
  #revision = -1;
  /** The number of live members for which the zone has no room. */
  leftOut = 0;

  constructor(serf: Serf, random: Random, entriesMax: number = ENTRIES_MAX) {
    this.#serf = serf;
    this.#random = random;
    this.#entriesMax = entriesMax;
  }

  /** Applies the changes of the member list since the last call. */
  refresh(): void {
    const serf = this.#serf;
    if (this.#revision === serf.membersRevision) return;
    this.#revision = serf.membersRevision;
    for (const [name, { revision, records }] of this.#members) {
      if (serf.member(name)?.revision === revision) continue;
      this.#members.delete(name);
      for (const record of records) this.#remove(record);
    }
    this.leftOut = 0;
    for (const member of serf.members()) {
      if (member.status !== MemberStatus.alive || this.#members.has(member.name)) continue;
      if (this.#recordCount + this.#names.size >= this.#entriesMax) {
        this.leftOut++;
        continue;
      }
      const records = recordsOf(member);
      this.#members.set(member.name, { revision: member.revision, records });
      for (const record of records) this.#add(record);
    }
  }

  /** True if the agent knows no live member but itself. */
  get isAlone(): boolean {
    return this.#members.size <= 1;
  }

  /** True if the name has records, or names below it (RFC 8020). */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  count(name: string, type: number): number {
    return this.#records.get(type)?.get(name)?.length ?? 0;
  }

  /** A name that has the address of `host`, and no other. Names of members can differ in the case of letters only. */
  nameOf({ hostName, addressName }: Host): string {
    if (hostName === undefined) return addressName;
    const count = this.count(hostName, RecordType.A) + this.count(hostName, RecordType.AAAA);
    return count === 1 ? hostName : addressName;
  }

  /**
   * Gives records to `take` in random order, until it returns false. Leaves out suspected members, unless all are
   * suspected. It shuffles only as far as necessary, so a short answer about a large service is cheap.
   */
  choose(name: string, type: number, take: (record: ZoneRecord) => boolean): void {
    const records = this.#records.get(type)?.get(name) ?? [];
    let isAnyTrusted = false;
    for (let i = 0; i < records.length; i++) {
      const other = i + this.#random.below(records.length - i), record = records[other]!;
      records[other] = records[i]!;
      records[i] = record;
      if (this.#serf.memberlist.node(record.host.member)?.status === NodeStatus.suspect) continue;
      isAnyTrusted = true;
      if (!take(record)) return;
    }
    if (!isAnyTrusted) records.every(take);
  }

  #add(record: ZoneRecord): void {
    const byName = this.#records.get(record.type)!, records = byName.get(record.name);
    if (records === undefined) byName.set(record.name, [record]);
    else records.push(record);
    this.#tally(record, 1);
  }

  #remove(record: ZoneRecord): void {
    const byName = this.#records.get(record.type)!, records = byName.get(record.name)!;
    records[records.indexOf(record)] = records.at(-1)!;
    records.pop();
    if (records.length === 0) byName.delete(record.name);
    this.#tally(record, -1);
  }

  #tally(record: ZoneRecord, change: 1 | -1): void {
    this.#recordCount += change;
    for (const name of withAncestors(record.name)) {
      const count = (this.#names.get(name) ?? 0) + change;
      if (count === 0) this.#names.delete(name);
      else this.#names.set(name, count);
    }
  }
}
