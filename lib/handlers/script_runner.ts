/** Runs one script for one event. See event-rules.md. */
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import { errorText } from "../base/error_text.ts";
import type { Platform } from "../platform/platform.ts";
import { formatGoDuration } from "../base/go_duration.ts";
import type { SerfEvent } from "../serf/events.ts";
import { decodeText } from "../wire/text.ts";
import { type EventHandler, NOT_NEEDED_CODE } from "./event_handler.ts";
import { LONG_MESSAGE_BYTES_MAX } from "../serf/options.ts";
import { RequestFault } from "../serf/queries/request_faults.ts";
import { explainFailure, lastLineOf } from "../support/last_line.ts";
import { nameScripts } from "./script_names.ts";
import { OutputTail } from "../support/output_tail.ts";
import { scriptEnvironment, scriptInput, type TaggedNode } from "./script_input.ts";
import type { RunWatcher } from "./script_queue.ts";

/**
 * The maximum size of a script's output in bytes. If the output is longer, only the end is kept. The limit for queries
 * is higher.
 */
const OUTPUT_BYTES_MAX = 8_192;
/** A script that runs longer than this triggers a warning, but keeps running. */
const SLOW_MS = 1_000;

export type ScriptPlatform = Pick<Platform, "clock" | "runScript">;

export interface Script extends Pick<EventHandler, "script" | "timeoutMs" | "restarts"> {
  /** True for an `only_if` command, whose output is never sent as a query response. */
  readonly isCondition?: boolean;
  /** True for a `prepare` command, whose output is never sent as a query response. */
  readonly isPreparation?: boolean;
  /** Called once the script's shell exists. From then on, the script runs unless the agent is killed. */
  readonly onSpawned?: (() => void) | undefined;
  /** Receives the shell's process ID. The script starts when the result has resolved. */
  readonly beforeRelease?: ((pid: number) => Promise<unknown> | undefined) | undefined;
  /** Called once the script is sure to run, even if the agent is killed. */
  readonly onReleased?: (() => void) | undefined;
}

export type ScriptWatcher = Partial<Pick<RunWatcher, "signal" | "env" | "onOutput">>;

type Log = (level: LogLevel, text: string, lines?: string) => void;

/** The result of {@linkcode runScriptFor}. */
export interface ScriptOutcome {
  /** The failure reason, such as `exit status 3`, or "" on success. */
  readonly failure: string;
  /**
   * True if an `only_if` command or a handler with `restarts` exited with {@linkcode NOT_NEEDED_CODE}. This is not a
   * failure.
   */
  readonly hasDeclined?: boolean;
  /** The last line that a failed script printed. "" if it printed nothing or succeeded. */
  readonly lastLine: string;
  /** The tail of the script's output so far, including standard error. */
  readonly output: OutputTail;
  /**
   * Resolves once the output has been logged and, for a query, sent. This can be after the script exits, if its
   * background processes are still writing.
   */
  readonly answered: Promise<void>;
}

/**
 * Maximum time to keep reading output from background processes after a script exits. For a query, reading also stops
 * {@linkcode ANSWER_MARGIN_MS} before the deadline.
 */
const LATE_OUTPUT_MS = 10_000;
/** The time allowed for a response to reach the query's sender. */
const ANSWER_MARGIN_MS = 250;
/** Output counts as complete once it has paused for this long, because daemons never close their output. */
const QUIET_MS = 1_000;

/**
 * Runs a handler's script for `event`. If the event is a query and the script succeeds, its output is the response.
 *
 * @param isStopped returns true once the agent has stopped. The script's result is then neither logged nor sent.
 * @param watcher can kill the script by aborting its signal. The abort reason is logged.
 * @returns the result, once the script has exited. Never rejects: errors are logged instead.
 */
export async function runScriptFor(
  event: SerfEvent,
  { script, timeoutMs, restarts, isCondition = false, isPreparation = false, ...callbacks }: Script,
  self: TaggedNode,
  platform: ScriptPlatform,
  logger: Logger,
  isStopped: () => boolean,
  watcher: ScriptWatcher = {},
): Promise<ScriptOutcome> {
  const abort = new AbortController();
  const onAbort = () => abort.abort(watcher.signal!.reason);
  watcher.signal?.addEventListener("abort", onAbort);
  const log = (level: LogLevel, text: string, lines?: string) => {
    if (!isStopped()) logger.log(level, text, lines);
  };
  const slow = new Timer(() => {
    log(LogLevel.warn, `agent: Script '${script}' slow, execution exceeding ${SLOW_MS / 1_000}s`);
  });
  const timeout = new Timer(() => {
    abort.abort(new Error(`ended after its timeout of ${formatGoDuration(timeoutMs)}`));
  });
  const output = new OutputTail(event.type === "query" ? LONG_MESSAGE_BYTES_MAX : OUTPUT_BYTES_MAX);
  let hasEnded = false;
  const startTimeout = () => {
    if (timeoutMs > 0 && !hasEnded) platform.clock.arm(timeout, timeoutMs);
  };
  // The wait for a stalled disk must not use up the script's time.
  const beforeRelease = callbacks.beforeRelease && ((pid: number) => {
    const ready = callbacks.beforeRelease!(pid);
    if (ready !== undefined) platform.clock.disarm(timeout);
    return ready?.then(startTimeout);
  });
  platform.clock.arm(slow, SLOW_MS);
  startTimeout();
  const fail = (failure: string) =>
    log(LogLevel.error, `agent: Error invoking script '${script}': ${failure}`);
  let failure: string;
  let outputEnd: Promise<void> | undefined;
  try {
    watcher.signal?.throwIfAborted();
    const result = await platform.runScript(script, {
      env: { ...scriptEnvironment(event, self), ...watcher.env?.() },
      input: scriptInput(event),
      onOutput: (chunk) => {
        output.write(chunk);
        watcher.onOutput?.(chunk);
      },
      abort: abort.signal,
      onStart: () => callbacks.onSpawned?.(),
      beforeRelease,
      onReleased: () => callbacks.onReleased?.(),
      // A handler's own command stays visible, as with HashiCorp's agent.
      isUnlisted: isCondition || isPreparation,
    });
    if (result.inputFailure !== undefined) {
      log(LogLevel.error, `Error writing payload: ${result.inputFailure}`);
    }
    if (result.cutOff !== undefined) log(LogLevel.warn, closedOutputText(result.cutOff));
    outputEnd = result.outputEnd;
    failure = abort.signal.aborted ? errorText(abort.signal.reason) : result.failure ?? "";
  } catch (error) {
    fail(errorText(error));
    reportNoResponse(event, errorText(error));
    return { failure: errorText(error), lastLine: "", output, answered: Promise.resolve() };
  } finally {
    hasEnded = true;
    platform.clock.disarm(slow);
    platform.clock.disarm(timeout);
    watcher.signal?.removeEventListener("abort", onAbort);
  }
  const hasDeclined = (restarts !== undefined || isCondition) && failure === `exit status ${NOT_NEEDED_CODE}`;
  if (hasDeclined) failure = "";
  const finish = () => {
    const bytes = reportOutput(script, event, output, log);
    if (isPreparation && failure === "") return;
    if (isCondition && failure === "") return hasDeclined ? reportNoResponse(event, "") : undefined;
    if (failure !== "" || output.total === 0) reportNoResponse(event, failure);
    if (failure !== "") {
      // This log line quotes the whole command, so masking its arguments in the output would hide nothing.
      fail(abort.signal.aborted ? failure : explainFailure(failure, output.bytes(), ""));
    } else if (bytes !== undefined && !isStopped()) respond(event, bytes, log);
    else if (event.type === "query" && output.total > LONG_MESSAGE_BYTES_MAX) {
      event.reportUnsent?.(`${RequestFault.tooMuchOutput} ${LONG_MESSAGE_BYTES_MAX} bytes`);
    }
  };
  if (outputEnd === undefined || failure !== "") {
    finish();
    const lastLine = failure === "" ? "" : lastLineOf(output.bytes(), script);
    return { failure, hasDeclined, lastLine, output, answered: Promise.resolve() };
  }
  return {
    failure,
    hasDeclined,
    lastLine: "",
    output,
    answered: untilComplete(outputEnd, output, event, platform.clock).then(finish),
  };
}

/** Tells a query's sender why there is no response. `failure` is "" if the script succeeded. */
function reportNoResponse(event: SerfEvent, failure: string): void {
  if (event.type !== "query") return;
  if (failure !== "") event.reportUnsent?.(`${RequestFault.failed}: ${failure}`);
  else if (event.isRequest) event.reportUnsent?.(RequestFault.declined);
}

/** The warning for a background process whose output was closed. See `cutOff` in lib/platform/platform.ts. */
export function closedOutputText(script: string): string {
  const name = nameScripts([script]).get(script);
  return `agent: Closed the output of a background process started by '${name}', because too many background processes have their output open. Redirect their output`;
}

/** Waits until the output is closed or goes quiet, or the time limit is reached. */
function untilComplete(
  outputEnd: Promise<void>,
  output: OutputTail,
  event: SerfEvent,
  clock: Clock,
): Promise<void> {
  const leftMs = event.type === "query"
    ? event.deadlineMs - ANSWER_MARGIN_MS - clock.nowMs()
    : LATE_OUTPUT_MS;
  const endMs = clock.nowMs() + Math.max(0, Math.min(leftMs, LATE_OUTPUT_MS));
  return new Promise((resolve) => {
    let total = output.total;
    const timer = new Timer(() => {
      const isQuiet = total > 0 && output.total === total;
      total = output.total;
      if (isQuiet || clock.nowMs() >= endMs) resolve();
      else wait();
    });
    const wait = () => clock.arm(timer, Math.min(QUIET_MS, endMs - clock.nowMs()));
    wait();
    void outputEnd.then(() => {
      clock.disarm(timer);
      resolve();
    });
  });
}

/** Logs the output of a script. @returns the output; undefined if it is empty or too long for a response. */
function reportOutput(
  script: string,
  event: SerfEvent,
  output: OutputTail,
  log: Log,
): Uint8Array | undefined {
  const bytes = output.bytes();
  const isWhole = output.total === bytes.length;
  if (!isWhole) {
    const result = event.type === "query" ? "too many for a response" : `truncated to ${bytes.length}`;
    log(LogLevel.warn, `agent: Script '${script}' generated ${output.total} bytes of output, ${result}`);
  }
  log(LogLevel.debug, `agent: Event '${event.type}' script output: `, decodeText(bytes, 0, bytes.length));
  return isWhole && bytes.length > 0 ? bytes : undefined;
}

function respond(event: SerfEvent, output: Uint8Array, log: Log): void {
  if (event.type !== "query") return;
  try {
    event.respond(output);
  } catch (error) {
    const cause = `failed to respond to key query: ${errorText(error)}`;
    log(LogLevel.warn, `agent: Failed to respond to query 'query: ${event.name}': ${cause}`);
  }
}
