/** Brings the tables of all members to the same state. An ack with another digest leads to a request for what is missing. */
import type { Clock, Random } from "../../base/ports.ts";
import { FLAG, listOf, NUMBER, objectOf } from "../../base/schema.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Extension } from "../../serf/extension.ts";
import { isAlone, peersOf, type Roster } from "../peers/cluster.ts";
import { fitting, type PeerCalls } from "../peers/peer_calls.ts";
import { ENTRY, type Entry, isValidEntry, keyOf } from "../model/entry.ts";
import type { RetainedTable } from "./retained_table.ts";

/** The request has the keys of the entries that its sender has. `isSettled` is false if the other member is new too. */
const PULL = {
  kind: "retained-pull",
  request: objectOf({ keys: listOf(NUMBER) }),
  reply: objectOf({ entries: listOf(ENTRY), isSettled: FLAG }),
};
const PUSH = { kind: "retained-push", request: objectOf({ entries: listOf(ENTRY) }), reply: objectOf({}) };

/** After its start, a member waits at most this long for the table of another one. */
const SYNC_MS = 10_000;
/** Until then, a member with a handler that catches up asks so many members, this often. */
const HURRIED_MAX = 4;
const HURRY_MS = 200;
const REPLY_BYTES = 40_000;
/** So many members get a new entry at once. Each further round of probes doubles their number. */
const PUSHED_MAX = 16;

export interface SyncParts {
  readonly roster: Roster;
  readonly extension: Pick<Extension, "onDigest">;
  readonly calls: Pick<PeerCalls, "ask" | "serve">;
  readonly clock: Clock;
  readonly random: Random;
  readonly table: RetainedTable;
  /** Takes valid entries, and returns how many were new. */
  merge(entries: readonly Entry[]): number;
  /** Called when `isSynced` has become true, or `isKnown` after a call of `hurry`. */
  onKnown(): void;
}

export class RetainedSync {
  /**
   * True once this member has had the table of a settled member, or those of all live ones. A member is _settled_ once
   * it has run for {@linkcode SYNC_MS}, or has had the table of a settled one.
   */
  isSynced = false;
  readonly #parts: SyncParts;
  readonly #timer = new Timer(() => this.#askAround());
  /** When this member becomes settled. Until then, others must not take its table for that of the cluster. */
  #settledMs: number;
  /** The members that are being asked, and those that have answered before {@linkcode isSynced}. */
  readonly #pulling = new Set<string>();
  readonly #answered = new Set<string>();

  constructor(parts: SyncParts) {
    const { extension, calls, clock, table, merge } = parts;
    this.#parts = parts;
    this.#settledMs = clock.nowMs() + SYNC_MS;
    extension.onDigest = (member, digest) => {
      const isLevel = digest === 0 || digest === table.digest;
      if (isLevel && this.#isSettled) this.#onSynced();
      if (!isLevel && this.#pulling.size === 0) void this.#pull(member);
    };
    calls.serve(PULL, ({ keys }) => ({ entries: this.#missing(new Set(keys)), isSettled: this.#isSettled }));
    calls.serve(PUSH, ({ entries }) => {
      merge(entries.filter(isValidEntry));
      return {};
    });
  }

  /** True if it is synced, or has waited for that in vain. */
  get isKnown(): boolean {
    return this.isSynced || this.#isSettled;
  }

  /** Asks other members until {@linkcode isKnown}. Idempotent. */
  hurry(): void {
    if (!this.isKnown && !this.#timer.armed) this.#parts.clock.arm(this.#timer, HURRY_MS);
  }

  stop(): void {
    this.#parts.clock.disarm(this.#timer);
  }

  /** Resolves when one other member has the entry. @returns false if there are others, and none has answered. */
  async push(entry: Entry): Promise<boolean> {
    const others = peersOf(this.#parts.roster);
    const pushes = this.#rotated(others).slice(0, PUSHED_MAX).map(async (name) => {
      return await this.#parts.calls.ask(name, PUSH, { entries: [entry] }) ??
        Promise.reject(new Error("no answer"));
    });
    return others.length === 0 || await Promise.any(pushes).then(() => true, () => false);
  }

  get #isSettled(): boolean {
    return this.#parts.clock.nowMs() >= this.#settledMs;
  }

  #askAround(): void {
    const { roster, onKnown } = this.#parts;
    const open = peersOf(roster).filter((name) => !this.#answered.has(name));
    if (open.length === 0 && !isAlone(roster)) return this.#onSynced();
    if (this.isKnown) return onKnown();
    const next = this.#rotated(open.filter((name) => !this.#pulling.has(name)));
    for (const name of next.slice(0, HURRIED_MAX - this.#pulling.size)) void this.#pull(name);
    this.#parts.clock.arm(this.#timer, HURRY_MS);
  }

  /** Asks a member for the entries that this one lacks, until a reply has nothing new. */
  async #pull(member: string): Promise<void> {
    const { calls, table, merge } = this.#parts;
    const ask = () => calls.ask(member, PULL, { keys: table.entries.map(({ place }) => keyOf(place)) });
    this.#pulling.add(member);
    let reply = await ask();
    while (reply !== undefined && merge(reply.entries.filter(isValidEntry)) > 0) reply = await ask();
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
    // An ack can be the cause, and the engine must not be changed while it handles one.
    queueMicrotask(this.#parts.onKnown);
  }

  /**
   * The entries that the asking member lacks, as far as they fit into a reply. It rejects those for which it has newer
   * ones, so it lacks them again in its next request. A random start keeps these from filling every reply.
   */
  #missing(keys: ReadonlySet<number>): Entry[] {
    return fitting(
      this.#rotated(this.#parts.table.entries.filter(({ place }) => !keys.has(keyOf(place)))),
      REPLY_BYTES,
    );
  }

  #rotated<T>(items: readonly T[]): T[] {
    const first = items.length === 0 ? 0 : this.#parts.random.below(items.length);
    return [...items.slice(first), ...items.slice(0, first)];
  }
}
