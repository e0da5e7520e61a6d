/**
 * Displays rollout progress as a live status line. Without a terminal, writes one line per step to standard error
 * instead.
 */
import { REFUSAL_PREFIX } from "../../base/failure_output.ts";
import { printableLine } from "../../base/printable.ts";
import { lineKey } from "../../deploy/model/log_lines.ts";
import type { RolloutProgress, RunningHost } from "../../deploy/model/progress.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CommandContext } from "../command.ts";
import type { CommandResult } from "../command_result.ts";
import { readFormat } from "../output.ts";
import { paintFor, quotedLines } from "../paint.ts";
import { StatusLine } from "../status_line.ts";
import { nameWidth, progressText, resultLines } from "./rollout_text.ts";
import { sendingBar, sendingLine } from "./sending_text.ts";

/** The limit per host, because a service in a crash loop can print new lines forever. */
const EXPLAINED_LINES_MAX = 40;

type Steps = Pick<RolloutProgress, "results" | "running" | "waiting" | "sending">;

export class ProgressScreen {
  readonly #platform: Pick<Platform, "ui" | "env">;
  readonly #result: CommandResult;
  /** False if standard output is reserved for JSON. */
  readonly #isText: boolean;
  readonly #status: StatusLine;
  /** The last line printed for each topic. There are at most two topics per host. */
  readonly #told = new Map<string, string>();
  /** The `lineKey` of each `explain` line already shown, by host. */
  readonly #explained = new Map<string, ReadonlySet<string>>();
  #width = 0;
  #isSent = false;

  constructor({ platform, flags, result }: CommandContext) {
    this.#platform = platform;
    this.#result = result;
    this.#isText = readFormat(flags) === "text";
    this.#status = new StatusLine(platform.ui);
  }

  /** Makes room for these names in the first column. */
  expect(names: readonly string[]): void {
    this.#width = Math.max(this.#width, nameWidth(names));
  }

  /** @param steps its `results` must contain only the results that have not been shown yet. */
  show(steps: Steps, done: number, total: number): void {
    const { ui } = this.#platform;
    this.#status.hide();
    if (steps.sending !== undefined && !this.#isSent) this.#showSending(steps.sending);
    if (steps.sending?.isOver === false) return;
    for (const result of steps.results) {
      if (this.#isText) ui.out(`${resultLines(result, this.#width, paintFor(this.#platform)).join("\n")}\n`);
      else {this.tell(
          `step ${result.member}`,
          `${result.member}: ${result.status}${result.failure && ` (${result.failure})`}`,
        );}
    }
    this.tell("wait", steps.waiting);
    for (const host of steps.running) this.#explain(host);
    if (this.#isText && ui.isTerminal) {
      return this.#status.show(progressText(done, total, steps.running, ui.size?.columns));
    }
    for (const { member, step, failure, lastLine } of steps.running) {
      if (step !== "starting") this.tell(`step ${member}`, `${member}: ${step}${failure && ` (${failure})`}`);
      // The host's result line is about to give the same reason.
      if (step === "preparing" && lastLine.startsWith(REFUSAL_PREFIX)) continue;
      this.tell(`line ${member}`, lastLine && `${member}> ${lastLine}`);
    }
  }

  /** Writes a line to standard error, unless it is empty or repeats the topic's previous line. */
  tell(topic: string, line: string): void {
    if (this.#told.get(topic) === line) return;
    this.#told.set(topic, line);
    this.#status.hide();
    if (line !== "") this.#platform.ui.err(`${printableLine(line)}\n`);
  }

  close(): void {
    this.#status.hide();
  }

  #showSending(view: NonNullable<Steps["sending"]>): void {
    const { ui } = this.#platform;
    this.#isSent = view.isOver;
    for (const { member, failure } of view.lacking) {
      if (failure !== "") this.#result.warn(`${member} did not receive the files: ${failure}`);
    }
    if (!this.#isText || !ui.isTerminal) this.tell("sending", sendingLine(view));
    else if (view.isOver) ui.out(`${printableLine(sendingBar(view))}\n`);
    else this.#status.show(sendingBar(view));
  }

  /** Prints any new lines in a failing check's explanation. Lines that differ only in times or PIDs are not new. */
  #explain({ member, failure, explanation = [] }: RunningHost): void {
    const shown = this.#explained.get(member) ?? new Set();
    const lines = explanation.filter((line) => !shown.has(lineKey(line)));
    if (lines.length === 0 || shown.size >= EXPLAINED_LINES_MAX) return;
    this.#explained.set(member, new Set([...shown, ...lines.map(lineKey)]));
    const head = printableLine(`${member}: ${failure || "a check has failed"}. It explains:`);
    this.#platform.ui.err(`${[head, ...quotedLines(lines, paintFor(this.#platform))].join("\n")}\n`);
  }
}
