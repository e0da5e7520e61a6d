/** Runs a single health check periodically. */
import { formatGoDuration } from "../base/go_duration.ts";
import { Timer } from "../base/timer_heap.ts";
import { BodyDiscarder } from "./body_discarder.ts";
import type { CheckSpec } from "./check_spec.ts";
import { probe, type ProbePlatform } from "./probes.ts";
import type { SearchTurns } from "./search_turns.ts";

/** Maximum check interval while a rollout is observing the service. */
const SHORT_INTERVAL_MS = 1_000;

/**
 * Every run produces a result within its timeout. At most one probe runs at a time. If a probe cannot be killed, for
 * example because it is blocked on a dead disk, later runs wait for it and time out.
 */
export class CheckRunner {
  readonly #spec: CheckSpec;
  readonly #platform: ProbePlatform;
  readonly #turns: SearchTurns;
  readonly #onResult: (failure: string) => void;
  readonly #bodies: BodyDiscarder;
  /** Times out the current run, or starts the next run. */
  readonly #timer = new Timer(() => {
    if (this.#run === undefined) this.#begin();
    else this.#end(`no result within ${formatGoDuration(this.#spec.timeoutMs)}`);
  });
  /** The run in progress. */
  #run: AbortController | undefined = undefined;
  #beganMs = 0;
  #shortIntervalUntilMs = -Infinity;
  #isProbing = false;
  #nextResult: PromiseWithResolvers<void> | undefined = undefined;

  /** @param onResult receives the failure reason, or "" if the run passed. */
  constructor(
    spec: CheckSpec,
    platform: ProbePlatform,
    turns: SearchTurns,
    onResult: (failure: string) => void,
  ) {
    this.#spec = spec;
    this.#platform = platform;
    this.#turns = turns;
    this.#onResult = onResult;
    this.#bodies = new BodyDiscarder(platform.clock, spec.intervalMs);
  }

  /** Aborts any current run and starts a new one. Resolves when it has a result, or on {@linkcode stop}. */
  runNow(): Promise<void> {
    this.#begin();
    this.#nextResult ??= Promise.withResolvers();
    return this.#nextResult.promise;
  }

  /** Shortens the check interval for the next `forMs`. */
  shortenInterval(forMs: number): void {
    this.#shortIntervalUntilMs = this.#platform.clock.nowMs() + forMs;
    if (this.#run === undefined) this.#schedule();
  }

  stop(): void {
    this.#turns.remove(this.#onTurn);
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
    this.#platform.clock.disarm(this.#timer);
    this.#run?.abort();
    this.#run = undefined;
    this.#turns.take(this.#spec, this.#onTurn);
  }

  readonly #onTurn = (): void => {
    const { clock } = this.#platform;
    this.#run = new AbortController();
    this.#beganMs = clock.nowMs();
    clock.arm(this.#timer, this.#spec.timeoutMs);
    void this.#probe();
  };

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
      this.#turns.release(this.#onTurn);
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
