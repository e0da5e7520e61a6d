/** A child process with an empty environment. Its output can be read while it runs. */
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";

const POLL_MS = 10;

/** A running process. The test must wait until the process ends, or kill it. */
export class RunningChild {
  #stdout = "";
  #stderr = "";
  #hasEnded = false;
  readonly #child: Deno.ChildProcess;
  readonly #end: Promise<number>;

  constructor(program: string, args: readonly string[], directory: string) {
    this.#child = new Deno.Command(program, {
      args: [...args],
      cwd: directory,
      clearEnv: true,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const drained = Promise.all([
      this.#collect(this.#child.stdout, (text) => this.#stdout += text),
      this.#collect(this.#child.stderr, (text) => this.#stderr += text),
    ]);
    this.#end = Promise.all([this.#child.status, drained]).then(([status]) => {
      this.#hasEnded = true;
      return status.code;
    });
  }

  get pid(): number {
    return this.#child.pid;
  }

  get stdout(): string {
    return this.#stdout;
  }

  get stderr(): string {
    return this.#stderr;
  }

  /**
   * Waits until standard output has `text`. Kills the process and throws after `limitMs`.
   * @returns false when the process ended without that text.
   */
  async until(text: string, limitMs = PATIENCE_MS): Promise<boolean> {
    await this.#waitFor(`it prints ${text}`, limitMs, () => this.#hasEnded || this.#stdout.includes(text));
    return this.#stdout.includes(text);
  }

  /** Sends a signal, if the process still runs. */
  signal(signal: Deno.Signal): void {
    try {
      this.#child.kill(signal);
    } catch {
      // The process has already ended.
    }
  }

  /** Waits until the process has ended. Kills the process and throws after `limitMs`. @returns the exit code. */
  async ended(limitMs = PATIENCE_MS): Promise<number> {
    await this.#waitFor("it ends", limitMs, () => this.#hasEnded);
    return await this.#end;
  }

  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.#end;
  }

  async #waitFor(what: string, limitMs: number, condition: () => boolean): Promise<void> {
    await eventually(what, limitMs, condition, POLL_MS).catch(async (error) => {
      await this.kill();
      throw new Error(`${error.message}; printed so far:\n${this.#stdout}${this.#stderr}`);
    });
  }

  async #collect(stream: ReadableStream<Uint8Array>, add: (text: string) => void): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of stream) {
      add(decoder.decode(chunk, { stream: true }));
    }
  }
}
