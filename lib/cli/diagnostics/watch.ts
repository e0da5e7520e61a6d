/** Implements `serf status -watch`, which polls the agent and reconnects if the agent restarts. */
import { sleep } from "../../support/timing.ts";
import { errorText } from "../../base/error_text.ts";
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Diagnosis } from "../../doctor/finding.ts";
import type { AgentReport } from "../../report/report.ts";
import { CLIENT_CLOSED, type RpcClient } from "../../rpc/rpc_client.ts";
import type { CommandContext } from "../command.ts";
import { interruptible } from "../interruptible.ts";
import { paintFor } from "../paint.ts";
import { connectToAgent } from "../rpc_options.ts";
import { hashicorpReport, isHashicorp } from "./agent_reports.ts";
import { WatchScreen } from "./watch_screen.ts";

/** The minimum delay between report requests. Also the interval at which the clock is redrawn. */
const WATCH_MS = 1_000;
/**
 * The minimum delay between report requests, as a multiple of the last request's duration. This keeps the requests
 * below 5% of the agent's time.
 */
const PAUSE_PER_REPORT = 20;
/** If a report takes longer than this, assume that the agent is paused or its host is down. */
const REPORT_MS_MAX = 5_000;
/** The timeout for a diagnosis, which should take at most 10 s. */
const SEARCH_MS_MAX = 30_000;
/** The interval between diagnoses. It is long because each diagnosis makes the members test their connections. */
const FINDINGS_MS = 60_000;
/** How soon to run a diagnosis after the number of failed members changes. */
const FINDINGS_AFTER_CHANGE_MS = 5_000;

/** The escape sequences that move the cursor to the top left corner and clear a line. */
const HOME = "\x1b[H";
const CLEAR_LINE = "\x1b[2K";

/** The parts of a diagnosis that the screen shows. */
type Problems = Pick<Diagnosis, "findings" | "notes">;

/** The requests to send to the agent. They depend on whether the agent is ours or HashiCorp's. */
export interface Questions {
  report(client: RpcClient): Promise<AgentReport>;
  problems(client: RpcClient): Promise<Problems>;
}

/** The requests for our own agents. */
export const OWN_QUESTIONS: Questions = {
  report: (client) => client.report(),
  problems: (client) => client.diagnose(false),
};

export function hashicorpQuestions(clock: Pick<Clock, "wallMs">): Questions {
  return {
    report: (client) => hashicorpReport(client, clock.wallMs()),
    // HashiCorp's agents cannot run a diagnosis, and querying all members every minute would be too expensive.
    problems: () => Promise.resolve({ findings: [] }),
  };
}

/** Shows the cluster's state until the user quits. @param client an open connection to the agent. */
export async function watchStatus(
  client: RpcClient,
  questions: Questions,
  context: CommandContext,
): Promise<number> {
  // Make the first request before opening the screen, so that an error is printed the usual way.
  const first = await questions.report(client);
  return await new Watch(client, questions, context, first).run();
}

class Watch {
  /** Chosen again after each reconnect, because a different Serf implementation may now be listening. */
  #questions: Questions;
  readonly #context: CommandContext;
  readonly #screen = new WatchScreen();
  /** Undefined after the connection was lost. */
  #client: RpcClient | undefined;
  #report: AgentReport;
  #reportAtMs: number;
  #fault = "";
  #problems: Problems = { findings: [] };
  #findingsDueMs = 0;
  /** False once the user quits. Requests that finish later must not draw over the restored terminal. */
  #isOpen = true;

  constructor(client: RpcClient, questions: Questions, context: CommandContext, report: AgentReport) {
    this.#client = client;
    this.#questions = questions;
    this.#context = context;
    this.#report = report;
    this.#reportAtMs = context.platform.clock.wallMs();
  }

  async run(): Promise<number> {
    const { platform } = this.#context;
    const { promise: quit, resolve } = Promise.withResolvers<number>();
    const close = platform.ui.openScreen((text) => {
      if (text === null || this.#screen.onInput(text)) resolve(0);
      else this.#draw();
    });
    try {
      const work = () => Promise.race([quit, this.#tick(), this.#followReports(), this.#followFindings()]);
      // Catch all three signals, because the terminal must be restored before the process exits.
      return await interruptible(platform, () => 0, work, ["SIGINT", "SIGTERM", "SIGHUP"]);
    } finally {
      this.#isOpen = false;
      close();
    }
  }

  #draw(): void {
    if (!this.#isOpen) return;
    const { platform } = this.#context;
    const { ui, clock } = platform;
    const watched = {
      report: this.#report,
      findings: this.#problems.findings,
      notes: this.#problems.notes ?? [],
      atMs: this.#reportAtMs,
      fault: this.#fault,
    };
    const lines = this.#screen.lines(watched, clock.wallMs(), ui.size!, paintFor(platform));
    ui.out(HOME + lines.map((line) => CLEAR_LINE + line).join("\r\n"));
  }

  /** Draws every second, until the terminal is closed. */
  async #tick(): Promise<number> {
    const { clock, ui } = this.#context.platform;
    while (ui.isOpen) {
      this.#draw();
      await sleep(clock, WATCH_MS);
    }
    return 0;
  }

  async #followReports(): Promise<never> {
    const { clock } = this.#context.platform;
    for (let tookMs = 0;;) {
      await sleep(clock, Math.max(WATCH_MS, PAUSE_PER_REPORT * tookMs));
      const beginMs = clock.nowMs();
      try {
        this.#onReport(await this.#nextReport());
        tookMs = clock.nowMs() - beginMs;
      } catch (error) {
        this.#client?.close();
        this.#client = undefined;
        const text = errorText(error);
        this.#fault = text === CLIENT_CLOSED ? "the connection was closed" : text;
        tookMs = 0;
      }
      this.#draw();
    }
  }

  async #nextReport(): Promise<AgentReport> {
    if (this.#client === undefined) {
      this.#client = await connectToAgent(this.#context);
      const stats = await this.#ask(this.#client, (client) => client.stats(), REPORT_MS_MAX);
      this.#questions = isHashicorp(stats) ? hashicorpQuestions(this.#context.platform.clock) : OWN_QUESTIONS;
    }
    return await this.#ask(this.#client, this.#questions.report, REPORT_MS_MAX);
  }

  /** Sends a request. If there is no reply within `limitMs`, closes the connection to make the request fail. */
  async #ask<T>(client: RpcClient, question: (client: RpcClient) => Promise<T>, limitMs: number): Promise<T> {
    const { clock } = this.#context.platform;
    const deadline = new Timer(() => client.close());
    clock.arm(deadline, limitMs);
    try {
      return await question(client);
    } finally {
      clock.disarm(deadline);
    }
  }

  #onReport(report: AgentReport): void {
    const { clock } = this.#context.platform;
    const failed = ({ members }: AgentReport) => members.filter(({ status }) => status === "failed").length;
    if (failed(report) !== failed(this.#report)) {
      this.#findingsDueMs = Math.min(this.#findingsDueMs, clock.nowMs() + FINDINGS_AFTER_CHANGE_MS);
    }
    this.#report = report;
    this.#reportAtMs = clock.wallMs();
    this.#fault = "";
  }

  /** Uses a separate connection, because an agent handles each connection's requests one at a time. */
  async #followFindings(): Promise<never> {
    const { clock } = this.#context.platform;
    for (;;) {
      if (this.#fault === "" && clock.nowMs() >= this.#findingsDueMs) {
        this.#findingsDueMs = clock.nowMs() + FINDINGS_MS;
        try {
          const client = await connectToAgent(this.#context);
          this.#problems = await this.#ask(client, this.#questions.problems, SEARCH_MS_MAX)
            .finally(() => client.close());
        } catch {
          // Either the agent is down, which the next report will show, or the token doesn't permit a diagnosis.
        }
      }
      await sleep(clock, WATCH_MS);
    }
  }
}
