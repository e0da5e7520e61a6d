/** Lets the queries and requests of a program wait for their turn, so that a burst of them loses no answers. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

const FRESH_WEIGHT_MAX = 32;
/** The maximum number of running calls: in one lane, and in all. An agent allows 512 for each client. */
const LANE_RUNNING_MAX = 256;
const RUNNING_MAX = 448;

/** How much a call strains the network. */
export interface Load {
  /** Calls of different lanes do not wait for each other, unless too many run. */
  readonly lane: string;
  /** A call begins only while the fresh calls of its lane weigh less than {@linkcode FRESH_WEIGHT_MAX}. */
  readonly weight: number;
  /** For how long the call is fresh, unless it arrives or ends. An older call waits for a slow handler, so it delays no others. */
  readonly freshMs: number;
}

/** The entry of one call in the queue. Each method can be called at any time, and more than once. */
export interface Ticket {
  /** The call has ended, or will never begin. */
  end(): void;
  /** The program does not wait for the call any more. It stays fresh for `freshMs`, because its packets are on their way. */
  cancel(): void;
  /** Keeps a fresh call fresh for `freshMs` from now, with at least this weight. */
  keepFresh(weight: number, freshMs: number): void;
  /** The call is no longer fresh, because it has arrived. */
  onArrived(): void;
}

interface Lane {
  /** The functions that begin the calls, the oldest first. The program decides how many there are. */
  readonly waiting: Set<() => void>;
  running: number;
  freshWeight: number;
}

export class CallQueue {
  readonly #clock: Clock;
  /** The lanes that have calls. The one whose turn was longest ago comes first. */
  readonly #lanes = new Map<string, Lane>();
  /** One timer for each fresh call. */
  readonly #fresh = new Set<Timer>();
  /** Calls end in callbacks of Serf, in which the next one must not begin. */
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
   * Adds a call.
   * @param begin is called by {@linkcode startNext} or later, with the number of other calls of the lane. It must not throw.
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

  /** Begins the calls whose turn it is. */
  startNext(): void {
    while (!this.#isStopped && this.#running < RUNNING_MAX && this.#startOne()) { /* one call has begun */ }
  }

  /** Begins no more calls, and leaves no timer. */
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
