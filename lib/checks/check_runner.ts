/** Runs a single health check periodically. */
import { formatGoDuration } from "../base/go_duration.ts";
import { Timer } from "../base/timer_heap.ts";
import { BodyDiscarder } from "./body_discarder.ts";
import type { CheckSpec } from "./check_spec.ts";
import { probe, type ProbePlatform } from "./probes.ts";

/** The longest interval while a rollout observes the service. */
const SHORT_INTERVAL_MS = 1_000;

/**
 * Each run has a result after its timeout at the latest. At most one probe runs at a time: if a probe cannot be ended, for
 * example because it waits for a lost disk, the next runs wait for it, and fail by their timeouts.
 */
export class CheckRunner {
  readonly #spec: CheckSpec;
  readonly #platform: ProbePlatform;
  readonly #onResult: (failure: string) => void;
  readonly #bodies: BodyDiscarder;
  /** Ends the present run, or begins the next one. */
  readonly #timer = new Timer(() => {
    if (this.#run === undefined) this.#begin();
    else this.#end(`no result within ${formatGoDuration(this.#spec.timeoutMs)}`);
  });
  /** The run that has no result yet. */
  #run: AbortController | undefined = undefined;
  #beganMs = 0;
  #shortIntervalUntilMs = -Infinity;
  #isProbing = false;
  #nextResult: PromiseWithResolvers<void> | undefined = undefined;

  /** @param onResult receives the reason of a failure, or "". */
  constructor(spec: CheckSpec, platform: ProbePlatform, onResult: (failure: string) => void) {
    this.#spec = spec;
    this.#platform = platform;
    this.#onResult = onResult;
    this.#bodies = new BodyDiscarder(platform.clock, spec.intervalMs);
  }

  /** Begins a new run in place of the present one. Resolves after its result, or at {@linkcode stop}. */
  runNow(): Promise<void> {
    this.#begin();
    this.#nextResult ??= Promise.withResolvers();
    return this.#nextResult.promise;
  }

  /** Shortens the interval for this time. */
  shortenInterval(forMs: number): void {
    this.#shortIntervalUntilMs = this.#platform.clock.nowMs() + forMs;
    if (this.#run === undefined) this.#schedule();
  }

  stop(): void {
    this.#bodies.close();
    this.#clearRun();
  }

  #clearRun(): void {
    this.#platform.clock.disarm(this.#timer);
    this.#run?.abort();
    this.#nextResult?.resolve();
    this.#run = undefined;
    this.#nextResult = undefined;
  }

  #begin(): void {
    const { clock } = this.#platform;
    this.#run?.abort();
    this.#run = new AbortController();
    this.#beganMs = clock.nowMs();
    clock.arm(this.#timer, this.#spec.timeoutMs);
    void this.#probe();
  }

  async #probe(): Promise<void> {
    while (this.#run !== undefined && !this.#isProbing) {
      const run = this.#run;
      this.#isProbing = true;
      this.#bodies.close();
      const failure = await probe(this.#spec, this.#platform, run.signal, this.#bodies);
      this.#isProbing = false;
      if (run !== this.#run) continue;
      // The probe has ended, so nothing is left to abort.
      this.#run = undefined;
      this.#end(failure);
    }
  }

  #end(failure: string): void {
    this.#clearRun();
    this.#schedule();
    this.#onResult(failure);
  }

  #schedule(): void {
    const { clock } = this.#platform;
    const intervalMs = Math.min(
      this.#spec.intervalMs,
      clock.nowMs() < this.#shortIntervalUntilMs ? SHORT_INTERVAL_MS : Infinity,
    );
    clock.arm(this.#timer, Math.max(0, this.#beganMs + intervalMs - clock.nowMs()));
  }
}
