/**
 * Queues an application's queries and requests, so that answers are not lost when many are sent in a burst. A call is
 * "fresh" while its packets are assumed to be in flight (see call_pace.ts).
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

const FRESH_WEIGHT_MAX = 32;
/** The maximum number of running calls, per lane and in total. An agent allows 512 per client. */
const LANE_RUNNING_MAX = 256;
const RUNNING_MAX = 448;

/** The load that a call puts on the network. */
export interface Load {
  /** Calls in different lanes do not block each other unless the overall limit is reached. */
  readonly lane: string;
  /** A call starts only if the total weight of the fresh calls in its lane is below {@linkcode FRESH_WEIGHT_MAX}. */
  readonly weight: number;
  /**
   * The maximum time that the call stays fresh. After that, it is assumed to be waiting for a slow handler, and no
   * longer delays other calls.
   */
  readonly freshMs: number;
}

/** A handle to a call in the queue. Its methods can be called at any time, and more than once. */
export interface Ticket {
  /** Reports that the call has finished or will never start. */
  end(): void;
  /**
   * Reports that the application is no longer waiting for the call. The call stays fresh for `freshMs`, because its
   * packets are still in flight.
   */
  cancel(): void;
  /** If the call is still fresh, resets its timer to `freshMs` and raises its weight to at least `weight`. */
  keepFresh(weight: number, freshMs: number): void;
  /** Reports that the call reached its recipients, so it is no longer fresh. */
  onArrived(): void;
}

interface Lane {
  /** The start functions of the queued calls, oldest first. The application controls how many there are. */
  readonly waiting: Set<() => void>;
  running: number;
  freshWeight: number;
}

export class CallQueue {
  readonly #clock: Clock;
  /** The non-empty lanes, least recently served first. */
  readonly #lanes = new Map<string, Lane>();
  /** One timer for each fresh call. */
  readonly #fresh = new Set<Timer>();
  /** Defers the next call. Calls finish inside Serf callbacks, where it is not safe to start a new one. */
  readonly #soon = new Timer(() => this.startNext());
  #running = 0;
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return [...this.#lanes.values()].reduce((sum, { waiting }) => sum + waiting.size, 0);
  }

  /**
   * Queues a call.
   * @param begin starts the call, during or after {@linkcode startNext}. It receives the number of other calls in the
   *   lane, and must not throw.
   */
  add({ lane: key, weight, freshMs }: Load, begin: (others: number) => void): Ticket {
    const lane = this.#lanes.get(key) ?? { waiting: new Set(), running: 0, freshWeight: 0 };
    let isRunning = false;
    const freshness = new Timer(() => {
      if (!this.#fresh.delete(freshness)) return;
      this.#clock.disarm(freshness);
      lane.freshWeight -= weight;
      this.#onRoom(key, lane);
    });
    const start = () => {
      isRunning = true;
      this.#count(lane, 1);
      lane.freshWeight += weight;
      this.#fresh.add(freshness);
      this.#clock.arm(freshness, freshMs);
      begin(lane.running + lane.waiting.size - 1);
    };
    const cancel = () => {
      // No ack will come any more to end the longer time that `keepFresh` has set.
      keepFresh(weight, freshMs);
      if (isRunning) this.#count(lane, -1);
      if (isRunning || lane.waiting.delete(start)) this.#onRoom(key, lane);
      isRunning = false;
    };
    this.#lanes.set(key, lane);
    lane.waiting.add(start);
    const keepFresh = (least: number, forMs: number) => {
      if (!this.#fresh.has(freshness) || this.#isStopped) return;
      lane.freshWeight += Math.max(0, least - weight);
      weight = Math.max(weight, least);
      this.#clock.arm(freshness, forMs);
    };
    const end = () => {
      cancel();
      freshness.onTimer();
    };
    return { cancel, keepFresh, onArrived: () => freshness.onTimer(), end };
  }

  /** Starts as many queued calls as the limits allow. */
  startNext(): void {
    while (!this.#isStopped && this.#running < RUNNING_MAX && this.#startOne()) { /* one call has begun */ }
  }

  /** Cancels all timers and prevents any more calls from starting. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of [this.#soon, ...this.#fresh]) this.#clock.disarm(timer);
  }

  #count(lane: Lane, change: number): void {
    lane.running += change;
    this.#running += change;
  }

  #onRoom(key: string, lane: Lane): void {
    if (lane.waiting.size + lane.running + lane.freshWeight === 0) this.#lanes.delete(key);
    if (!this.#isStopped && this.#lanes.size > 0 && !this.#soon.armed) this.#clock.arm(this.#soon, 0);
  }

  #startOne(): boolean {
    for (const [key, lane] of this.#lanes) {
      const [start] = lane.waiting;
      if (start === undefined || lane.running >= LANE_RUNNING_MAX || lane.freshWeight >= FRESH_WEIGHT_MAX) {
        continue;
      }
      lane.waiting.delete(start);
      this.#lanes.delete(key);
      this.#lanes.set(key, lane);
      start();
      return true;
    }
    return false;
  }
}
