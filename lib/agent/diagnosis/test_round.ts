/** One round of a diagnosis: other agents are asked to run tests, and then for a report with the results. */
import type { Clock } from "../../base/ports.ts";
import type { AgentReport } from "../../report/report.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { ReportRequests } from "./report_requests.ts";

/** The pause before an agent is asked again. An agent answers ten requests a second. */
const REPEAT_MS = 400;
/** Allows for rounding and drift when two hosts measure the same period. */
const TOLERANCE_MS = 50;

export interface Assignment {
  readonly name: string;
  /** The members to which the agent tests its links. */
  readonly links: readonly string[];
  /** The round-trip time to the agent; 0 if it is unknown. */
  readonly roundTripMs: number;
  /** True if a failed request is made a second time. */
  readonly isRetried: boolean;
}

export interface RoundOptions {
  readonly clock: Clock;
  readonly requests: ReportRequests;
  /** The time that an agent normally needs for its tests. */
  readonly testMs: number;
  /** When the round ends at the latest, by the monotonic clock. */
  readonly endMs: number;
  /** Called with each report as it arrives. @returns what the round keeps of it. */
  readonly onReport: (report: AgentReport) => AgentReport;
}

export interface RoundResult {
  /** The reports that were written after the tests were due, in the order of the assignments. */
  readonly reports: readonly AgentReport[];
  /** The agents that did not answer, or did not finish their tests. An agent that never sends reports is not among them. */
  readonly unfinished: readonly string[];
}

export class TestRound {
  readonly #options: RoundOptions;
  readonly #reports = new Map<string, AgentReport>();
  readonly #finished = new Set<string>();

  constructor(options: RoundOptions) {
    this.#options = options;
  }

  /** Each agent has its own schedule, so a slow one neither delays the others nor has less time than they do. */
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
    // The tests began when the agent answered. That answer and the next request spend two round trips on the network.
    const dueMs = Math.max(sentMs, answeredMs - 2 * roundTripMs) + testMs;
    await sleep(clock, Math.max(0, dueMs - answeredMs));
    for (;;) {
      const elapsedMs = clock.nowMs() - answeredMs - TOLERANCE_MS;
      const report = await this.#ask(assignment, []);
      if (report === undefined) return;
      this.#reports.set(name, report);
      // The tests were lost if the agent restarted.
      if (report.writtenAtMs - report.startedAtMs < elapsedMs) return;
      // Work that is younger than our request belongs to another diagnosis.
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
