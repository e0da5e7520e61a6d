/** Runs one round of a diagnosis: asks other agents to run tests, then collects their results. */
import type { Clock } from "../../base/ports.ts";
import type { AgentReport } from "../../report/report.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { ReportRequests } from "./report_requests.ts";

/** Delay before querying an agent again. Agents answer at most ten requests per second. */
const REPEAT_MS = 400;
/** Allowance for rounding and clock drift when comparing durations measured on different hosts. */
const TOLERANCE_MS = 50;

export interface Assignment {
  readonly name: string;
  /** The members that the agent should test. */
  readonly links: readonly string[];
  /** The round-trip time to the agent; 0 if it is unknown. */
  readonly roundTripMs: number;
  /** Whether to retry a failed request once. */
  readonly isRetried: boolean;
}

export interface RoundOptions {
  readonly clock: Clock;
  readonly requests: ReportRequests;
  /** The time that an agent normally needs for its tests. */
  readonly testMs: number;
  /** The round's deadline, in monotonic time. */
  readonly endMs: number;
  /**
   * Called with each report as it arrives.
   * @returns the part of the report to keep.
   */
  readonly onReport: (report: AgentReport) => AgentReport;
}

export interface RoundResult {
  /** The reports collected after the test period, in the same order as the assignments. */
  readonly reports: readonly AgentReport[];
  /** Agents that did not answer or did not finish their tests. Excludes agents that don't support reports. */
  readonly unfinished: readonly string[];
}

export class TestRound {
  readonly #options: RoundOptions;
  readonly #reports = new Map<string, AgentReport>();
  readonly #finished = new Set<string>();

  constructor(options: RoundOptions) {
    this.#options = options;
  }

  /** Runs the round. Agents are polled independently, so a slow agent doesn't hold up the others. */
  async run(assignments: readonly Assignment[]): Promise<RoundResult> {
    const { clock, endMs } = this.#options;
    const all = Promise.all(assignments.map((each) => this.#follow(each)));
    await waitAtMost(clock, all, Math.max(0, endMs - clock.nowMs()));
    const names = assignments.map(({ name }) => name);
    return {
      reports: names.flatMap((name) => this.#reports.get(name) ?? []),
      unfinished: names.filter((name) => !this.#finished.has(name)),
    };
  }

  async #follow(assignment: Assignment): Promise<void> {
    const { clock, testMs } = this.#options;
    const { name, links, roundTripMs } = assignment;
    const sentMs = clock.nowMs();
    if (await this.#ask(assignment, links) === undefined) return;
    const answeredMs = clock.nowMs();
    // Schedule the next request so that it arrives just as the other agent finishes its tests. A TCP request takes two
    // round trips, so send it that much earlier than `answeredMs + testMs`.
    const dueMs = Math.max(sentMs, answeredMs - 2 * roundTripMs) + testMs;
    await sleep(clock, Math.max(0, dueMs - answeredMs));
    for (;;) {
      const elapsedMs = clock.nowMs() - answeredMs - TOLERANCE_MS;
      const report = await this.#ask(assignment, []);
      if (report === undefined) return;
      this.#reports.set(name, report);
      // If the agent restarted in the meantime, its test results are lost.
      if (report.writtenAtMs - report.startedAtMs < elapsedMs) return;
      // Check whether our tests have finished. Ignore work that started after our request, since that work belongs to
      // another diagnosis.
      if ((report.pendingMs ?? -Infinity) < elapsedMs) return void this.#finished.add(name);
      await sleep(clock, REPEAT_MS);
    }
  }

  async #ask({ name, isRetried }: Assignment, links: readonly string[]): Promise<AgentReport | undefined> {
    const { clock, requests, endMs, onReport } = this.#options;
    for (let triesLeft = isRetried ? 2 : 1; triesLeft > 0 && clock.nowMs() < endMs; triesLeft--) {
      const sentMs = clock.nowMs();
      const report = await requests.ask(name, links);
      if (report !== undefined) return onReport(report);
      if (!requests.hasFailed(name)) return void this.#finished.add(name);
      if (triesLeft > 1) await sleep(clock, Math.max(0, sentMs + REPEAT_MS - clock.nowMs()));
    }
    return undefined;
  }
}
