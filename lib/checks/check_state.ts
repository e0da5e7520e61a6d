/** Tracks a health check's results and decides whether the check counts as passing or failing. */
import { type CheckStatus, STEADY_MS } from "../report/service_checks.ts";

/** A check is flapping if it went from passing to failing this many times within {@linkcode FLAP_MEMORY_MS}. */
const FLAP_THRESHOLD = 3;
const FLAP_MEMORY_MS = 600_000;
/** How long a flapping check must keep passing to recover. Each additional failure doubles this, up to 160 s. */
const FIRST_DELAY_MS = 5_000;
const FAILURE_STARTS_MAX = FLAP_THRESHOLD + 5;

/** All times are monotonic. */
export class CheckState {
  status: CheckStatus;
  /** When the status last changed. */
  sinceMs: number;
  /** The most recent failure reason, or "" if the status is not `failing`. */
  reason: string;
  /**
   * True once an orderly restart is ruled out as the cause of the current failure. Restarting the process later does
   * not excuse the failure.
   */
  isEstablished = false;
  /** The total number of runs, and the number that failed. */
  runs = 0;
  failures = 0;
  /** The number of consecutive results that contradict the status, and when that streak began. */
  #streak = 0;
  #streakMs = 0;
  /** When each recent failure began, newest first. At most FAILURE_STARTS_MAX entries. */
  #failureStartsMs: number[] = [];
  #isFirst = true;

  /** The arguments set the initial state, which applies until the first result. */
  constructor(status: CheckStatus, sinceMs: number, reason = "") {
    this.status = status;
    this.sinceMs = sinceMs;
    this.reason = reason;
  }

  /** How long a failing check must keep passing before its tags are restored. 0 unless the check is flapping. */
  get delayMs(): number {
    const excess = this.#failureStartsMs.length - FLAP_THRESHOLD;
    return this.status !== "failing" || excess < 0 ? 0 : FIRST_DELAY_MS * 2 ** excess;
  }

  /** The number of recent transitions to failing, or 0 if the check is not flapping. */
  flapsAt(nowMs: number): number {
    const { length } = this.#failureStartsMs;
    return length >= FLAP_THRESHOLD && nowMs - this.sinceMs < STEADY_MS ? length : 0;
  }

  /** Clears the flapping history, and makes the next result take effect immediately. */
  reset(): void {
    this.#isFirst = true;
    this.#failureStartsMs = [];
  }

  /**
   * @param failure "" if the run passed.
   * @returns true if the status changed.
   */
  onResult(failure: string, threshold: number, nowMs: number): boolean {
    const status = failure === "" ? "passing" : "failing";
    const isFirst = this.#isFirst;
    this.#isFirst = false;
    this.runs++;
    if (status === "failing") this.failures++;
    if (status === this.status) {
      this.#streak = 0;
      this.reason = failure;
      return false;
    }
    if (this.#streak++ === 0) this.#streakMs = nowMs;
    if (!isFirst && (this.#streak < threshold || nowMs - this.#streakMs < this.delayMs)) return false;
    if (!isFirst && status === "failing") {
      const recent = this.#failureStartsMs.filter((startMs) => nowMs - startMs < FLAP_MEMORY_MS);
      this.#failureStartsMs = [nowMs, ...recent].slice(0, FAILURE_STARTS_MAX);
    }
    this.status = status;
    this.sinceMs = nowMs;
    this.reason = failure;
    this.isEstablished = false;
    this.#streak = 0;
    return true;
  }
}
