/** The member table: this node's view of every member of the cluster. See protocol.md D.2. */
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

/** The two kinds of membership announcement. */
export type Intent = "join" | "leave";

/**
 * A member plus its internal bookkeeping fields. Records are immutable: the member table replaces a record on every
 * change, so look the member up again after changing it.
 */
export class MemberRecord implements ListedMember {
  readonly name: string;
  readonly address: Address;
  readonly versions: Readonly<NodeVersions>;
  /** The encoded tags. */
  readonly meta: Uint8Array;
  /**
   * True if the member supports the protocol extensions, such as direct queries. Otherwise, it is a _standard
   * member_: a HashiCorp agent, or one that uses Serf protocol 2. HashiCorp's agents log an error for every
   * extension message. After a member restarts, this flag may be stale until the member's `alive` message arrives.
   */
  readonly isExtended: boolean = false;
  readonly status: MemberStatus = MemberStatus.alive;
  readonly reason: StatusReason = ANNOUNCED;
  /** The Lamport time of the newest join or leave message about the member; 0 for none. */
  readonly statusTime: LamportTime = 0n;
  /**
   * The type of the member's most recent announcement: "join" or "leave". Resets to "join" as soon as the member is
   * alive again, even if its join message has not arrived yet.
   */
  readonly lastIntent: Intent = "join";
  /** The member's incarnation number when it rejoined after leaving, or 0 if it has not rejoined. */
  readonly returnIncarnation: number = 0;
  /** When the member last left or failed, in monotonic milliseconds, or 0 if it never did. Not reset by a rejoin. */
  readonly goneMs: number = 0;
  readonly revision: number = 0;

  /** The address, versions and metadata are shared with the memberlist node, not copied. */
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

  /** The member's tags, decoded on every access. They are rarely read, and a cache would double the record's size. */
  get tags(): ReadonlyMap<string, string> {
    return decodeTags(this.meta);
  }

  /** The member's service instances, or undefined if it cannot report them. Decoded on every access. */
  get copies(): readonly ServiceCopy[] | undefined {
    return readCopies(this.meta);
  }

  /**
   * The member's service instances, and the deployments whose last run failed on the member. A deployment is listed
   * only if the cluster retains it so that offline hosts can catch up. The value is decoded on every access.
   */
  get news(): ServiceNews | undefined {
    return readNews(this.meta);
  }
}

/** Record fields that are not exposed to RPC clients. */
type Notes = Partial<Pick<MemberRecord, "statusTime" | "lastIntent" | "returnIncarnation">>;

/** Stores members in the order they were discovered. Their status is determined by transitions.ts. */
export class MemberTable {
  // At most MEMBERS_MAX entries (node_events.ts).
  readonly #byName: RecordMap<MemberRecord>;
  // Both lists are unordered. A member appears in at most one of them.
  readonly #failed: MemberRecord[] = [];
  readonly #left: MemberRecord[] = [];
  /** Maps a member's name to its index in `#failed` or `#left`. */
  readonly #places = new Map<string, number>();
  /** Number of members, by status. */
  readonly #counts: number[] = [0, 0, 0, 0, 0];
  /** Number of members that do not support the protocol extensions, by status. */
  readonly #standardCounts: number[] = [0, 0, 0, 0, 0];
  readonly #clock: Clock;
  readonly #observer: MemberObserver | undefined;
  readonly #onGone: (member: MemberRecord) => void;
  #revision = 0;

  /** @param onGone called after a member has failed or left. */
  constructor(
    clock: Clock,
    onGone: (member: MemberRecord) => void,
    observer?: MemberObserver,
    createRecords?: CorePorts["createRecords"],
  ) {
    this.#byName = createRecords?.("members") ?? new Map();
    this.#clock = clock;
    this.#onGone = onGone;
    this.#observer = observer;
  }

  /** A counter that increases when a member is added, changed or erased. {@linkcode note} does not affect it. */
  get revision(): number {
    return this.#revision;
  }

  /** Total number of members, regardless of status. */
  get size(): number {
    return this.#byName.size;
  }

  /** A new array of all members, in the order they were discovered. */
  get all(): readonly MemberRecord[] {
    return [...this.#byName.values()];
  }

  /** The failed members. Erasing a member moves the last entry into its position, so iterate backwards when erasing. */
  get failed(): readonly MemberRecord[] {
    return this.#failed;
  }

  /** The members that left. As with {@linkcode failed}, iterate backwards when erasing. */
  get left(): readonly MemberRecord[] {
    return this.#left;
  }

  count(status: MemberStatus): number {
    return this.#counts[status]!;
  }

  /** Number of members with this status that lack the protocol extensions ({@linkcode MemberRecord.isExtended}). */
  countStandard(status: MemberStatus): number {
    return this.#standardCounts[status]!;
  }

  /** True if every alive or leaving member, including the local node, supports the protocol extensions. */
  get isAllExtended(): boolean {
    return this.countStandard(MemberStatus.alive) + this.countStandard(MemberStatus.leaving) === 0;
  }

  get(name: string): MemberRecord | undefined {
    return this.#byName.get(name);
  }

  /**
   * Adds a new member.
   * @param node the source of the address, versions and metadata.
   * @param statusTime Lamport time of the newest join or leave message about the member; 0 for none.
   * @throws {AssertionError} if the table already contains a member with this name.
   */
  add(node: NodeState, status: MemberStatus, statusTime: LamportTime): MemberRecord {
    assert(this.#byName.get(node.name) === undefined, "a member is added once");
    const fields = { isExtended: announcesExtensions(node), status, statusTime, revision: ++this.#revision };
    const entry = Object.assign(new MemberRecord(node), fields);
    this.#byName.set(entry.name, entry);
    this.#tally(entry, 1);
    this.#observer?.onStatus(entry.name, MEMBER_STATUS_NAMES[status]);
    return entry;
  }

  /** Updates a member's address, versions and metadata from its memberlist node. @returns the new record. */
  refresh(member: MemberRecord, node: NodeState): MemberRecord {
    const { address, versions, meta } = node;
    const changes = {
      address,
      versions,
      meta,
      isExtended: announcesExtensions(node),
      revision: ++this.#revision,
    };
    return this.#change(this.#entryOf(member), changes);
  }

  /**
   * Changes a member's status. If a live member leaves or fails, also records the time in `goneMs`.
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
    this.#onGone(changed);
    return changed;
  }

  /** Updates internal fields. RPC clients cannot see them, so the member's `revision` does not change. */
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

  /** Returns a member's current record, given a record that may be stale. */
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

  #tally({ status, isExtended }: MemberRecord, change: 1 | -1): void {
    this.#counts[status]! += change;
    if (!isExtended) this.#standardCounts[status]! += change;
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
    // Compare by name, because the list may hold a different object for the same member.
    if (last.name !== entry.name) {
      list[place] = last;
      this.#places.set(last.name, place);
    }
    this.#places.delete(entry.name);
  }
}
