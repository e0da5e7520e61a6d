/**
 * Captures the beginning and end of the handler output during a deployment. If a health check fails, the output of its
 * `explain` command is captured too.
 */
import { concatBytes, NO_BYTES } from "../../base/bytes.ts";
import { lastLineOf, readableOutput } from "../../support/last_line.ts";
import { OutputTail } from "../../support/output_tail.ts";

const PART_BYTES = 4_096;
const LINES_MAX = 10;
const EXPLANATION_HEAD = "[the check explains]";

/** Splits a recorded {@linkcode RunOutput.log} into the last lines of handler output and the `explain` output. */
export function partsOfLog(log: string): { readonly output: string[]; readonly explanation: string[] } {
  const lines = log.split("\n").filter((line) => line.trim() !== "");
  const head = lines.lastIndexOf(EXPLANATION_HEAD);
  const end = head < 0 ? lines.length : head;
  return { output: lines.slice(0, end).slice(-LINES_MAX), explanation: lines.slice(end + 1) };
}

export class RunOutput {
  /** The latest output of a health check's `explain` command. */
  explanation: readonly string[] = [];
  /** The last lines of handler output, set once all handlers have exited. */
  lastLines: readonly string[] = [];
  /** The log saved before a restart. No handlers run after the restart. */
  #restored: string | undefined = undefined;
  #head: Uint8Array = NO_BYTES;
  readonly #tail = new OutputTail(PART_BYTES);
  /** The commands that produced output. Tracked because their arguments may be secrets. */
  readonly #scripts = new Set<string>();

  write(chunk: Uint8Array, script: string): void {
    const room = PART_BYTES - this.#head.length;
    this.#scripts.add(script);
    if (room > 0) this.#head = concatBytes([this.#head, chunk.slice(0, room)]);
    if (chunk.length > room) this.#tail.write(chunk.subarray(room));
  }

  restore(log: string): void {
    this.#restored = log;
  }

  /** The output to store in the record. */
  get log(): string {
    const { text, explanation } = this;
    if (explanation.length === 0) return text;
    return [...text === "" ? [] : [text.trimEnd()], EXPLANATION_HEAD, ...explanation, ""].join("\n");
  }

  /** The output to send to the leader. While the handlers are running, this is only the latest line. */
  get lines(): readonly string[] {
    return this.lastLines.length > 0
      ? this.lastLines.slice(-LINES_MAX)
      : [this.lastLine].filter((line) => line !== "");
  }

  get text(): string {
    if (this.#restored !== undefined) return this.#restored;
    return this.#head.length === 0 ? "" : readableOutput(this.#bytes(), [...this.#scripts]);
  }

  get lastLine(): string {
    return lastLineOf(new TextEncoder().encode(this.text), "");
  }

  #bytes(): Uint8Array {
    const lost = this.#tail.total - PART_BYTES;
    const gap = lost > 0 ? new TextEncoder().encode(`\n[${lost} bytes left out]\n`) : NO_BYTES;
    return concatBytes([this.#head, gap, this.#tail.bytes()]);
  }
}
