/**
 * Queues an application's calls (queries and requests), because sending too many at the same time would cause answers
 * to be lost. In this file, a call is "fresh" while its packets are assumed to be in flight. See call_pace.ts.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

const FRESH_WEIGHT_MAX = 32;
/**
 * The maximum number of running calls, per queue ("lane") and in total. Both are below the agent's limit of 512 per
 * client.
 */
const LANE_RUNNING_MAX = 256;
const RUNNING_MAX = 448;

/** The load that a call puts on the network. */
export interface Load {
  /**
   * The name of the queue that the call waits in. Lanes are independent, apart from a shared limit on running calls.
   */
  readonly lane: string;
  /**
   * The call's relative cost. New calls must wait once the total weight in flight in their lane reaches
   * {@linkcode FRESH_WEIGHT_MAX}.
   */
  readonly weight: number;
  /**
   * The maximum time that the call counts as in flight. After that, it is assumed to be waiting for a slow handler, and
   * no longer delays other calls.
   */
  readonly freshMs: number;
}

/** A handle to a call in the queue. Its methods can be called at any time, and more than once. */
export interface Ticket {
  /** Reports that the call has finished or will never start. */
  end(): void;
  /**
   * Reports that the application is no longer waiting for the call. Its packets may still be in flight, so the call can
   * count toward the limit for another `freshMs`.
   */
  cancel(): void;
  /**
   * Treats the call as in flight for another `freshMs`, and raises its weight to at least `weight`. Does nothing if the
   * call is no longer in flight.
   */
  keepFresh(weight: number, freshMs: number): void;
  /** Reports that the call reached its recipients, so it no longer counts as in flight. */
  onArrived(): void;
}

interface Lane {
  /** One function per queued call, oldest first. Each function starts its call. The set has no size limit. */
  readonly waiting: Set<() => void>;
  running: number;
  freshWeight: number;
}

export class CallQueue {
  readonly #clock: Clock;
  /** The queues ("lanes") that are in use. The lane that has waited longest for its turn comes first. */
  readonly #lanes = new Map<string, Lane>();
  /** One timer per in-flight call. When the timer fires, the call stops counting toward the weight limit. */
  readonly #fresh = new Set<Timer>();
  /**
   * Starts the next call from a timer. The previous call finishes inside a Serf callback, where it is not safe to start
   * a new one.
   */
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
   * @param begin starts the call when its turn comes (see {@linkcode startNext}). This function receives the number of
   *   other calls in the lane, and must not throw.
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
      // The timer may have been extended to wait for acks. A cancelled call receives no more acks, so go back to the
      // original, shorter timeout.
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
    while (!this.#isStopped && this.#running < RUNNING_MAX && this.#startOne()) { /* starts one call */ }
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
