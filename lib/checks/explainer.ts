/**
 * Collects diagnostics while a health check is failing. Periodically runs the check's `explain` command, and keeps the
 * last lines of its output.
 */
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { formatGoDuration } from "../base/go_duration.ts";
import { decodeProcessLine, HELD_TEXT, PROCESS_LINE_START } from "../app_contract/process_line.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Explanation } from "../report/service_checks.ts";
import type { Platform } from "../platform/platform.ts";
import { readableOutput } from "../support/last_line.ts";
import { OutputTail } from "../support/output_tail.ts";

const TIMEOUT_MS = 5_000;
/** Minimum interval between runs, from start to start. A check can fail five times a second. */
const THROTTLE_MS = 3_000;
const HURRIED_THROTTLE_MS = 1_000;
/** The interval between runs while a failure is new, and once it is older than NEW_FAILURE_MS. */
const EARLY_INTERVAL_MS = 10_000;
const LATE_INTERVAL_MS = 60_000;
const NEW_FAILURE_MS = 120_000;
const OUTPUT_BYTES_MAX = 4_096;
const LINES_MAX = 20;
const LINE_LENGTH_MAX = 300;

type ExplainerPlatform = Pick<Platform, "clock" | "runScript">;

/** At most one command runs at a time, even if it cannot be killed. Requests that come too soon are delayed. */
export class Explainer {
  /** The result of the last run. */
  newest: Explanation | undefined = undefined;
  /** The monotonic start time of the service's process. Defined only if the last run reported it as running or held. */
  processStartedMs: number | undefined = undefined;
  /** The process's latest exits according to the last run, and when that run began. The times are monotonic. */
  processExits: { readonly atMs: readonly number[]; readonly askedMs: number } | undefined = undefined;
  readonly #command: string;
  readonly #onResult: () => void;
  readonly #platform: ExplainerPlatform;
  readonly #due = new Timer(() => this.#beginIfDue());
  readonly #timeout = new Timer(() => this.#end(`timed out after ${formatGoDuration(TIMEOUT_MS)}`));
  /** The run in progress. */
  #run: { readonly abort: AbortController; readonly output: OutputTail } | undefined = undefined;
  #beganMs = -Infinity;
  #hasProcess = false;
  /** Defined while a run is requested: how long after the start of the last run it may begin. */
  #throttleMs: number | undefined = undefined;
  /** Undefined while the explanation doesn't need refreshing. */
  #failingSinceMs: number | undefined = undefined;

  /** @param command "" if the check has no `explain` command, in which case nothing runs. */
  constructor(command: string, platform: ExplainerPlatform, onResult: () => void) {
    this.#onResult = onResult;
    this.#command = command;
    this.#platform = platform;
  }

  /** Explains the failure that began at the given monotonic time, and refreshes the explanation periodically. */
  follow(failingSinceMs: number): void {
    this.#failingSinceMs = failingSinceMs;
    const isExplained = this.#beganMs >= failingSinceMs && (this.newest ?? this.#run) !== undefined;
    if (isExplained) this.#beginIfDue();
    else this.request();
  }

  /** Stops refreshing, but keeps the last result. */
  pause(): void {
    this.#failingSinceMs = undefined;
  }

  /** Requests a new run as soon as possible. A run that is already in progress does not count. */
  request(): void {
    if (this.#command !== "") this.#throttleMs ??= THROTTLE_MS;
    this.#beginIfDue();
  }

  /** Like {@linkcode request}, for the few seconds in which a rollout's verdict depends on the result. */
  hurry(): void {
    if (this.#command !== "") this.#throttleMs = HURRIED_THROTTLE_MS;
    this.#beginIfDue();
  }

  /** Kills the command, and discards the result and any pending request. */
  clear(): void {
    this.#platform.clock.disarm(this.#due);
    this.#platform.clock.disarm(this.#timeout);
    this.#run?.abort.abort();
    this.#run = undefined;
    this.#throttleMs = undefined;
    this.#failingSinceMs = undefined;
    this.newest = undefined;
    this.processStartedMs = undefined;
    this.processExits = undefined;
  }

  #beginIfDue(): void {
    const intervalMs = this.#intervalMs();
    if (intervalMs === undefined || this.#hasProcess) return;
    const { clock } = this.#platform;
    const waitMs = this.#beganMs + intervalMs - clock.nowMs();
    if (waitMs > 0) clock.arm(this.#due, waitMs);
    else void this.#runCommand();
  }

  /** The interval between the last run and the next, from start to start. Undefined if no run is needed. */
  #intervalMs(): number | undefined {
    if (this.#throttleMs !== undefined) return this.#throttleMs;
    if (this.#failingSinceMs === undefined || this.#command === "") return undefined;
    return this.#beganMs - this.#failingSinceMs < NEW_FAILURE_MS ? EARLY_INTERVAL_MS : LATE_INTERVAL_MS;
  }

  async #runCommand(): Promise<void> {
    const { clock } = this.#platform;
    const run = { abort: new AbortController(), output: new OutputTail(OUTPUT_BYTES_MAX) };
    this.#run = run;
    this.#beganMs = clock.nowMs();
    this.#throttleMs = undefined;
    this.#hasProcess = true;
    clock.arm(this.#timeout, TIMEOUT_MS);
    const onOutput = (chunk: Uint8Array) => run.output.write(chunk);
    const options = { env: {}, input: NO_BYTES, onOutput, abort: run.abort.signal, isUnlisted: true };
    const failure = await this.#platform.runScript(this.#command, options)
      .then(({ failure }) => failure, errorText);
    this.#hasProcess = false;
    // `systemctl status` exits with 3 for a dead service, so report a failure only if there was no output.
    const noOutputText = failure === undefined ? "printed nothing" : `failed: ${failure}`;
    if (run === this.#run) this.#end(linesOf(run.output).length === 0 ? noOutputText : "");
    this.#beginIfDue();
  }

  /** @param remark what is wrong with the command itself; "" if nothing is. */
  #end(remark: string): void {
    const { clock } = this.#platform;
    const { abort, output } = this.#run!;
    clock.disarm(this.#timeout);
    if (this.#hasProcess) abort.abort();
    this.#run = undefined;
    const lines = [...linesOf(output), ...remark === "" ? [] : [`(the 'explain' command ${remark})`]];
    const process = decodeProcessLine(lines.at(-1) ?? "");
    const atMs = clock.wallMs();
    this.newest = process === undefined ? { atMs, lines: lines.slice(-LINES_MAX).map(shortened) } : {
      atMs,
      lines: [PROCESS_LINE_START + process.text, ...lines.slice(-LINES_MAX, -1)].map(shortened),
      process: process.state,
    };
    const isOnItsWay = process?.state === "running" || process?.text === HELD_TEXT;
    this.processStartedMs = isOnItsWay ? clock.nowMs() - process.ageMs : undefined;
    const exitsMs = process?.exitAgesMs?.map((ageMs) => clock.nowMs() - ageMs);
    this.processExits = exitsMs && { atMs: exitsMs, askedMs: this.#beganMs };
    this.#onResult();
  }
}

/**
 * Preserves indentation. Doesn't redact the command's arguments, because they contain the service name, which also
 * appears in its log.
 */
function linesOf(output: OutputTail): string[] {
  const bytes = output.bytes();
  const lines = readableOutput(bytes, []).toWellFormed().split("\n")
    .map((line) => line.replaceAll("\t", "  ").trimEnd()).filter((line) => line !== "");
  const isFirstCut = output.total > bytes.length && lines.length > 1;
  return lines.slice(isFirstCut ? 1 : 0);
}

function shortened(line: string): string {
  return line.length > LINE_LENGTH_MAX ? `${line.slice(0, LINE_LENGTH_MAX).toWellFormed()}...` : line;
}
