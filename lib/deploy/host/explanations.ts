/** Collects diagnostics when a health check fails during a deployment, using the check's `explain` command. */
import type { Clock } from "../../base/ports.ts";
import type { HostServices } from "../../checks/host_services.ts";
import { sleep } from "../../support/timing.ts";
import { countedChecks } from "./counted_checks.ts";
import type { Run } from "./run.ts";

/** The `explain` command starts within 3 s, and then runs for at most 5 s. */
const EXPLAIN_MS = 8_500;
const POLL_MS = 100;

export class Explanations {
  readonly #clock: Clock;
  readonly #services: HostServices;
  readonly #waiting = new WeakSet<Run>();
  readonly #settled = new WeakSet<Run>();
  readonly #blamed = new WeakMap<Run, string | undefined>();

  constructor(clock: Clock, services: HostServices) {
    this.#clock = clock;
    this.#services = services;
  }

  /** True while {@linkcode fetch} is waiting for this run's explanation. */
  isDue(run: Run): boolean {
    return this.#waiting.has(run) && !this.#settled.has(run);
  }

  /** Records which check the run's status names, if any, so that another check's output doesn't appear under that name. */
  blame(run: Run, check: string | undefined): void {
    this.#blamed.set(run, check);
  }

  /** Attaches the output that made the run fail. Fetching more would only delay the rollback. */
  settle(run: Run, lines: readonly string[]): void {
    this.#settled.add(run);
    run.explain(lines);
  }

  /** Reruns the `explain` command and attaches its output to the run. Earlier output may describe another version. */
  async fetch(run: Run): Promise<void> {
    const failing = () => {
      const all = countedChecks(this.#services, run.scope.checks)
        .filter(({ status, canExplain }) => status === "failing" && canExplain);
      const blamed = all.find(({ name }) => name === this.#blamed.get(run));
      return blamed ? [blamed] : all;
    };
    if (this.isDue(run) || this.#settled.has(run) || failing().length === 0) return;
    const askedAtMs = this.#clock.wallMs();
    const endMs = this.#clock.nowMs() + EXPLAIN_MS;
    const newest = () => failing().find(({ explanation }) => explanation && explanation.atMs >= askedAtMs);
    this.#waiting.add(run);
    this.#services.explain(run.scope.checks);
    while (
      newest() === undefined && failing().length > 0 && this.#clock.nowMs() < endMs && !run.interruption
    ) {
      await sleep(this.#clock, POLL_MS);
    }
    const lines = newest()?.explanation?.lines;
    if (lines !== undefined && !this.#settled.has(run)) run.explain(lines);
    this.#waiting.delete(run);
  }
}
