/** Manages a single health check: runs it, tracks its state, and collects diagnostic output when it fails. */
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import type { CheckStatus, Explanation, ServiceCheck } from "../report/service_checks.ts";
import { CheckRunner } from "./check_runner.ts";
import type { CheckSpec } from "./check_spec.ts";
import type { CheckState } from "./check_state.ts";
import { Explainer } from "./explainer.ts";
import type { ProbePlatform } from "./probes.ts";
import type { SearchTurns } from "./search_turns.ts";

/** How long a newly started process has to pass its check. */
const START_MS = 60_000;
const END_STATES: readonly Explanation["process"][] = ["exited", "killed", "out-of-memory"];
/** During an orderly restart, the process is reported as stopped as soon as it is told to stop. */
const STOP_STATES: readonly Explanation["process"][] = ["stopped", "disabled"];

export class Check {
  readonly runner: CheckRunner;
  readonly explainer: Explainer;
  /** True while the check is failing only because its process is still starting up. */
  isStarting = false;
  readonly #clock: Clock;
  readonly #onChange: (before: CheckStatus) => void;
  readonly #onStartingChange: () => void;
  /** The monotonic time of the last passing run. */
  #passedMs = -Infinity;
  #hasLastRunPassed = false;

  /**
   * @param onChange called when the status has changed.
   * @param onStartingChange called when only {@linkcode isStarting} has changed.
   */
  constructor(
    readonly spec: CheckSpec,
    readonly state: CheckState,
    platform: ProbePlatform,
    turns: SearchTurns,
    onChange: (before: CheckStatus) => void,
    onStartingChange: () => void = () => {},
  ) {
    this.#clock = platform.clock;
    this.#onChange = onChange;
    this.#onStartingChange = onStartingChange;
    this.explainer = new Explainer(spec.explain, platform, () => this.#onExplanation());
    this.runner = new CheckRunner(spec, platform, turns, (failure) => this.#onResult(failure));
  }

  get passedMs(): number {
    return this.#passedMs;
  }

  stop(): void {
    this.runner.stop();
    this.explainer.clear();
  }

  /** @param isExcused true if the check is currently allowed to fail. */
  report(isExcused: boolean): ServiceCheck {
    const { name, kind, tags } = this.spec;
    const { status, reason, delayMs, runs, failures } = this.state;
    const { isStarting } = this;
    const sinceMs = wallMsAt(this.#clock, this.state.sinceMs);
    const falls = this.state.flapsAt(this.#clock.nowMs());
    const explanation = this.#explanation();
    return {
      ...{ name, kind, tags: Object.fromEntries(tags), status, sinceMs, reason, delayMs, runs, failures },
      ...(isExcused || isStarting) && { isExcused: true },
      ...this.#passedMs === -Infinity && { hasNotPassed: true },
      ...isStarting && !isExcused && { isStarting },
      ...falls > 0 && { falls },
      ...explanation && { explanation },
    };
  }

  #onResult(failure: string): void {
    const { state, explainer } = this;
    const nowMs = this.#clock.nowMs();
    const before = state.status;
    state.onResult(failure, this.spec.threshold, nowMs);
    this.#hasLastRunPassed = failure === "";
    if (failure === "") this.#passedMs = nowMs;
    if (state.status === "failing" && failure !== "") explainer.follow(state.sinceMs);
    else if (state.status === "failing" || state.flapsAt(nowMs) > 0) explainer.pause();
    else explainer.clear();
    this.#announce(before);
  }

  /** Marks the failure as established if the process crashed, or is running and no longer starting up. */
  #onExplanation(): void {
    const { state } = this;
    const process = this.explainer.newest?.process;
    const isUnexcused = state.status === "failing" && !this.#isInStart();
    if (isUnexcused && process !== undefined && !STOP_STATES.includes(process)) state.isEstablished = true;
    this.#announce(state.status);
  }

  #announce(before: CheckStatus): void {
    const wasStarting = this.isStarting;
    this.isStarting = this.#isInStart();
    if (this.state.status !== before) this.#onChange(before);
    else if (this.isStarting !== wasStarting) this.#onStartingChange();
  }

  #isInStart(): boolean {
    const { state, spec, explainer: { newest, processStartedMs } } = this;
    const earliestMs = this.#clock.nowMs() - START_MS;
    if (state.status !== "failing" || state.delayMs > 0 || state.sinceMs < earliestMs) return false;
    if (spec.explain === "" || spec.mayFail || state.isEstablished) return false;
    // Startup lasts until the status changes, which may take a second passing run.
    if (this.#hasLastRunPassed) return this.isStarting;
    // After a boot or reload, assume that the process is starting until the first explanation arrives (within 5 s).
    if (newest === undefined) return this.#passedMs === -Infinity;
    return processStartedMs !== undefined && processStartedMs > Math.max(earliestMs, this.#passedMs);
  }

  /** After a passing run, the process state is stale. Keep it only if it says how an earlier process exited. */
  #explanation(): Explanation | undefined {
    const { newest } = this.explainer;
    if (newest === undefined || !this.#hasLastRunPassed || END_STATES.includes(newest.process)) return newest;
    return { atMs: newest.atMs, lines: newest.lines };
  }
}
