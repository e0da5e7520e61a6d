/** Queues queries and responses that are too large for UDP, and sends them over TCP. See protocol.md D.5. */
import type { Address } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { SerfEngine } from "../engine.ts";

/**
 * Maximum number of open connections, in total and per member. The receiver may be an application that uses Serf as a
 * library. Such applications accept only about 100 concurrent connections, so both limits stay well below that number.
 */
const OPEN_MAX = 24;
const OPEN_PER_MEMBER_MAX = 4;
/**
 * Maximum total size of queued and in-flight messages. To keep one destination from filling the queue, each is limited
 * to half of the space that the others leave free. For example, if the others use 12 of the 32 MiB, the limit is 10
 * MiB.
 */
const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** Every message counts as at least this many bytes, so that the queue cannot hold too many tiny messages. */
const MESSAGE_BYTES_MIN = 1024;
/**
 * Rate limit for outgoing bytes. Without it, a member could send small queries to trigger a flood of large responses.
 */
const BYTES_BURST = 16 * 1024 * 1024;
const BYTES_PER_SECOND = 4 * 1024 * 1024;
/** Retry delay when the rate limit is exceeded or this host cannot open another connection. */
const PAUSE_MS = 20;
/** A message is dropped after this many connection failures caused by the peer or the network. */
const FAILURES_MAX = 3;

/** A message for one member. */
export interface Parcel {
  readonly to: Address;
  readonly bytes: number;
  /**
   * Supplies the message to send. Called before each attempt.
   * @returns the message, starting with memberlist's type byte. Return undefined to cancel sending.
   */
  take(): Uint8Array | undefined;
  /**
   * Called once the member has read the message, or when sending fails for good. Not called if `take` returned
   * undefined.
   */
  onEnd(error?: Error): void;
}

interface Entry {
  readonly parcel: Parcel;
  readonly bytes: number;
  failures: number;
}

/** The queued messages and open connection count for one destination. */
interface Link {
  readonly key: string;
  readonly waiting: Entry[];
  open: number;
  bytes: number;
}

/** A queue of outgoing TCP messages. Destinations are served round-robin, so a slow one cannot block the rest. */
export class StreamQueue {
  readonly #engine: Pick<SerfEngine, "clock" | "memberlist">;
  readonly #rate: TokenBucket;
  readonly #pause = new Timer(() => this.#sendNext());
  /** One entry for each destination with pending messages. The destination that has waited longest comes first. */
  readonly #links = new Map<string, Link>();
  #open = 0;
  #bytes = 0;
  #isStopped = false;

  constructor(engine: Pick<SerfEngine, "clock" | "memberlist">) {
    this.#engine = engine;
    this.#rate = new TokenBucket(BYTES_BURST, BYTES_PER_SECOND, engine.clock.nowMs());
  }

  /** Queues a message. @returns false if the queue is full. A rejected message's callbacks are never called. */
  add(parcel: Parcel): boolean {
    const key = `${parcel.to}`;
    const bytes = Math.max(parcel.bytes, MESSAGE_BYTES_MIN);
    const link = this.#links.get(key) ?? { key, waiting: [], open: 0, bytes: 0 };
    if (link.bytes + bytes > WAITING_BYTES_MAX - this.#bytes) return false;
    this.#links.set(key, link);
    link.waiting.push({ parcel, bytes, failures: 0 });
    link.bytes += bytes;
    this.#bytes += bytes;
    this.#sendNext();
    return true;
  }

  /** Stops sending. After this, no callbacks are called for pending messages. */
  stop(): void {
    this.#isStopped = true;
    this.#engine.clock.disarm(this.#pause);
    this.#links.clear();
  }

  #sendNext(): void {
    const { clock } = this.#engine;
    while (!this.#isStopped && !this.#pause.armed && this.#open < OPEN_MAX) {
      const link = this.#nextLink();
      if (link === undefined) return;
      if (this.#rate.has(clock.nowMs())) this.#send(link, link.waiting.shift()!);
      else clock.arm(this.#pause, PAUSE_MS);
    }
  }

  /**
   * Finds the next destination that has a queued message and is below its connection limit. The search is short: at
   * most {@linkcode OPEN_MAX} destinations can be busy at a time.
   */
  #nextLink(): Link | undefined {
    for (const link of this.#links.values()) {
      if (link.waiting.length > 0 && link.open < OPEN_PER_MEMBER_MAX) return link;
    }
    return undefined;
  }

  #send(link: Link, entry: Entry): void {
    const message = entry.parcel.take();
    if (message === undefined) return this.#remove(link, entry);
    this.#links.delete(link.key);
    this.#links.set(link.key, link);
    this.#rate.take(entry.bytes);
    this.#open++;
    link.open++;
    this.#engine.memberlist.sendLongUser(entry.parcel.to, message, (error) => {
      this.#open--;
      link.open--;
      if (!this.#isStopped) this.#onSent(link, entry, error);
    });
  }

  #onSent(link: Link, entry: Entry, error: Error | undefined): void {
    if (error instanceof TransportError && !error.remote) {
      // Little or nothing was sent, so don't count this attempt against the rate limit.
      this.#rate.take(-entry.bytes);
      link.waiting.unshift(entry);
      this.#engine.clock.arm(this.#pause, PAUSE_MS);
    } else if (error !== undefined && ++entry.failures < FAILURES_MAX) link.waiting.unshift(entry);
    else {
      this.#remove(link, entry);
      entry.parcel.onEnd(error);
    }
    this.#sendNext();
  }

  #remove(link: Link, { bytes }: Entry): void {
    this.#bytes -= bytes;
    link.bytes -= bytes;
    if (link.bytes === 0) this.#links.delete(link.key);
  }
}
