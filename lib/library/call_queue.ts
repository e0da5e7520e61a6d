/**
 * Queues an application's calls (queries and requests). Without a queue, a large burst of calls would cause answers to
 * be lost.
 *
 * In this file, "fresh" means that a call's packets are still in flight. See call_pace.ts.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

const FRESH_WEIGHT_MAX = 32;
/**
 * The maximum number of running calls per queue ("lane") and in total. Both values stay below the agent's limit of 512
 * calls per client.
 */
const LANE_RUNNING_MAX = 256;
const RUNNING_MAX = 448;

/** The load that a call puts on the network. */
export interface Load {
  /** The name of the call's queue. Queues are independent, except that they share one limit on running calls. */
  readonly lane: string;
  /**
   * The call's estimated network load. A queue stops starting calls when the combined weight of its in-flight calls
   * reaches {@linkcode FRESH_WEIGHT_MAX}.
   */
  readonly weight: number;
  /**
   * The maximum time that this call can hold up other calls. After this time, the queue assumes that the call was
   * delivered and the handler is just slow.
   */
  readonly freshMs: number;
}

/** A handle to a call in the queue. Its methods can be called at any time, and more than once. */
export interface Ticket {
  /** Reports that the call has finished or will never start. */
  end(): void;
  /**
   * Cancels the call. Packets that were already sent cannot be recalled, so an in-flight call still counts toward the
   * queue's weight limit for up to `freshMs` milliseconds.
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
  /** One callback per waiting call, oldest first. Each callback starts its call. The set has no size limit. */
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
   * A zero-delay timer that starts the next call. The timer is needed because calls finish inside a Serf callback,
   * where starting a new call is unsafe.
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
   * @param begin the callback that starts the call (see {@linkcode startNext}). Its argument is the number of other
   *   calls in the same queue. The callback must not throw.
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
      // A cancelled call receives no more acks, so replace the long ack timeout with the short default timeout.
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
