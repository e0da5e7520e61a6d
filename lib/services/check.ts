/** One check of an agent: its runs, its state, and the explanation of its failure. */
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import type { CheckStatus, ServiceCheck } from "../health/service_checks.ts";
import { CheckRunner } from "./check_runner.ts";
import type { CheckSpec } from "./check_spec.ts";
import type { CheckState } from "./check_state.ts";
import { Explainer } from "./explainer.ts";
import type { ProbePlatform } from "./probes.ts";

export class Check {
  readonly runner: CheckRunner;
  readonly explainer: Explainer;
  readonly #clock: Clock;

  /** @param onChange called when the status has changed. */
  constructor(
    readonly spec: CheckSpec,
    readonly state: CheckState,
    platform: ProbePlatform,
    onChange: (before: CheckStatus) => void,
  ) {
    this.#clock = platform.clock;
    this.explainer = new Explainer(spec.explain, platform);
    this.runner = new CheckRunner(spec, platform, (failure) => {
      const before = state.status;
      if (state.onResult(failure, spec.threshold, this.#clock.nowMs())) onChange(before);
      if (state.status !== "failing") this.explainer.clear();
      else if (this.explainer.isIdle) this.explainer.request();
    });
  }

  stop(): void {
    this.runner.stop();
    this.explainer.clear();
  }

  /** @param isExcused true if the check may fail now. */
  report(isExcused: boolean): ServiceCheck {
    const { name, kind, tags } = this.spec;
    const { status, reason, delayMs, runs, failures } = this.state;
    const sinceMs = wallMsAt(this.#clock, this.state.sinceMs);
    const falls = this.state.flapsAt(this.#clock.nowMs());
    const explanation = this.explainer.newest;
    return {
      ...{ name, kind, tags: Object.fromEntries(tags), status, sinceMs, reason, delayMs, runs, failures },
      ...isExcused && { isExcused },
      ...falls > 0 && { falls },
      ...explanation && { explanation },
    };
  }
}
