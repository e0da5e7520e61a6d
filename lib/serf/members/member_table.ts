/** The table of all members. See protocol.md D.2. */
import type { Address } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { MemberObserver } from "../../base/member_observer.ts";
import type { Clock, CorePorts, RecordMap } from "../../base/ports.ts";
import type { ServiceCopy, ServiceNews } from "../../base/service_copy.ts";
import { ANNOUNCED, type StatusReason } from "../../base/status_reason.ts";
import type { NodeState, NodeVersions } from "../../memberlist/state/node_state.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { type ListedMember, MEMBER_STATUS_NAMES, MemberStatus } from "./member.ts";
import { announcesExtensions, decodeTags, readCopies, readNews } from "./tags.ts";

/** The kind of a join or leave message. */
export type Intent = "join" | "leave";

/**
 * A member, with additional fields. A record never changes: the member table replaces it by a changed copy. So after a
 * change, read the record again.
 */
export class MemberRecord implements ListedMember {
  readonly name: string;
  readonly address: Address;
  readonly versions: Readonly<NodeVersions>;
  /** The encoded tags. */
  readonly meta: Uint8Array;
  /**
   * True if the member knows the extensions of the protocol, such as direct queries. Other members log an error for
   * each message of an unknown type. After a restart of the member, the value is old until its alive message arrives.
   */
  readonly isModern: boolean = false;
  readonly status: MemberStatus = MemberStatus.alive;
  readonly reason: StatusReason = ANNOUNCED;
  /** The Lamport time of the newest join or leave message about the member; 0 for none. */
  readonly statusTime: LamportTime = 0n;
  /** The kind of that message. A return counts as a join, even if its message has not arrived. */
  readonly lastIntent: Intent = "join";
  /** The incarnation with which the member has returned from its last leave; 0 if it has not. */
  readonly returnIncarnation: number = 0;
  /**
   * When the member last left or failed, in milliseconds of the monotonic clock; 0 for never. The value stays when the
   * member returns.
   */
  readonly goneMs: number = 0;
  readonly revision: number = 0;

  /** The record shares these objects with memberlist's node. */
  constructor({ name, address, versions, meta }: Pick<NodeState, "name" | "address" | "versions" | "meta">) {
    this.name = name;
    this.address = address;
    this.versions = versions;
    this.meta = meta;
  }

  get ip(): Uint8Array {
    return this.address.ip;
  }

  get port(): number {
    return this.address.port;
  }

  /** Decodes the tags at each access. A stored map would double the memory of a member, and tags are rarely read. */
  get tags(): ReadonlyMap<string, string> {
    return decodeTags(this.meta);
  }

  /** The copies of its services; undefined if it cannot report them. Decoded at each access. */
  get copies(): readonly ServiceCopy[] | undefined {
    return readCopies(this.meta);
  }

  /** Its copies, and the retained names whose last run has failed on it. Decoded at each access. */
  get news(): ServiceNews | undefined {
    return readNews(this.meta);
  }
}

/** The fields of a record that RPC clients do not receive. */
type Notes = Partial<Pick<MemberRecord, "statusTime" | "lastIntent" | "returnIncarnation">>;

/** Keeps the members in the order in which they became known. transitions.ts decides their status. */
export class MemberTable {
  // At most MEMBERS_MAX entries (node_events.ts).
  readonly #byName: RecordMap<MemberRecord>;
  // In any order. Each member is in at most one of these two lists.
  readonly #failed: MemberRecord[] = [];
  readonly #left: MemberRecord[] = [];
  /** For each member in one of these two lists: its index in the list. */
  readonly #places = new Map<string, number>();
  /** Number of members, by status. */
  readonly #counts: number[] = [0, 0, 0, 0, 0];
  /** Number of members that are not modern, by status. */
  readonly #olderCounts: number[] = [0, 0, 0, 0, 0];
  readonly #clock: Clock;
  readonly #observer: MemberObserver | undefined;
  #revision = 0;

  /** Called after a member has failed or left. */
  onGone: (member: MemberRecord) => void = () => {};

  constructor(clock: Clock, observer?: MemberObserver, createRecords?: CorePorts["createRecords"]) {
    this.#byName = createRecords?.("members") ?? new Map();
    this.#clock = clock;
    this.#observer = observer;
  }

  /** Increases when a member is added, changed or erased, but not by {@linkcode note}. */
  get revision(): number {
    return this.#revision;
  }

  /** Number of members with any status. */
  get size(): number {
    return this.#byName.size;
  }

  /** A new list of all members, in the order in which they became known. */
  get all(): readonly MemberRecord[] {
    return [...this.#byName.values()];
  }

  /**
   * The failed members. When a member is erased, the last member of the list takes its place. So a loop that erases
   * members must go backwards.
   */
  get failed(): readonly MemberRecord[] {
    return this.#failed;
  }

  /** The members that left. A loop that erases members must go backwards, as for {@linkcode failed}. */
  get left(): readonly MemberRecord[] {
    return this.#left;
  }

  count(status: MemberStatus): number {
    return this.#counts[status]!;
  }

  /** Number of members with this status that are not {@linkcode MemberRecord.isModern}. */
  countOlder(status: MemberStatus): number {
    return this.#olderCounts[status]!;
  }

  /** True if all alive and leaving members, the local one included, are {@linkcode MemberRecord.isModern}. */
  get isAllModern(): boolean {
    return this.countOlder(MemberStatus.alive) + this.countOlder(MemberStatus.leaving) === 0;
  }

  get(name: string): MemberRecord | undefined {
    return this.#byName.get(name);
  }

  /**
   * Adds a member that is not in the table.
   *
   * @param node the source of the address, versions and metadata.
   * @param statusTime Lamport time of the newest join or leave message about the member; 0 for none.
   * @throws {AssertionError} when the table has a member with this name.
   */
  add(node: NodeState, status: MemberStatus, statusTime: LamportTime): MemberRecord {
    assert(this.#byName.get(node.name) === undefined, "a member is added once");
    const fields = { isModern: announcesExtensions(node), status, statusTime, revision: ++this.#revision };
    const entry = Object.assign(new MemberRecord(node), fields);
    this.#byName.set(entry.name, entry);
    this.#tally(entry, 1);
    this.#observer?.onStatus(entry.name, MEMBER_STATUS_NAMES[status]);
    return entry;
  }

  /** Copies address, versions and metadata from memberlist's node to the member. @returns the new record. */
  refresh(member: MemberRecord, node: NodeState): MemberRecord {
    const { address, versions, meta } = node;
    const changes = {
      address,
      versions,
      meta,
      isModern: announcesExtensions(node),
      revision: ++this.#revision,
    };
    return this.#change(this.#entryOf(member), changes);
  }

  /**
   * Changes the status of a member. Sets `goneMs` when the member leaves or fails. When the status changes from failed
   * to left, `goneMs` stays the same.
   * @returns the new record.
   */
  setStatus(member: MemberRecord, status: MemberStatus, reason = member.reason): MemberRecord {
    const entry = this.#entryOf(member);
    if (entry.status === status) return entry;
    const list = this.#listOf(status);
    const hasGone = list !== undefined && this.#listOf(entry.status) === undefined;
    const goneMs = hasGone ? this.#clock.nowMs() : entry.goneMs;
    this.#unlist(entry);
    const changed = this.#change(entry, { status, reason, goneMs, revision: ++this.#revision });
    this.#observer?.onStatus(changed.name, MEMBER_STATUS_NAMES[status]);
    if (list === undefined) return changed;
    this.#places.set(changed.name, list.length);
    list.push(changed);
    this.onGone(changed);
    return changed;
  }

  /** Changes fields that RPC clients do not receive. So the member's `revision` stays the same. */
  note(member: MemberRecord, notes: Notes): void {
    this.#change(this.#entryOf(member), notes);
  }

  /** Removes a member from the table. @returns its last record. */
  erase(member: MemberRecord): MemberRecord {
    const entry = this.#entryOf(member);
    this.#unlist(entry);
    this.#tally(entry, -1);
    this.#byName.delete(entry.name);
    this.#observer?.onErased(entry.name);
    this.#revision++;
    return entry;
  }

  /** @param member any record of the member, even one that was replaced. @returns the newest record. */
  #entryOf({ name }: MemberRecord): MemberRecord {
    const entry = this.#byName.get(name);
    assert(entry !== undefined, "the member is in the table");
    return entry;
  }

  #change(entry: MemberRecord, changes: Partial<MemberRecord>): MemberRecord {
    const changed = Object.assign(new MemberRecord(entry), entry, changes);
    const place = this.#places.get(entry.name);
    this.#byName.set(entry.name, changed);
    this.#tally(entry, -1);
    this.#tally(changed, 1);
    if (place !== undefined) this.#listOf(entry.status)![place] = changed;
    return changed;
  }

  #tally({ status, isModern }: MemberRecord, change: 1 | -1): void {
    this.#counts[status]! += change;
    if (!isModern) this.#olderCounts[status]! += change;
  }

  #listOf(status: MemberStatus): MemberRecord[] | undefined {
    if (status === MemberStatus.failed) return this.#failed;
    return status === MemberStatus.left ? this.#left : undefined;
  }

  /** Removes an entry from its list in constant time: the last entry of the list takes its place. */
  #unlist(entry: MemberRecord): void {
    const list = this.#listOf(entry.status);
    if (list === undefined) return;
    const place = this.#places.get(entry.name)!;
    const last = list.pop()!;
    // Compare the names, because the record in the list can be an equal copy.
    if (last.name !== entry.name) {
      list[place] = last;
      this.#places.set(last.name, place);
    }
    this.#places.delete(entry.name);
  }
}
