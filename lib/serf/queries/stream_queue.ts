/** Sends long responses and long direct queries over TCP, each when it is its turn. See protocol.md D.5. */
import type { Address } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { SerfEngine } from "../engine.ts";

/** The maximum number of open connections: in all, and to one member. A library member accepts about 100 at a time. */
const OPEN_MAX = 24;
const OPEN_PER_MEMBER_MAX = 4;
/** The maximum size of the messages that wait or are being sent. One member can take half of what the others leave. */
const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** Each message counts as at least this size, which bounds their number. */
const MESSAGE_BYTES_MIN = 1024;
/** The maximum burst and rate of sent bytes. They bound the traffic that a member can cause with short queries. */
const BYTES_BURST = 16 * 1024 * 1024;
const BYTES_PER_SECOND = 4 * 1024 * 1024;
/** The time until the next attempt when the rate is too high, or when this host cannot open another connection. */
const PAUSE_MS = 20;
/** A message is given up after this number of connections that the peer or the network has made fail. */
const FAILURES_MAX = 3;

/** A message for one member. */
export interface Parcel {
  readonly to: Address;
  readonly bytes: number;
  /**
   * Called before each attempt.
   * @returns the message, with memberlist's type byte; undefined if it is no longer needed.
   */
  take(): Uint8Array | undefined;
  /** Called when the member has read the message, or when it is given up. Not called after `take` returned nothing. */
  onEnd(error?: Error): void;
}

interface Entry {
  readonly parcel: Parcel;
  readonly bytes: number;
  failures: number;
}

/** The messages for one address. */
interface Link {
  readonly key: string;
  readonly waiting: Entry[];
  open: number;
  bytes: number;
}

/** The members take turns, so one that reads slowly delays only its own messages. */
export class StreamQueue {
  readonly #engine: Pick<SerfEngine, "clock" | "memberlist">;
  readonly #rate: TokenBucket;
  readonly #pause = new Timer(() => this.#sendNext());
  /** The links that have messages. The one whose turn was longest ago comes first. */
  readonly #links = new Map<string, Link>();
  #open = 0;
  #bytes = 0;
  #isStopped = false;

  constructor(engine: Pick<SerfEngine, "clock" | "memberlist">) {
    this.#engine = engine;
    this.#rate = new TokenBucket(BYTES_BURST, BYTES_PER_SECOND, engine.clock.nowMs());
  }

  /** @returns false if too many messages wait. Then the parcel is not called. */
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

  /** Sends nothing more, and calls no parcel. */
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

  /** Passes at most {@linkcode OPEN_MAX} links, because a link that cannot send has an open connection. */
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
      // Nothing or little was sent, so the attempt must not use up the rate.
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
