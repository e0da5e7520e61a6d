/**
 * A simulated process with its own clock. Tests can pause the process, hold back its network traffic, slow it down or
 * kill it.
 */
import { assert } from "../base/assert.ts";
import type { Clock } from "../base/ports.ts";
import { Timer, TimerHeap } from "../base/timer_heap.ts";
import type { ResetEnds } from "./faults.ts";
import type { SimClock } from "./sim_clock.ts";

/** One end of an open connection of a simulated process. */
export interface OpenConnection {
  /** Closes this end because the process has ended or closed its sockets. The other end is notified. */
  drop(): void;
  /**
   * Simulates a firewall that deletes the connection from its table and then drops all segments of the connection.
   * @param resets which ends receive a TCP reset. "near": only this end.
   */
  forget(resets: ResetEnds): void;
}

/**
 * Minimum delay of a timer that is armed while another timer fires. With this delay, the new timer fires after all
 * timers that are already due, and after the waiting packets.
 */
const NEXT_ROUND_MS = 1e-6;

/**
 * One simulated process, and the clock that fires all timers of this process.
 *
 * A blocked process handles nothing: timers and packets wait. When the process runs again, the due timers fire first.
 * Then the process handles the waiting packets. A real event loop has the same order.
 *
 * A muted process still fires timers, but it receives nothing. The packets that it sends leave the machine only when
 * it is no longer muted. The experiments of the Lifeguard paper use such processes.
 */
export class SimProcess implements Clock {
  readonly #world: SimClock;
  // The armed timers of this process.
  readonly #heap = new TimerHeap();
  readonly #wake: Timer;
  #blockedUntilMs = 0;
  #mutedUntilMs = 0;
  #alive = true;
  #firing = false;

  /** The connections that the process keeps open. `lib/memberlist/detector/idle_streams.ts` limits their number. */
  readonly connections = new Set<OpenConnection>();
  /** How far this process's wall clock is ahead of the true time, in milliseconds. */
  wallSkewMs = 0;
  /** Time that this process needs for each packet or timer, in milliseconds. */
  busyMs = 0;
  /** Number of timers that fired late because the process was blocked. */
  timersLate = 0;
  /** Called after each timer, packet or request that this process has handled. */
  onHandledListener: (() => void) | undefined = undefined;

  constructor(world: SimClock) {
    this.#world = world;
    this.#wake = new Timer(() => this.#onWake());
  }

  nowMs(): number {
    return this.#world.nowMs();
  }

  wallMs(): number {
    return this.#world.wallMs() + this.wallSkewMs;
  }

  /** Starts `timer`. @throws {AssertionError} for a negative delay or NaN. */
  arm(timer: Timer, delayMs: number): void {
    assert(delayMs >= 0, "a delay is not negative");
    if (!this.#alive) return;
    const leastMs = this.#firing ? NEXT_ROUND_MS : 0;
    this.#heap.set(timer, this.#world.nowMs() + Math.max(delayMs, leastMs));
    this.#setWake();
  }

  disarm(timer: Timer): void {
    if (!timer.armed) return;
    this.#heap.delete(timer);
    this.#setWake();
  }

  get alive(): boolean {
    return this.#alive;
  }

  get armedCount(): number {
    return this.#heap.size;
  }

  /** True if the process handles neither packets nor timers now. */
  get blocked(): boolean {
    return this.#blockedUntilMs > this.#world.nowMs();
  }

  /**
   * Blocks the process for `durationMs`: packets and timers wait. Has no effect if the process is already blocked for a
   * longer time.
   */
  blockFor(durationMs: number): void {
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, this.#world.nowMs() + durationMs);
    this.#setWake();
  }

  /**
   * The virtual time until which the process cannot receive packets. A time in the past means that it can receive them.
   */
  get receivesAgainMs(): number {
    return Math.max(this.#mutedUntilMs, this.#blockedUntilMs);
  }

  get cannotReceive(): boolean {
    return this.receivesAgainMs > this.#world.nowMs();
  }

  /** Delay of packets that the process sends now, in milliseconds. */
  get packetDelayMs(): number {
    return Math.max(0, this.#mutedUntilMs - this.#world.nowMs());
  }

  /**
   * Mutes the process for `durationMs`: all packets to and from the process wait, but timers still fire. Has no effect
   * if the process is already muted for a longer time.
   */
  delayPacketsFor(durationMs: number): void {
    this.#mutedUntilMs = Math.max(this.#mutedUntilMs, this.#world.nowMs() + durationMs);
  }

  /** Kills the process and closes its connections. Its timers no longer fire, and it cannot arm new ones. */
  kill(): void {
    this.#alive = false;
    this.dropConnections();
    for (let timer = this.#heap.peek(); timer !== undefined; timer = this.#heap.peek()) {
      this.#heap.delete(timer);
    }
    this.#world.disarm(this.#wake);
  }

  /**
   * Closes all connections, as the operating system does when a process exits. Peers do not receive the goodbye byte
   * that a member sends before a deliberate close.
   */
  dropConnections(): void {
    for (const connection of this.connections) connection.drop();
  }

  /**
   * Must be called after the process has handled a packet, a request or a timer. Blocks the process for
   * {@linkcode busyMs}.
   */
  onHandled(): void {
    this.onHandledListener?.();
    if (this.busyMs > 0) this.blockFor(this.busyMs);
  }

  /** Fires the timers that are due. If one of them blocks the process, the others wait. */
  #onWake(): void {
    const nowMs = this.#world.nowMs();
    while (this.#blockedUntilMs <= nowMs) {
      const timer = this.#heap.popDue(nowMs);
      if (timer === undefined) break;
      if (timer.deadlineMs < nowMs) this.timersLate++;
      this.#firing = true;
      timer.onTimer();
      this.#firing = false;
      if (this.#alive) this.onHandled();
    }
    this.#setWake();
  }

  #setWake(): void {
    if (this.#firing || !this.#alive) return;
    const top = this.#heap.peek();
    if (top === undefined) {
      this.#world.disarm(this.#wake);
      return;
    }
    const wakeMs = Math.max(top.deadlineMs, this.#blockedUntilMs);
    if (!this.#wake.armed || this.#wake.deadlineMs !== wakeMs) this.#world.armAt(this.#wake, wakeMs);
  }
}
