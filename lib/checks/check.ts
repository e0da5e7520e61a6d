/** Manages a single health check: runs it, tracks its state, and collects diagnostic output when it fails. */
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import type { CheckStatus, Explanation, ServiceCheck } from "../report/service_checks.ts";
import { CheckRunner } from "./check_runner.ts";
import type { CheckSpec } from "./check_spec.ts";
import type { CheckState } from "./check_state.ts";
import { Explainer } from "./explainer.ts";
import type { ProbePlatform } from "./probes.ts";

/** A process has this time from its start to pass its check. */
const START_MS = 60_000;
const END_STATES: readonly Explanation["process"][] = ["exited", "killed", "out-of-memory"];
/** An orderly restart shows the process as stopped from the moment that it is told to stop. */
const STOP_STATES: readonly Explanation["process"][] = ["stopped", "disabled"];

export class Check {
  readonly runner: CheckRunner;
  readonly explainer: Explainer;
  /** True while the check fails only because its process has not finished its start. */
  isStarting = false;
  readonly #clock: Clock;
  readonly #onChange: (before: CheckStatus) => void;
  readonly #onStartingChange: () => void;
  /** When a run has last passed, by the monotonic clock. */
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
    onChange: (before: CheckStatus) => void,
    onStartingChange: () => void = () => {},
  ) {
    this.#clock = platform.clock;
    this.#onChange = onChange;
    this.#onStartingChange = onStartingChange;
    this.explainer = new Explainer(spec.explain, platform, () => this.#onExplanation());
    this.runner = new CheckRunner(spec, platform, (failure) => this.#onResult(failure));
  }

  stop(): void {
    this.runner.stop();
    this.explainer.clear();
  }

  /** @param isExcused true if the check may fail now. */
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

  /** A failure is established if the process has crashed, or runs and has no start to excuse it. */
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
    // A start ends only with the status, which can need a second result.
    if (this.#hasLastRunPassed) return this.isStarting;
    // After a boot or a reload, the first explanation decides. It comes within 5 s.
    if (newest === undefined) return this.#passedMs === -Infinity;
    return processStartedMs !== undefined && processStartedMs > Math.max(earliestMs, this.#passedMs);
  }

  /** After a run that has passed, the state of the process still holds only if it tells how an earlier one has ended. */
  #explanation(): Explanation | undefined {
    const { newest } = this.explainer;
    if (newest === undefined || !this.#hasLastRunPassed || END_STATES.includes(newest.process)) return newest;
    return { atMs: newest.atMs, lines: newest.lines };
  }
}
