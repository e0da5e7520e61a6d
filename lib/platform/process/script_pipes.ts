/** Writes to a script's standard input and reads its output. */
import { systemErrorText } from "../go_errors.ts";
import { pause, within } from "../waiting.ts";

/** The capacity of a pipe. Many scripts do not read their input. That is not an error if the input fits into the pipe. */
const PIPE_BYTES = 65_536;

/** How long a script's background processes can still read its input after the script has exited. */
const INPUT_GRACE_MS = 50;

/** Writes the whole standard input of a script. */
export class ScriptInput {
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  readonly #outcome: Promise<string | undefined>;

  /** @param input never rejects. */
  constructor(stream: WritableStream<Uint8Array>, input: Promise<Uint8Array>) {
    this.#writer = stream.getWriter();
    this.#writer.closed.catch(() => {});
    this.#outcome = input.then((bytes) => this.#write(bytes));
  }

  /** Resolves when the write has ended or failed. */
  get written(): Promise<unknown> {
    return this.#outcome;
  }

  /** Returns Go's error text if the input could not be written, else undefined. Call it when the script has ended. */
  async finish(): Promise<string | undefined> {
    const failure = await within(INPUT_GRACE_MS, this.#outcome, "write |1: broken pipe");
    this.#writer.abort().catch(() => {});
    return failure;
  }

  async #write(bytes: Uint8Array): Promise<string | undefined> {
    try {
      // Deno 2.4 reports a failed write only when the stream is closed.
      await Promise.all([this.#writer.write(bytes), this.#writer.close()]);
      return undefined;
    } catch (error) {
      return bytes.length <= PIPE_BYTES ? undefined : `write |1: ${systemErrorText(error)}`;
    }
  }
}

/** Output beyond this size is read slowly, so that a script cannot use all of the agent's CPU time. */
const UNTHROTTLED_BYTES = 4_194_304;
/** The pause after each read beyond {@linkcode UNTHROTTLED_BYTES}. One read returns at most 64 KiB. */
const THROTTLE_PAUSE_MS = 10;

/**
 * How long a script counts as running after its shell has ended, while background processes keep its output open. Some
 * write a little longer than the shell runs, such as the `tee` of `> >(tee log)`.
 */
const OUTPUT_GRACE_MS = 100;
/**
 * The agent waits for {@linkcode OUTPUT_GRACE_MS} in steps of this length. It reads the pipe between the steps. With a
 * single long timer, a busy agent could find that the time is over before it has read the pipe.
 */
const GRACE_STEP_MS = 10;

/**
 * The maximum number of outputs that background processes keep open after the end of their shells. Each output uses one
 * or two file descriptors.
 */
const LINGERING_OUTPUTS_MAX = 64;
/** The lingering outputs, least recently active first. */
const lingering = new Set<ScriptOutput>();

/**
 * Reads a script's output until all processes have closed it. Closing the pipe earlier would kill a
 * background process that writes to it. That happens only if there are too many of them: see {@linkcode closeQuietest}.
 */
export class ScriptOutput {
  readonly script: string;
  readonly #readers: readonly ReadableStreamDefaultReader<Uint8Array>[];
  readonly #closed: Promise<void>;
  #isClosed = false;

  /** @param pipes each with the function that receives its data. */
  constructor(
    script: string,
    pipes: readonly (readonly [ReadableStream<Uint8Array>, (chunk: Uint8Array) => void])[],
  ) {
    this.script = script;
    this.#readers = pipes.map(([stream]) => stream.getReader());
    const ends = this.#readers.map((reader, index) => this.#read(reader, pipes[index]![1]));
    this.#closed = Promise.allSettled(ends).then(() => {
      this.#isClosed = true;
      lingering.delete(this);
    });
  }

  /**
   * Waits a short time for the end of the output. Call it when the shell has ended.
   * @returns undefined if the output has ended. `end` resolves when the output ends. `cutOff` is a script whose output
   *   this call has closed, because of {@linkcode LINGERING_OUTPUTS_MAX}.
   */
  async finish(): Promise<{ readonly end: Promise<void>; readonly cutOff: string | undefined } | undefined> {
    for (let waitedMs = 0; waitedMs < OUTPUT_GRACE_MS && !this.#isClosed; waitedMs += GRACE_STEP_MS) {
      await within(GRACE_STEP_MS, this.#closed, undefined);
    }
    if (this.#isClosed) return undefined;
    const cutOff = lingering.size === LINGERING_OUTPUTS_MAX ? closeQuietest() : undefined;
    lingering.add(this);
    return { end: this.#closed, cutOff };
  }

  /** Closes the pipes. A process that writes to them then gets SIGPIPE. */
  close(): void {
    lingering.delete(this);
    for (const reader of this.#readers) reader.cancel().catch(() => {});
  }

  async #read(
    reader: ReadableStreamDefaultReader<Uint8Array>,
    onOutput: (chunk: Uint8Array) => void,
  ): Promise<void> {
    let total = 0;
    for (let result = await reader.read(); !result.done; result = await reader.read()) {
      onOutput(result.value);
      if (lingering.delete(this)) lingering.add(this);
      total += result.value.length;
      if (total > UNTHROTTLED_BYTES) await pause(THROTTLE_PAUSE_MS);
    }
  }
}

/**
 * Finds the script with the most lingering outputs, and closes the one that has been quiet for the longest time. This
 * way, a script that starts a daemon on every run does not affect other scripts.
 * @returns the script.
 */
function closeQuietest(): string {
  const groups = [...Map.groupBy(lingering, ({ script }) => script).values()];
  const largest = groups.reduce((most, group) => group.length > most.length ? group : most);
  const [quietest] = largest;
  quietest!.close();
  return quietest!.script;
}
