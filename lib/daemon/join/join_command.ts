/**
 * Implements the `join_command` option, which runs a command to discover the addresses of agents to join.
 * See joining.md.
 */
import { explainFailure, lastLineOf } from "../../support/last_line.ts";
import { OutputTail } from "../../support/output_tail.ts";
import { nameScripts } from "../../handlers/script_names.ts";
import { closedOutputText, type ScriptPlatform } from "../../handlers/script_runner.ts";
import { waitAtMost } from "../../support/timing.ts";
import { encodeText } from "../../base/byte_text.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { errorText } from "../../base/error_text.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { addressesIn } from "./printed_addresses.ts";

const TIMEOUT_MS = 30_000;
/** How long to wait for a run. The OS cannot kill a process that is blocked on a broken disk or a lost NFS server. */
const WAIT_MS = 40_000;
/** The maximum length of the output, in characters. */
const OUTPUT_MAX = 65_536;
/** How many trailing bytes of standard error to keep. Its last line explains a failure. */
const ERROR_BYTES_MAX = 4_096;
/** The maximum number of addresses of one run. A join contacts 8 at a time, each for up to 10 s. */
const ADDRESSES_MAX = 256;
/** The maximum number of invalid lines to remember. They are remembered so that each is logged only once. */
const BAD_LINES_MAX = 100;
/** The maximum burst and average rate of log lines. A command can fail at each attempt for ever. */
const LINES_BURST = 5;
const LINES_PER_SECOND = 1 / 600;

/** Runs the command at each attempt to join. */
export class JoinCommand {
  readonly #command: string;
  readonly #platform: ScriptPlatform;
  readonly #log: LogLimiter;
  /** The name of the program, because arguments can contain secrets. */
  readonly #name: string;
  // At most BAD_LINES_MAX entries.
  readonly #badLines = new Set<string>();
  #abort = new AbortController();
  #isStopped = false;
  #running: Promise<readonly string[]> | undefined;

  constructor(command: string, platform: ScriptPlatform, logger: Logger) {
    this.#command = command;
    this.#platform = platform;
    this.#log = new LogLimiter(platform.clock, logger, LINES_BURST, LINES_PER_SECOND);
    this.#name = `join_command '${nameScripts([command]).get(command)}'`;
  }

  /**
   * Runs the command. If it is already running, waits for it to finish. If it fails, logs the failure and uses the
   * addresses that it had already printed.
   * @returns at least one address.
   * @throws {Error} if there is none, after {@linkcode WAIT_MS}, or after {@linkcode stop}. Reports for other hosts
   *   contain the message.
   */
  async addresses(): Promise<readonly string[]> {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    let addresses: readonly string[] | undefined;
    const run = this.#running.then((found) => {
      addresses = found;
    });
    await waitAtMost(this.#platform.clock, run, WAIT_MS);
    if (this.#isStopped) throw new Error("join_command was stopped");
    if (addresses === undefined) throw new Error("join_command has not exited");
    if (addresses.length === 0) throw new Error("join_command printed no address");
    return addresses;
  }

  /** Kills the command if it is running. */
  stop(): void {
    this.#isStopped = true;
    this.#abort.abort();
  }

  async #run(): Promise<readonly string[]> {
    if (this.#isStopped) return [];
    const { clock } = this.#platform;
    const abort = new AbortController();
    this.#abort = abort;
    const timer = new Timer(() => {
      abort.abort(new Error(`timed out after ${formatGoDuration(TIMEOUT_MS)}`));
    });
    const decoder = new TextDecoder();
    const errors = new OutputTail(ERROR_BYTES_MAX);
    let text = "";
    let failure: string;
    clock.arm(timer, TIMEOUT_MS);
    try {
      const result = await this.#platform.runScript(this.#command, {
        env: {},
        input: NO_BYTES,
        onOutput: (chunk) => {
          if (text.length <= OUTPUT_MAX) text += decoder.decode(chunk, { stream: true });
          if (text.length > OUTPUT_MAX) abort.abort(new Error(`stopped after ${OUTPUT_MAX} bytes of output`));
        },
        onErrorOutput: (chunk) => errors.write(chunk),
        abort: abort.signal,
      });
      if (result.cutOff !== undefined) this.#log.log(LogLevel.warn, closedOutputText(result.cutOff));
      failure = abort.signal.aborted ? errorText(abort.signal.reason) : result.failure ?? "";
    } catch (error) {
      failure = errorText(error);
    } finally {
      clock.disarm(timer);
    }
    if (this.#isStopped) return [];
    // If the command was killed, its last address may be incomplete.
    const end = abort.signal.aborted
      ? Math.max(...[..."\n\t ,"].map((one) => text.lastIndexOf(one)), 0)
      : undefined;
    const lines = text.slice(0, end).split("\n");
    const addresses = this.#addressesIn(lines, failure !== "");
    const lastError = lastLineOf(errors.bytes(), this.#command);
    if (failure !== "") this.#warn("failed", explainFailure(failure, errors.bytes(), this.#command));
    else if (addresses.length === 0 && lastError !== "") this.#warn("printed no address", lastError);
    return addresses;
  }

  #addressesIn(lines: readonly string[], hasFailed: boolean): string[] {
    const addresses = new Set<string>();
    for (const whole of lines) {
      const line = whole.replace(/(?:^|\s)#.*/, "").trim();
      const found = addressesIn(line, hasFailed);
      if (found === undefined) this.#onBadLine(line);
      for (const address of found ?? []) addresses.add(address);
    }
    if (addresses.size > ADDRESSES_MAX) {
      this.#warn(`printed ${addresses.size} addresses`, `only the first ${ADDRESSES_MAX} are used`);
    }
    return [...addresses].slice(0, ADDRESSES_MAX);
  }

  #onBadLine(line: string): void {
    const text = lastLineOf(encodeText(line), this.#command);
    if (this.#badLines.has(text) || this.#badLines.size === BAD_LINES_MAX) return;
    this.#badLines.add(text);
    this.#warn("printed a line that is not an address", text);
  }

  #warn(what: string, detail: string): void {
    this.#log.log(LogLevel.warn, `agent: ${this.#name} ${what}: ${detail}`);
  }
}
