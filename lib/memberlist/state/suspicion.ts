/**
 * One suspicion: its deadline, and the times of the pings that are sent to the suspect before the deadline.
 * suspicions.ts arms the timer.
 */
import { Timer } from "../../base/timer_heap.ts";
import type { AckSink } from "./ack_registry.ts";
import { suspicionTimeoutMs } from "../formulas.ts";

/**
 * The number of pings that are sent to the suspect before a deadline. They are one probe timeout apart.
 */
const FINAL_PINGS = 2;

/**
 * The reason to postpone the deadline. `late`: this process was paused. `answered`: the suspect has sent an ack. `unasked`:
 * a confirmation has moved the deadline into the past, and the last ping to the suspect is too old.
 */
export type PostponeReason = "late" | "answered" | "unasked";

/**
 * A suspicion starts with the maximum timeout. Each confirmation shortens the timeout, down to the minimum timeout
 * (Lifeguard IV-B). If only one member misses the acks of a node, no other member confirms the suspicion. Then the
 * maximum timeout passes before the node is declared dead.
 *
 * Only {@linkcode postpone} moves the deadline to a later time, at most once for each {@linkcode PostponeReason}.
 */
export class Suspicion implements AckSink {
  readonly timer: Timer;
  #minMs: number;
  readonly #maxMs: number;
  #k: number;
  readonly #startMs: number;
  /** The names of the members that suspect the node. The first one began the suspicion, and the others confirmed it. */
  readonly #accusers: string[];
  #postponedMs = 0;
  /** The reasons that have already postponed the deadline. At most one entry for each {@linkcode PostponeReason}. */
  #postponements: readonly PostponeReason[] = [];
  #pingedMs = -Infinity;
  /** The sequence number of all pings of this suspicion. Undefined while no ack is expected. */
  pingSeqNo: number | undefined = undefined;
  /** True if the suspect has acknowledged a ping of this suspicion, over UDP or TCP. */
  isAnswered = false;
  /** Added to the minimum and the current timeout while this process lags (lag.ts). */
  extraMs = 0;

  /**
   * @param accuser the first member that suspects the node.
   * @param k the number of confirmations that lead to the minimum timeout. With 0, the minimum timeout applies at once.
   * @param startMs monotonic milliseconds.
   * @param onTimer called each time that {@linkcode timer} fires.
   */
  constructor(
    accuser: string,
    k: number,
    minMs: number,
    maxMs: number,
    startMs: number,
    onTimer: () => void = () => {},
  ) {
    this.timer = new Timer(onTimer);
    this.#minMs = minMs;
    this.#maxMs = maxMs;
    this.#k = k;
    this.#startMs = startMs;
    this.#accusers = [accuser];
  }

  /** The number of members that have confirmed the suspicion. */
  get confirmations(): number {
    return this.#accusers.length - 1;
  }

  /** True if there are enough confirmations for the minimum timeout. */
  get isConfirmed(): boolean {
    return this.confirmations >= this.#k;
  }

  /**
   * The time when the node is declared dead, in monotonic milliseconds. A confirmation can move it into the past.
   */
  get deadlineMs(): number {
    const timeoutMs = suspicionTimeoutMs(this.#minMs, this.#maxMs, this.#k, this.confirmations);
    return Math.max(this.#startMs + timeoutMs + this.extraMs, this.#postponedMs);
  }

  /** The earliest time at which a suspect that has answered a ping can be declared dead, whatever confirmations follow. */
  get answeredDeadlineMs(): number {
    return this.#postponements.includes("answered") ? this.#postponedMs : this.#startMs + 2 * this.#minMs;
  }

  /**
   * Moves the deadline to `untilMs`. Later confirmations do not make the deadline earlier.
   * @returns false if this reason has already postponed the deadline.
   */
  postpone(reason: PostponeReason, untilMs: number): boolean {
    if (this.#postponements.includes(reason)) return false;
    this.#postponements = [...this.#postponements, reason];
    this.#postponedMs = untilMs;
    return true;
  }

  onAck(): void {
    this.isAnswered = true;
    this.pingSeqNo = undefined;
  }

  /**
   * Calculates the time of the next ping to the suspect. Two pings are sent before the end of the minimum timeout,
   * because confirmations can move the deadline to that time. If the deadline is later, two more pings are sent before
   * the deadline.
   * @returns monotonic milliseconds, possibly in the past. Infinity if no more pings are needed.
   */
  nextPingMs(probeTimeoutMs: number): number {
    // The previous ping may have been sent late. So wait at least half a probe timeout after it.
    const fromMs = this.#pingedMs + probeTimeoutMs / 2;
    for (const endMs of [this.#startMs + this.#minMs + this.extraMs, this.deadlineMs]) {
      for (let left = FINAL_PINGS; left > 0; left--) {
        const atMs = endMs - left * probeTimeoutMs;
        if (atMs > fromMs) return atMs;
      }
    }
    return Infinity;
  }

  /** True if the last ping to the suspect was sent before the time of the {@linkcode FINAL_PINGS}. */
  isUnasked(nowMs: number, probeTimeoutMs: number): boolean {
    return nowMs - this.#pingedMs > (FINAL_PINGS + 1) * probeTimeoutMs;
  }

  /** Call this method after each ping to the suspect. */
  onPinged(nowMs: number): void {
    this.#pingedMs = nowMs;
  }

  /**
   * Shortens the timeout to `timeoutMs`, or to the minimum timeout if that is shorter. Both count from the start of the
   * suspicion. Later confirmations are ignored.
   */
  shorten(timeoutMs: number): void {
    this.#minMs = Math.min(this.#minMs, timeoutMs);
    this.#k = 0;
  }

  /**
   * Adds a confirmation.
   * @returns false if `accuser` already suspects the node, or if the timeout is already the minimum timeout.
   */
  confirm(accuser: string): boolean {
    if (this.isConfirmed || this.#accusers.includes(accuser)) return false;
    this.#accusers.push(accuser);
    return true;
  }
}
