/**
 * The transmit-limited queue: each broadcast is sent a limited number of times and then removed. Broadcasts with the
 * fewest transmissions go first. See SWIM section 4.1 and protocol.md C.12.
 */
import type { Address } from "../../base/address.ts";
import { Slab } from "../../base/slab.ts";
import { transmitLimit } from "../formulas.ts";

/** A packet to which messages can still be added. */
export interface BroadcastSink {
  /** Reserves space for one message. @returns false when the message does not fit. */
  reserve(messageBytes: number): boolean;
  /** Copies a message into the packet. Call {@linkcode reserve} first. @param message begins with its type byte. */
  add(message: Uint8Array): void;
}

/**
 * How soon a message is first gossiped (see gossiper.ts). `own`: this member created it. `relayed`: it came from another
 * member. `routine`: it came from another member, and only announces a join.
 */
export type Urgency = "own" | "relayed" | "routine";

export interface BroadcastQueueOptions {
  /** The factor of the transmit limit, see {@linkcode transmitLimit}. A message is sent at least once. */
  readonly retransmitMult: number;
  /** @returns the current number of nodes, for {@linkcode transmitLimit}. */
  readonly nodeCount: () => number;
  /** Called after a message was queued. */
  readonly onQueued: (urgency: Urgency) => void;
  /**
   * The order of broadcasts that were sent equally often. With "oldest", the broadcast that was queued or sent longest
   * ago goes first. With "newest", the order is reversed, so that a refutation need not wait for thousands of messages.
   */
  readonly first: "oldest" | "newest";
}

/**
 * Memory for queued messages. All queues of the process share it, because most queues are empty most of the time. Each
 * buffer has 4096 bytes, which is enough for about 50 messages.
 */
const slab = new Slab(4096);

/** After this number of messages that do not fit, a packet counts as full. This limits the search in a long queue. */
const MISSES_MAX = 32;

class Entry {
  transmits = 0;
  /** See {@linkcode BroadcastQueue.withhold}. */
  withheldFrom: Address | undefined = undefined;
  /** The previous and the next entry in the same {@linkcode Tier}. */
  before: Entry | undefined = undefined;
  after: Entry | undefined = undefined;
  constructor(
    readonly message: Uint8Array,
    readonly key: string | undefined,
    readonly onFinished: (() => void) | undefined,
    /** Messages that were queued later have a higher number. */
    readonly id: number,
  ) {}
}

/**
 * A doubly linked list of the entries with the same number of transmissions. The entry that was queued or sent longest
 * ago comes first.
 */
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
 * The queue has one {@linkcode Tier} for each number of transmissions. Within a tier,
 * {@linkcode BroadcastQueueOptions.first} sets the order. HashiCorp's agents send the longest message of a tier first,
 * and the newest of equally long messages.
 *
 * The queue has at most one entry for each key, such as the name of a node. The number of entries without a key is not
 * limited, so their owner must call {@linkcode prune}.
 */
export class BroadcastQueue {
  /** While this returns false, messages of other members are not queued, because they may be old. */
  isRelaying = (): boolean => true;
  readonly #options: BroadcastQueueOptions;
  /** Element n has the messages that were sent n times. At most one element for each n below the transmit limit. */
  readonly #tiers: Tier[] = [];
  readonly #byKey = new Map<string, Entry>();
  #size = 0;
  #nextId = 0;

  constructor(options: BroadcastQueueOptions) {
    this.#options = options;
  }

  /** The number of queued messages. */
  get size(): number {
    return this.#size;
  }

  /**
   * Queues a message. If a message with the same key is queued, the new message replaces it.
   *
   * @param message copied. Must fit into an empty packet. Messages that never fit would stay in the queue, and
   *   {@linkcode MISSES_MAX} of them would block all others.
   * @param key the subject of the message, for example the name of a node.
   * @param onFinished called once: when the transmit limit is reached, or the message was replaced or pruned.
   * @param head a byte that is put before the message.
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
    this.#options.onQueued(urgency);
  }

  /**
   * Leaves the queued message with this key out of packets to `address`. These packets count as transmissions, so the
   * message leaves the queue even if no other member is known.
   */
  withhold(key: string, address: Address): void {
    const entry = this.#byKey.get(key);
    if (entry !== undefined) entry.withheldFrom = address;
  }

  /**
   * Fills a packet with messages. Messages that were sent least often are chosen first. In the packet, the newest
   * message comes first. HashiCorp's agents handle the messages of a packet in reverse order, so they handle the newest
   * message last.
   * @param isCounted true if the packet counts towards the transmit limit.
   * @param to the receiver of the packet, for {@linkcode withhold}.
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
   * Removes entries until at most `entriesMax` are left. The entries with the most transmissions are removed first, and
   * among these the ones that were queued or sent longest ago.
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

  /** Moves the sent entries to the next tier. Entries that have reached the transmit limit are removed. */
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
