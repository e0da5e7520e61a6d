/**
 * Maintains the DNS records for all live members, indexed by name and type. This is the only module in `lib/dns` that
 * reads the member list.
 */
import type { Random } from "../base/ports.ts";
import { NodeStatus } from "../memberlist/state/node_state.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { MemberRecord } from "../serf/members/member_table.ts";
import type { Serf } from "../serf/serf.ts";
import { BRANCHES, type Host, type MemberNames, readingsOf, recordsOf, type ZoneRecord } from "./names.ts";
import { RecordType } from "./query.ts";
import { RecordIndex, TYPES } from "./record_index.ts";

/**
 * The maximum number of records and names together. 10 000 members with 20 tags each need about half of it. Without a
 * limit, forged members with many tags could fill the memory.
 */
const ENTRIES_MAX = 1_000_000;

/** The records of one type that answer a query. There are none if the name has only other types. */
export interface Found {
  readonly records: ZoneRecord[];
  /** True if a record of the service has a non-default weight. */
  readonly isWeighted: boolean;
}

type Indexed = Pick<MemberRecord, "name" | "ip" | "meta" | "revision"> & Pick<MemberNames, "values">;

const NO_NAMES: MemberNames = { live: [], failing: [], values: [] };

/** An index of the member list. It changes only in {@linkcode refresh}, and only for the members that have changed. */
export class Zone {
  readonly #serf: Serf;
  readonly #random: Random;
  readonly #entriesMax: number;
  /** Each live member as it was when it was indexed. Keeping its records instead would double the memory. */
  readonly #members = new Map<string, Indexed>();
  readonly #live = new RecordIndex();
  readonly #failing = new RecordIndex();
  #revision = -1;
  /** The unfinished update. Starting over at each step would take quadratic time. */
  #update: Generator<number, void> | undefined = undefined;
  /** The number of live members for which the zone has no room. */
  leftOut = 0;

  constructor(serf: Serf, random: Random, entriesMax: number = ENTRIES_MAX) {
    this.#serf = serf;
    this.#random = random;
    this.#entriesMax = entriesMax;
  }

  /**
   * Applies the changes of the member list since the last call.
   * @param recordsMax stops once this many records have been added or removed.
   * @returns false if changes remain. The zone must not be read in that state.
   */
  refresh(recordsMax = Infinity): boolean {
    let budget = recordsMax;
    while (this.#revision !== this.#serf.membersRevision) {
      if (budget <= 0) return false;
      const { done, value } = (this.#update ??= this.#applyChanges()).next();
      if (done) this.#update = undefined;
      else budget -= value;
    }
    return true;
  }

  /** Yields the number of records after each member. Whatever changes meanwhile is left to the next call. */
  *#applyChanges(): Generator<number, void> {
    const serf = this.#serf;
    const { membersRevision } = serf;
    for (const { name, revision } of this.#members.values()) {
      const member = serf.member(name);
      if (member?.revision === revision) continue;
      yield this.#index(name, member?.status === MemberStatus.alive && this.#hasRoom ? member : undefined);
    }
    this.#live.compact();
    this.#failing.compact();
    this.leftOut = 0;
    for (const member of serf.members()) {
      if (member.status !== MemberStatus.alive || this.#members.has(member.name)) continue;
      if (this.#hasRoom) yield this.#index(member.name, member);
      else this.leftOut++;
    }
    this.#revision = membersRevision;
  }

  get #hasRoom(): boolean {
    return BRANCHES.size + this.#live.size + this.#failing.size < this.#entriesMax;
  }

  /** Adds, updates or removes a member. @returns the number of its old and new records. */
  #index(name: string, member: MemberRecord | undefined): number {
    const indexed = this.#members.get(name);
    const before = indexed ? recordsOf(indexed) : NO_NAMES;
    const after = member ? recordsOf(member) : NO_NAMES;
    this.#live.replace(before.live, after.live);
    this.#failing.replace(before.failing, after.failing);
    if (member === undefined) this.#members.delete(name);
    else {
      const { ip, meta, revision } = member;
      this.#members.set(name, { name, ip, meta, revision, values: after.values });
    }
    return before.live.length + before.failing.length + after.live.length + after.failing.length;
  }

  /** True if the agent knows no live member but itself. */
  get isAlone(): boolean {
    return this.#members.size <= 1;
  }

  /**
   * @param fallsBack true to find the failing copies of a service that has no passing one.
   * @returns undefined if the name does not exist: it has neither records nor names below it (RFC 8020).
   */
  find(name: string, type: number, fallsBack: boolean): Found | undefined {
    const records = this.#live.get(name, type);
    if (records.length > 0) return { records, isWeighted: this.#live.isWeighted(name) };
    const found = this.#findIn(this.#live, name, type) ??
      (fallsBack ? this.#findIn(this.#failing, name, type) : undefined);
    const exists = BRANCHES.has(name) || this.#live.has(name) || fallsBack && this.#failing.has(name);
    return found ?? (exists ? { records, isWeighted: false } : undefined);
  }

  /** Returns a name that resolves only to `host`'s address. Member names that differ only in case share a host name. */
  nameOf({ hostName, addressName }: Host): string {
    if (hostName === undefined) return addressName;
    const count = this.#live.get(hostName, RecordType.A).length +
      this.#live.get(hostName, RecordType.AAAA).length;
    return count === 1 ? hostName : addressName;
  }

  /**
   * Gives records to `take` in random order, until it returns false. Leaves out suspected members, unless all are
   * suspected. It shuffles only as far as necessary, so a short answer about a large service is cheap.
   */
  choose(records: ZoneRecord[], take: (record: ZoneRecord) => boolean): void {
    let isAnyTrusted = false;
    for (let i = 0; i < records.length; i++) {
      const other = i + this.#random.below(records.length - i);
      const record = records[other]!;
      records[other] = records[i]!;
      records[i] = record;
      if (this.#serf.memberlist.node(record.host.member)?.status === NodeStatus.suspect) continue;
      isAnyTrusted = true;
      if (!take(record)) return;
    }
    if (!isAnyTrusted) records.every(take);
  }

  /** Uses the first reading that has records of any type, so that A and SRV queries return the same members. */
  #findIn(index: RecordIndex, name: string, wanted: number): Found | undefined {
    for (const { addressName, serviceName, values } of readingsOf(name)) {
      const isSelected = ({ host }: ZoneRecord) =>
        values.every((value) => this.#members.get(host.member)!.values.includes(value));
      const all = (type: number) => index.get(type === RecordType.SRV ? serviceName : addressName, type);
      const first = TYPES.find((type) => all(type).some(isSelected));
      if (first === undefined) continue;
      const records = all(wanted === RecordType.ANY ? first : wanted);
      return {
        records: values.length === 0 ? records : records.filter(isSelected),
        isWeighted: index.isWeighted(serviceName),
      };
    }
    return undefined;
  }
}
