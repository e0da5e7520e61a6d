/**
 * The groups through which events are relayed, and the limits on what they carry. See protocol.md D.14.
 *
 * A hash of its name puts each member in one of about sqrt(n) groups. Each relay serves its group from its own member
 * list, so the sender and the relays need to agree only on the number of groups, which is in the datagram.
 */
import { isTextWithin } from "../../base/byte_text.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { hashText } from "../../base/seeded_random.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import { encodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { ExtensionLevel, extensionLevelOf } from "../members/tags.ts";
import {
  type BatchedEvent,
  EVENT_FRAME_BYTES,
  FORWARDED,
  HEADER_BYTES,
  RELAY_BYTES,
} from "./log_messages.ts";

/**
 * The rate limit for relayed datagrams from all senders together. Above it, members fetch events in batches, which is
 * cheaper. Long datagrams cost several tokens, so that a burst fits in a receiver's socket buffer.
 */
export const DATAGRAMS_PER_SECOND = 600;
export const DATAGRAMS_BURST = 100;
const BYTES_PER_TOKEN = 400;
/** How long to use other routes after the rate limit is exceeded. */
const BUSY_MS = 2_000;
/** The news of a join reaches every member within this many probe intervals. */
const NEWCOMER_INTERVALS = 2;
const NEWCOMERS_MAX = 16;

type Events = readonly Pick<BatchedEvent, "message">[];

/** What is derived from one revision of the member table. */
interface Roster {
  readonly revision: number;
  /** The live members that have an event log, except for this node. */
  readonly peers: readonly { readonly member: MemberRecord; readonly hash: number }[];
  readonly isSupported: boolean;
  readonly nameBytesMax: number;
}

export class RelayGroups {
  readonly #engine: SerfEngine;
  readonly #rate: TokenBucket;
  /** When the latest members joined. At most NEWCOMERS_MAX entries. */
  readonly #joinedMs = new Map<string, number>();
  #busyUntilMs = -Infinity;
  #cached: Roster | undefined = undefined;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#rate = new TokenBucket(DATAGRAMS_BURST, DATAGRAMS_PER_SECOND, engine.clock.nowMs());
  }

  /** True if every live member supports relays. */
  get isSupported(): boolean {
    return this.#engine.table.isAllExtended && this.#roster.isSupported;
  }

  /** True if the cluster recently exceeded the rate limit. */
  get isBusy(): boolean {
    return this.#engine.clock.nowMs() < this.#busyUntilMs;
  }

  /** The number of groups for this node's member list. */
  get count(): number {
    return Math.max(FORWARDED + 1, Math.ceil(Math.sqrt(this.#engine.memberlist.aliveCount)));
  }

  /** The names of the members that have only just joined. */
  get newcomers(): string[] {
    const { clock, options } = this.#engine;
    const sinceMs = clock.nowMs() - NEWCOMER_INTERVALS * options.memberlist.probeIntervalMs;
    for (const [name, atMs] of this.#joinedMs) if (atMs < sinceMs) this.#joinedMs.delete(name);
    return [...this.#joinedMs.keys()];
  }

  onJoin(name: string): void {
    setNewest(this.#joinedMs, name, this.#engine.clock.nowMs(), NEWCOMERS_MAX);
  }

  /** Splits the other members into `count` groups, some of which may be empty. */
  split(count: number): MemberRecord[][] {
    const groups = Array.from({ length: count }, (): MemberRecord[] => []);
    for (const { member, hash } of this.#roster.peers) groups[hash % count]!.push(member);
    return groups;
  }

  /** The other members of this node's group, if there are `count` groups. */
  own(count: number): MemberRecord[] {
    return this.split(count)[hashText(this.#engine.localName) % count]!;
  }

  /** True if the events fit in one packet between any two members. */
  fits(events: Events): boolean {
    const headerBytes = HEADER_BYTES + RELAY_BYTES + 2 * this.#roster.nameBytesMax;
    return !this.#engine.broadcasts.isLong(headerBytes + bytesOf(events));
  }

  /** Counts a relayed datagram toward the rate limit. Every member sees each one, so all senders back off together. */
  onDatagram(events: Events): void {
    const nowMs = this.#engine.clock.nowMs();
    if (this.#rate.has(nowMs)) this.#rate.take(Math.max(1, bytesOf(events) / BYTES_PER_TOKEN));
    else this.#busyUntilMs = nowMs + BUSY_MS;
  }

  get #roster(): Roster {
    const { table, localName } = this.#engine;
    if (this.#cached?.revision === table.revision) return this.#cached;
    const alive = table.all.filter(({ status }) =>
      status === MemberStatus.alive || status === MemberStatus.leaving
    );
    return this.#cached = {
      revision: table.revision,
      peers: alive.filter(({ isExtended, name }) => isExtended && name !== localName)
        .map((member) => ({ member, hash: hashText(member.name) })),
      isSupported: alive.every(({ meta }) => extensionLevelOf(meta) >= ExtensionLevel.relays),
      nameBytesMax: alive.reduce(
        (max, { name }) => isTextWithin(name, max) ? max : encodeText(name).length,
        0,
      ),
    };
  }
}

function bytesOf(events: Events): number {
  return events.reduce((sum, { message }) => sum + EVENT_FRAME_BYTES + message.length, 0);
}
