/**
 * Keeps retained values in sync across members. Each ping reply carries a digest of the sender's retained values. If
 * that digest does not match the local digest, this member asks the sender for any missing values.
 */
import type { Clock, Random } from "../base/ports.ts";
import { FLAG, listOf, NUMBER, objectOf } from "../base/schema.ts";
import { Timer } from "../base/timer_heap.ts";
import { isAlone, peersOf, type Roster } from "../peers/roster.ts";
import type { Extension } from "../serf/extension.ts";
import { ENTRY, isValidEntry, type RetainedEntry } from "./entry.ts";
import { hashRevision } from "./revision.ts";
import { fitting, type PeerCalls } from "../peers/peer_calls.ts";
import type { RetainedTable } from "./retained_table.ts";

/**
 * The request lists the hashes of the revisions that the sender already has. In the reply, `isSettled` is false if the
 * responder has also just started.
 */
const PULL = {
  kind: "retained-pull",
  request: objectOf({ keys: listOf(NUMBER) }),
  reply: objectOf({ entries: listOf(ENTRY), isSettled: FLAG }),
};
const PUSH = { kind: "retained-push", request: objectOf({ entries: listOf(ENTRY) }), reply: objectOf({}) };

/** How long a member waits for a peer's table after startup. */
const SYNC_MS = 10_000;
/** While waiting, a member with a `retained` handler asks this many peers at a time, at this interval. */
const PULLS_MAX = 4;
const PULL_INTERVAL_MS = 200;
const REPLY_BYTES = 40_000;
/** How many members are sent a new entry immediately. Each round of probes then doubles the number that have it. */
const PUSHED_MAX = 16;

interface Peers {
  readonly roster: Roster;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly random: Random;
}

/** The owner of the table. */
export interface SyncListener {
  /** Merges entries that have already been validated, and returns how many were new. */
  merge(entries: readonly RetainedEntry[]): number;
  /** Called when `isSynced` becomes true, or when `isKnown` becomes true after a call to `requestSync`. */
  onKnown(): void;
}

export class RetainedSync {
  /**
   * True once this member has received the table of a settled member, or the tables of all live members. A member is
   * _settled_ once it has been running for {@linkcode SYNC_MS}, or has received a settled member's table.
   */
  isSynced = false;
  readonly #peers: Peers;
  readonly #table: RetainedTable;
  readonly #listener: SyncListener;
  readonly #timer = new Timer(() => this.#pullFromPeers());
  /** When this member becomes settled. Until then, peers must not assume that its table is complete. */
  #settledMs: number;
  /** The members with a pull in progress, and the members that answered before {@linkcode isSynced} became true. */
  readonly #pulling = new Set<string>();
  readonly #answered = new Set<string>();

  constructor(peers: Peers, extension: Extension, table: RetainedTable, listener: SyncListener) {
    const { calls, clock } = peers;
    this.#peers = peers;
    this.#table = table;
    this.#listener = listener;
    this.#settledMs = clock.nowMs() + SYNC_MS;
    extension.onDigest = (member, digest) => {
      const isEqual = digest === 0 || digest === table.digest;
      if (isEqual && this.#isSettled) this.#onSynced();
      if (!isEqual && this.#pulling.size === 0) void this.pull(member);
    };
    calls.serve(PULL, ({ keys }) => ({ entries: this.#missing(new Set(keys)), isSettled: this.#isSettled }));
    calls.serve(PUSH, ({ entries }) => {
      listener.merge(entries.filter(isValidEntry));
      return {};
    });
  }

  /** True if this member is synced, or has given up waiting. */
  get isKnown(): boolean {
    return this.isSynced || this.#isSettled;
  }

  /** Keeps pulling from peers until {@linkcode isKnown} is true. Idempotent. */
  requestSync(): void {
    if (!this.isKnown && !this.#timer.armed) this.#peers.clock.arm(this.#timer, PULL_INTERVAL_MS);
  }

  stop(): void {
    this.#peers.clock.disarm(this.#timer);
  }

  /** Resolves as soon as one peer has the entry. @returns false if there are peers, but none answered. */
  async push(entry: RetainedEntry): Promise<boolean> {
    const others = peersOf(this.#peers.roster);
    const pushes = this.#rotated(others).slice(0, PUSHED_MAX).map(async (name) => {
      return await this.#peers.calls.ask(name, PUSH, { entries: [entry] }) ??
        Promise.reject(new Error("no answer"));
    });
    return others.length === 0 || await Promise.any(pushes).then(() => true, () => false);
  }

  get #isSettled(): boolean {
    return this.#peers.clock.nowMs() >= this.#settledMs;
  }

  #pullFromPeers(): void {
    const { roster } = this.#peers;
    const open = peersOf(roster).filter((name) => !this.#answered.has(name));
    if (open.length === 0 && !isAlone(roster)) return this.#onSynced();
    if (this.isKnown) return this.#listener.onKnown();
    const next = this.#rotated(open.filter((name) => !this.#pulling.has(name)));
    for (const name of next.slice(0, PULLS_MAX - this.#pulling.size)) void this.pull(name);
    this.#peers.clock.arm(this.#timer, PULL_INTERVAL_MS);
  }

  /** Fetches missing entries from a peer, until a reply contains nothing new. */
  async pull(member: string): Promise<void> {
    const { calls } = this.#peers;
    const ask = () =>
      calls.ask(member, PULL, { keys: this.#table.entries.map(({ revision }) => hashRevision(revision)) });
    this.#pulling.add(member);
    let reply = await ask();
    while (reply !== undefined && this.#listener.merge(reply.entries.filter(isValidEntry)) > 0) {
      reply = await ask();
    }
    this.#pulling.delete(member);
    if (reply === undefined) return;
    if (reply.isSettled) this.#settledMs = -Infinity;
    if (this.#isSettled) this.#onSynced();
    else this.#answered.add(member);
  }

  #onSynced(): void {
    if (this.isSynced) return;
    this.isSynced = true;
    this.#answered.clear();
    // Defer the callback, because the engine may be handling an ack, and must not be modified while it does.
    queueMicrotask(() => this.#listener.onKnown());
  }

  /**
   * Returns as many of the requester's missing entries as fit in a reply. The requester rejects an entry if it has a
   * newer one, so the entry still looks missing in the next request. Starting at a random position keeps such entries
   * from filling every reply.
   */
  #missing(keys: ReadonlySet<number>): RetainedEntry[] {
    return fitting(
      this.#rotated(this.#table.entries.filter(({ revision }) => !keys.has(hashRevision(revision)))),
      REPLY_BYTES,
    );
  }

  #rotated<T>(items: readonly T[]): T[] {
    const first = items.length === 0 ? 0 : this.#peers.random.below(items.length);
    return [...items.slice(first), ...items.slice(0, first)];
  }
}
