/** Implements the `Ui` interface on Deno, writing to standard output and standard error. */
import { attempt } from "../../base/attempt.ts";
import { BROKEN_PIPE_CODE, DirectOutput, type Output, type SyncWriter } from "./output.ts";
import type { TerminalSize, Ui } from "../platform.ts";
import { type AsyncWriter, QueuedOutput } from "./queued_output.ts";
import { openScreen } from "./screen.ts";

/** Standard output, or a test object that replaces it. An object without `isTerminal` is not a terminal. */
type StandardOutput = SyncWriter & AsyncWriter & { isTerminal?(): boolean };

/**
 * Writes to standard output and standard error. After the reader has closed the pipe, nothing more is written. After
 * another error, such as a full disk, only the text that failed is lost.
 */
export class DenoUi implements Ui {
  readonly #stdout: StandardOutput;
  readonly #stderr: SyncWriter & AsyncWriter;
  readonly #direct: DirectOutput;
  #out: Output;
  readonly #err: DirectOutput;
  #queued: QueuedOutput | undefined;
  #queuedErr: QueuedOutput | undefined;
  #closeScreen: (() => void) | undefined;

  constructor(out: StandardOutput = Deno.stdout, err: SyncWriter & AsyncWriter = Deno.stderr) {
    this.#stdout = out;
    this.#stderr = err;
    this.#direct = new DirectOutput(out);
    this.#out = this.#direct;
    this.#err = new DirectOutput(err);
  }

  out(text: string): void {
    this.#out.write(text);
  }

  err(text: string): void {
    // An unexpected error ends the program. Its message must stay on the terminal.
    this.#closeScreen?.();
    (this.#queuedErr ?? this.#err).write(text);
  }

  queueOut(): void {
    this.#queued ??= new QueuedOutput(this.#stdout);
    this.#out = this.#queued;
    this.#queuedErr ??= new QueuedOutput(this.#stderr);
  }

  async flush(): Promise<void> {
    await Promise.all([this.#queued?.flush(), this.#queuedErr?.flush()]);
  }

  get waitingMs(): number {
    return this.#queued?.waitingMs ?? 0;
  }

  get isOpen(): boolean {
    return !this.#out.ended;
  }

  get isTerminal(): boolean {
    return this.#stdout.isTerminal?.() ?? false;
  }

  get isJournal(): boolean {
    const stream = Deno.env.get("JOURNAL_STREAM");
    if (stream === undefined) return false;
    // Child processes inherit JOURNAL_STREAM, even if their output is redirected. So check the output itself.
    // `fstatSync` would delay the start, because Deno 2.9 has to compile `node:fs` first.
    const output = attempt(() => Deno.statSync("/proc/self/fd/1"));
    return output !== undefined && stream === `${output.dev}:${output.ino}`;
  }

  get size(): TerminalSize | undefined {
    if (!this.isTerminal) return undefined;
    const { columns, rows } = Deno.consoleSize();
    // A terminal without a window has the size 0, for example if a script runs `ssh -tt` or `docker exec -t`.
    return { columns: columns || 80, rows: rows || 24 };
  }

  openScreen(onInput: (text: string | null) => void): () => void {
    this.#closeScreen = openScreen((text) => this.out(text), onInput);
    return this.#closeScreen;
  }

  exitCode(code: number): number {
    // Only an agent queues its output. An agent does not need a reader, so a closed pipe does not change its exit code.
    const isBroken = this.#queued === undefined && (this.#direct.isBroken || this.#err.isBroken);
    return isBroken ? BROKEN_PIPE_CODE : code;
  }
}
