/**
 * The queue of messages waiting to be gossiped. Each broadcast is sent a limited number of times and then removed.
 * Broadcasts with the fewest transmissions go first. See SWIM section 4.1 and protocol.md C.12.
 */
import type { Address } from "../../base/address.ts";
import { Slab } from "../../base/slab.ts";
import { transmitLimit } from "../formulas.ts";

/** A packet that is being filled with messages. */
export interface BroadcastSink {
  /** Reserves space for one message. @returns false when the message does not fit. */
  reserve(messageBytes: number): boolean;
  /** Copies a message into the packet. Call {@linkcode reserve} first. @param message begins with its type byte. */
  add(message: Uint8Array): void;
}

/**
 * Determines how soon a message is first gossiped (see gossiper.ts). From most to least urgent:
 * - `own`: a message created by this member. It is normally sent immediately.
 * - `relayed`: another member's message, other than a join announcement. It is normally sent immediately too, but waits
 *   for the next regular gossip round if this process is overloaded.
 * - `routine`: another member's join announcement. It waits for the next regular gossip round if one is scheduled.
 */
export type Urgency = "own" | "relayed" | "routine";

export interface BroadcastQueueOptions {
  /** The multiplier for {@linkcode transmitLimit}. Every message is sent at least once. */
  readonly retransmitMult: number;
  /** @returns the current number of nodes, for {@linkcode transmitLimit}. */
  readonly nodeCount: () => number;
  /** Called whenever a message is queued. */
  readonly onBroadcastQueued: (urgency: Urgency) => void;
  /** Returns false to stop relaying messages from other members, because they may be stale. */
  readonly isRelaying?: () => boolean;
  /**
   * Which broadcast goes first when several have the same transmit count. Use "newest" to keep an urgent update from
   * getting stuck behind thousands of older messages.
   */
  readonly first: "oldest" | "newest";
}

/**
 * The allocator for queued messages. It is shared across the process, because most queues are usually empty. Each
 * 4096-byte buffer holds about 50 messages.
 */
const slab = new Slab(4096);

/** A packet is considered full once this many messages have failed to fit. This avoids scanning the entire queue. */
const MISSES_MAX = 32;

class Entry {
  transmits = 0;
  /** An address that this message must not be sent to. See {@linkcode BroadcastQueue.withhold}. */
  withheldFrom: Address | undefined = undefined;
  /** The previous and next entries in the same {@linkcode Tier}. */
  before: Entry | undefined = undefined;
  after: Entry | undefined = undefined;
  constructor(
    readonly message: Uint8Array,
    readonly key: string | undefined,
    readonly onFinished: (() => void) | undefined,
    /** A sequence number that records the order in which messages were queued. */
    readonly id: number,
  ) {}
}

/** A doubly linked list of entries with the same transmit count. The entry that has waited longest is first. */
class Tier {
  first: Entry | undefined = undefined;
  last: Entry | undefined = undefined;

  add(entry: Entry): void {
    entry.before = this.last;
    if (this.last === undefined) this.first = entry;
    else this.last.after = entry;
    this.last = entry;
  }

  remove(entry: Entry): void {
    const { before, after } = entry;
    if (before === undefined) this.first = after;
    else before.after = after;
    if (after === undefined) this.last = before;
    else after.before = before;
    entry.before = undefined;
    entry.after = undefined;
  }
}

/**
 * A queue that groups messages into tiers by transmit count. The order within a tier is set by
 * {@linkcode BroadcastQueueOptions.first}. This differs from HashiCorp's agents, which prefer longer messages and then
 * newer ones.
 *
 * A message can have a key, such as a node name, and the queue holds at most one message per key. Messages without a
 * key can pile up, so the queue's owner must call {@linkcode prune}.
 */
export class BroadcastQueue {
  readonly #options: BroadcastQueueOptions;
  /** Tier n holds the messages that have been sent n times. The transmit limit bounds the number of tiers. */
  readonly #tiers: Tier[] = [];
  readonly #byKey = new Map<string, Entry>();
  #size = 0;
  #nextId = 0;

  constructor(options: BroadcastQueueOptions) {
    this.#options = options;
  }

  isRelaying(): boolean {
    return this.#options.isRelaying?.() ?? true;
  }

  /** The number of queued messages. */
  get size(): number {
    return this.#size;
  }

  /**
   * Queues a copy of a message, replacing any queued message with the same key.
   *
   * @param message must fit in an empty packet, or it will stay queued forever. The whole queue stalls if the number of
   *   oversized messages reaches {@linkcode MISSES_MAX}.
   * @param key the subject of the message, for example the name of a node.
   * @param onFinished called once, when the message reaches the transmit limit or is replaced or pruned.
   * @param head a byte to prepend to the message.
   */
  queue(
    message: Uint8Array,
    key?: string,
    onFinished?: () => void,
    urgency: Urgency = "relayed",
    head?: number,
  ): void {
    if (urgency !== "own" && !this.isRelaying()) return;
    const replaced = key === undefined ? undefined : this.#byKey.get(key);
    if (replaced !== undefined) this.#remove(replaced);
    const entry = new Entry(slab.copy(message, head), key, onFinished, this.#nextId++);
    this.#insert(entry);
    replaced?.onFinished?.();
    this.#options.onBroadcastQueued(urgency);
  }

  /**
   * Prevents the message with this key from being sent to `address`. Each skipped send still counts towards the
   * transmit limit. Otherwise, the message would stay queued forever if there were no other recipient.
   */
  withhold(key: string, address: Address): void {
    const entry = this.#byKey.get(key);
    if (entry !== undefined) entry.withheldFrom = address;
  }

  /**
   * Fills a packet, preferring the messages with the lowest transmit count.
   *
   * The selected messages are then written from newest to oldest. HashiCorp's agents read packets from back to front,
   * so they see the oldest message first.
   * @param isCounted true if the packet counts towards the transmit limit.
   * @param to the recipient. See {@linkcode withhold}.
   */
  fill(sink: BroadcastSink, isCounted = true, to?: Address): void {
    if (this.#size === 0) return;
    const sent = this.#choose(sink).sort((a, b) => a.id - b.id);
    for (let i = sent.length - 1; i >= 0; i--) {
      const { message, withheldFrom } = sent[i]!;
      if (withheldFrom === undefined || !to?.equals(withheldFrom)) sink.add(message);
    }
    if (isCounted) this.#countTransmits(sent);
  }

  /**
   * Shrinks the queue to at most `entriesMax` entries. The entries that have been sent most often are removed first. In
   * a tie, the one that has waited longest is removed.
   */
  prune(entriesMax: number): void {
    const dropped: Entry[] = [];
    for (let i = this.#tiers.length - 1; i >= 0 && this.#size > entriesMax; i--) {
      const tier = this.#tiers[i]!;
      for (let entry = tier.first; entry !== undefined && this.#size > entriesMax; entry = tier.first) {
        this.#remove(entry);
        dropped.push(entry);
      }
    }
    for (const entry of dropped) entry.onFinished?.();
  }

  /** Chooses the entries that fit into the packet, and reserves space for them. */
  #choose(sink: BroadcastSink): Entry[] {
    const isNewestFirst = this.#options.first === "newest";
    const chosen: Entry[] = [];
    let misses = 0;
    for (const tier of this.#tiers) {
      let entry = isNewestFirst ? tier.last : tier.first;
      while (entry !== undefined) {
        if (sink.reserve(entry.message.length)) chosen.push(entry);
        else if (++misses === MISSES_MAX) return chosen;
        entry = isNewestFirst ? entry.before : entry.after;
      }
    }
    return chosen;
  }

  /** Increments each entry's transmit count, and removes the entries that have reached the limit. */
  #countTransmits(sent: readonly Entry[]): void {
    const limit = transmitLimit(this.#options.retransmitMult, this.#options.nodeCount());
    for (const entry of sent) {
      this.#remove(entry);
      if (++entry.transmits < limit) this.#insert(entry);
    }
    // Callbacks run last, because they may use the queue.
    const finished = sent.filter((entry) => entry.transmits >= limit);
    for (const entry of finished) entry.onFinished?.();
  }

  #insert(entry: Entry): void {
    while (this.#tiers.length <= entry.transmits) this.#tiers.push(new Tier());
    this.#tiers[entry.transmits]!.add(entry);
    if (entry.key !== undefined) this.#byKey.set(entry.key, entry);
    this.#size++;
  }

  #remove(entry: Entry): void {
    this.#tiers[entry.transmits]!.remove(entry);
    if (entry.key !== undefined) this.#byKey.delete(entry.key);
    this.#size--;
  }
}
