/** Tracks a health check's results and decides whether the check counts as passing or failing. */
import { type CheckStatus, STEADY_MS } from "../report/service_checks.ts";

/** A check flaps if it has begun to fail this often in {@linkcode FLAP_MEMORY_MS}. */
const FLAP_THRESHOLD = 3;
const FLAP_MEMORY_MS = 600_000;
/** A check that flaps must pass for this time. Each further failure doubles the time, up to 160 s. */
const FIRST_DELAY_MS = 5_000;
const FAILURE_STARTS_MAX = FLAP_THRESHOLD + 5;

/** All times are those of the monotonic clock. */
export class CheckState {
  status: CheckStatus;
  /** When the status last changed. */
  sinceMs: number;
  /** The reason of the last failed run; "" while the status is not `failing`. */
  reason: string;
  /** True if the present failure is known not to come from an orderly restart. A later start does not excuse it. */
  isEstablished = false;
  /** The numbers of all runs and of the failed runs. */
  runs = 0;
  failures = 0;
  /** How many results in a row contradict the status, and the time of the first one. */
  #streak = 0;
  #streakMs = 0;
  /** When the check began to fail, the newest first. At most FAILURE_STARTS_MAX entries. */
  #failureStartsMs: number[] = [];
  #isFirst = true;

  /** The arguments say what counts until the first result. */
  constructor(status: CheckStatus, sinceMs: number, reason = "") {
    this.status = status;
    this.sinceMs = sinceMs;
    this.reason = reason;
  }

  /** How long a failing check must pass before its tags return; 0 unless it flaps. */
  get delayMs(): number {
    const excess = this.#failureStartsMs.length - FLAP_THRESHOLD;
    return this.status !== "failing" || excess < 0 ? 0 : FIRST_DELAY_MS * 2 ** excess;
  }

  /** How often the check has begun to fail, if it flaps; otherwise 0. */
  flapsAt(nowMs: number): number {
    const { length } = this.#failureStartsMs;
    return length >= FLAP_THRESHOLD && nowMs - this.sinceMs < STEADY_MS ? length : 0;
  }

  /** Forgets the flapping, and lets the next result count at once. */
  reset(): void {
    this.#isFirst = true;
    this.#failureStartsMs = [];
  }

  /** @param failure "" if the run has passed. @returns true if the status has changed. */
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
