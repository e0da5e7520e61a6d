/** Computes when to ping a suspected node and when to declare it dead. The timer is armed by suspicions.ts. */
import { Timer } from "../../base/timer_heap.ts";
import type { AckSink } from "./ack_registry.ts";
import { suspicionTimeoutMs } from "../formulas.ts";

/** How many times to ping a suspected node just before its timeout expires. The pings are one probe timeout apart. */
const FINAL_PINGS = 2;

/**
 * The reason for postponing a suspicion deadline:
 * - `late`: this process was paused.
 * - `answered`: the suspected node acknowledged a ping.
 * - `unasked`: the final ping has not been sent yet. This can happen when the timeout is shortened.
 */
export type PostponeReason = "late" | "answered" | "unasked";

/**
 * Tracks a node that is suspected of having failed. The node is declared dead after a timeout.
 *
 * The timeout starts at its maximum, and shrinks each time another member confirms the suspicion (Lifeguard IV-B). This
 * gives the node more time when only one member has trouble reaching it.
 *
 * {@linkcode postpone} can extend the deadline at most once per {@linkcode PostponeReason}.
 */
export class Suspicion implements AckSink {
  readonly timer: Timer;
  #minMs: number;
  readonly #maxMs: number;
  #k: number;
  readonly #startMs: number;
  /** The names of the members that suspect the node. The first raised the suspicion, and the rest confirmed it. */
  readonly #accusers: string[];
  #postponedMs = 0;
  /** The reasons already used to postpone the deadline. Each {@linkcode PostponeReason} appears at most once. */
  #postponements: readonly PostponeReason[] = [];
  #pingedMs = -Infinity;
  /** The sequence number shared by all pings to the suspected node. Undefined while no ack is expected. */
  pingSeqNo: number | undefined = undefined;
  /** True if the suspected node acknowledged a UDP or TCP ping during this suspicion. */
  isAnswered = false;
  /** Extra time that the suspected node is given while this process is overloaded (lag.ts). */
  extraMs = 0;
  /** True if a `dead` message from another member arrived during this suspicion. */
  hasVerdict = false;

  /**
   * @param accuser the member that first suspected the node.
   * @param k the number of confirmations needed to reach the minimum timeout. If 0, the minimum applies from the start.
   * @param startMs the start time in monotonic milliseconds.
   * @param onTimer called whenever {@linkcode timer} fires.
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

  /** True if the suspicion has enough confirmations to use the minimum timeout. */
  get isConfirmed(): boolean {
    return this.confirmations >= this.#k;
  }

  /** When the node will be declared dead, in monotonic milliseconds. May be in the past if the timeout just shrank. */
  get deadlineMs(): number {
    const timeoutMs = suspicionTimeoutMs(this.#minMs, this.#maxMs, this.#k, this.confirmations);
    return Math.max(this.#startMs + timeoutMs + this.extraMs, this.#postponedMs);
  }

  /**
   * The earliest time at which the suspected node could be declared dead if it answers a ping. Answering earns a
   * one-time extension equal to the minimum timeout. The node thus gets at least twice the minimum timeout in total, no
   * matter how many members confirm the suspicion.
   */
  get answeredDeadlineMs(): number {
    return this.#postponements.includes("answered") ? this.#postponedMs : this.#startMs + 2 * this.#minMs;
  }

  /**
   * Postpones the deadline to `untilMs`. The new deadline holds even if more members confirm the suspicion.
   * @returns false if the deadline was already postponed for this reason.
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
   * Computes when to ping the suspected node next. The node is pinged twice just before each of these times:
   * 1. The end of the minimum timeout. New confirmations could bring the deadline forward to this point.
   * 2. The current deadline, if it is later.
   * @returns monotonic milliseconds, possibly in the past. Infinity if no more pings are needed.
   */
  nextPingMs(probeTimeoutMs: number): number {
    // The previous ping may have been sent late, so leave a gap of at least half a probe timeout.
    const fromMs = this.#pingedMs + probeTimeoutMs / 2;
    for (const endMs of [this.#startMs + this.#minMs + this.extraMs, this.deadlineMs]) {
      for (let left = FINAL_PINGS; left > 0; left--) {
        const atMs = endMs - left * probeTimeoutMs;
        if (atMs > fromMs) return atMs;
      }
    }
    return Infinity;
  }

  /** True if the suspected node has not been pinged recently, and so needs a final ping before it is declared dead. */
  isUnasked(nowMs: number, probeTimeoutMs: number): boolean {
    return nowMs - this.#pingedMs > (FINAL_PINGS + 1) * probeTimeoutMs;
  }

  /** Records when the suspected node was last pinged. Call this after each ping. */
  onPinged(nowMs: number): void {
    this.#pingedMs = nowMs;
  }

  /**
   * Shortens the timeout to `timeoutMs` or the minimum timeout, whichever is less. Later confirmations are ignored.
   * @param timeoutMs measured from the start of the suspicion.
   */
  shorten(timeoutMs: number): void {
    this.#minMs = Math.min(this.#minMs, timeoutMs);
    this.#k = 0;
  }

  /**
   * Records that another member also suspects the node.
   * @returns false if `accuser` already suspects the node, or if the timeout is already the minimum timeout.
   */
  confirm(accuser: string): boolean {
    if (this.isConfirmed || this.#accusers.includes(accuser)) return false;
    this.#accusers.push(accuser);
    return true;
  }
}
