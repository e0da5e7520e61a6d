/** Brings the tables of all members to the same state. An ack with another digest leads to a request for what is missing. */
import type { Clock, Random } from "../../base/ports.ts";
import { FLAG, listOf, NUMBER, objectOf } from "../../base/schema.ts";
import { hasExtension } from "../../serf/extension.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";
import type { PeerCalls } from "../peer_calls.ts";
import { ENTRY, type Entry, isValidEntry, keyOf } from "./entry.ts";
import type { RetainedTable } from "./retained_table.ts";

/** The request has the keys of the entries that its sender has. `isSettled` is false if the other member is new too. */
const PULL = {
  kind: "retained-pull",
  request: objectOf({ keys: listOf(NUMBER) }),
  reply: objectOf({ entries: listOf(ENTRY), isSettled: FLAG }),
};
const PUSH = { kind: "retained-push", request: objectOf({ entries: listOf(ENTRY) }), reply: objectOf({}) };

/** After its start, a member waits at most this long for the table of another one. */
export const SYNC_MS = 10_000;
/** A reply ends after this size. With one more entry, it still fits into a message. */
const REPLY_BYTES = 40_000;
/** So many members get a new entry at once. Each further round of probes doubles their number. */
const PUSHED_MAX = 16;

export class RetainedSync {
  /** Until then, this member may lack what the cluster has. */
  #settledMs: number;
  #onSynced: (() => void) | undefined = undefined;
  readonly #clock: Clock;
  #isPulling = false;
  readonly #serf: Serf;
  readonly #calls: PeerCalls;
  readonly #random: Random;
  readonly #table: RetainedTable;
  readonly #merge: (entries: readonly Entry[]) => number;

  /** @param merge takes valid entries, and returns how many were new. */
  constructor(
    serf: Serf,
    calls: PeerCalls,
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    table: RetainedTable,
    merge: (entries: readonly Entry[]) => number,
  ) {
    this.#serf = serf;
    this.#calls = calls;
    this.#random = random;
    this.#table = table;
    this.#merge = merge;
    this.#clock = clock;
    this.#settledMs = clock.nowMs() + SYNC_MS;
    serf.extension.onDigest = (member, digest) => {
      const isWaiting = this.#onSynced !== undefined && !this.#isSettled;
      if (isWaiting || digest !== 0 && digest !== table.digest) void this.#pull(member);
    };
    calls.serve(PULL, ({ keys }) => ({ entries: this.#missing(new Set(keys)), isSettled: this.#isSettled }));
    calls.serve(PUSH, ({ entries }) => {
      merge(entries.filter(isValidEntry));
      return {};
    });
  }

  /** Resolves when this member has had all entries of one that is not new itself. That may never happen. Call it once. */
  synced(): Promise<void> {
    return new Promise((resolve) => this.#onSynced = resolve);
  }

  get #isSettled(): boolean {
    return this.#clock.nowMs() >= this.#settledMs;
  }

  /** Resolves when one other member has the entry. @returns false if there are others, and none has answered. */
  async push(entry: Entry): Promise<boolean> {
    const self = this.#serf.localMember().name;
    const others = this.#serf.members()
      .filter((member) =>
        member.status === MemberStatus.alive && member.name !== self && hasExtension(member)
      );
    const pushes = this.#rotated(others).slice(0, PUSHED_MAX).map(async ({ name }) => {
      return await this.#calls.ask(name, PUSH, { entries: [entry] }) ??
        Promise.reject(new Error("no answer"));
    });
    return others.length === 0 || await Promise.any(pushes).then(() => true, () => false);
  }

  async #pull(member: string): Promise<void> {
    if (this.#isPulling) return;
    this.#isPulling = true;
    let reply;
    do reply = await this.#calls.ask(member, PULL, {
      keys: this.#table.entries.map(({ place }) => keyOf(place)),
    }); while (reply !== undefined && this.#merge(reply.entries.filter(isValidEntry)) > 0);
    this.#isPulling = false;
    if (!reply?.isSettled) return;
    this.#settledMs = -Infinity;
    this.#onSynced?.();
  }

  /** The other member can have newer entries for these names. A random start keeps those from filling each reply. */
  #missing(keys: ReadonlySet<number>): Entry[] {
    const entries: Entry[] = [];
    let bytes = 0;
    for (const entry of this.#rotated(this.#table.entries.filter(({ place }) => !keys.has(keyOf(place))))) {
      if (bytes > REPLY_BYTES) break;
      entries.push(entry);
      bytes += new TextEncoder().encode(JSON.stringify(entry)).length;
    }
    return entries;
  }

  #rotated<T>(items: readonly T[]): T[] {
    const first = items.length === 0 ? 0 : this.#random.below(items.length);
    return [...items.slice(first), ...items.slice(0, first)];
  }
}
