/**
 * Makes the checks that search the process list take turns. Two runs of `pgrep -f NAME` at the same time would find each
 * other, and pass although the service is down.
 */
import type { CheckSpec } from "./check_spec.ts";

/** A search takes a few milliseconds. A run that takes longer is doing something else, and must not delay the others. */
const TURN_MS_MAX = 500;

export class SearchTurns {
  #turn: { readonly holder: CheckSpec; readonly untilMs: number } | undefined = undefined;

  /** @returns false if the check must wait for another one. */
  tryTake(spec: CheckSpec, nowMs: number): boolean {
    if (spec.kind !== "command" || !/\b(pgrep|pkill)\b/.test(spec.target)) return true;
    if (this.#turn !== undefined && nowMs < this.#turn.untilMs) return false;
    this.#turn = { holder: spec, untilMs: nowMs + TURN_MS_MAX };
    return true;
  }

  /** Call this when the check's command has exited. */
  release(spec: CheckSpec): void {
    if (this.#turn?.holder === spec) this.#turn = undefined;
  }
}
