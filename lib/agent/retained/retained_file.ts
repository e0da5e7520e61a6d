/** The file beside the snapshot that has the retained values: a line with the version, then one entry in each line. */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { type Clock, type Logger, LogLevel, type Storage } from "../../base/ports.ts";
import { faultOf } from "../../base/schema.ts";
import { StateFile } from "../../base/state_file.ts";
import { finished } from "../../support/timing.ts";
import { ENTRY, type Entry, isValidEntry } from "./entry.ts";

const HEADER = "serf-retained 1\n";
/** The size above which the file is written anew. */
const BYTES_MAX = 64 * 1024;

export class RetainedFile {
  /** What the file had when it was opened. */
  readonly saved: Entry[];
  readonly #file: StateFile;
  #hasFailed = false;

  /** @param entries returns all that the file must have. */
  constructor(storage: Storage, clock: Clock, logger: Logger, entries: () => readonly Entry[]) {
    const text = new TextDecoder().decode(storage.read());
    const lines = text.startsWith(HEADER) ? text.slice(HEADER.length).split("\n").slice(0, -1) : [];
    this.saved = lines.flatMap((line) => parseEntry(line) ?? []);
    const isWhole = text.startsWith(HEADER) && text.endsWith("\n") && this.saved.length === lines.length;
    if (!isWhole && text !== "") {
      logger.log(
        LogLevel.warn,
        `agent: ${storage.path} is damaged. Its lost values come back if another member has them`,
      );
    }
    this.#file = new StateFile(clock, storage, {
      flushMs: 0,
      content: () => new TextEncoder().encode(HEADER + linesOf(entries())),
      bytesMax: () => BYTES_MAX,
      onWritten: (_mode, error) => {
        if (error !== undefined && !this.#hasFailed) {
          logger.log(LogLevel.error, `agent: Retained values do not survive a restart: ${errorText(error)}`);
        }
        this.#hasFailed = error !== undefined;
      },
    });
    if (!isWhole) this.#file.outdate();
  }

  /** Resolves when the entries are on the disk. */
  add(entries: readonly Entry[]): Promise<void> {
    this.#file.append(new TextEncoder().encode(linesOf(entries)));
    return finished((done) => this.#file.sync(done));
  }

  close(): void {
    this.#file.close();
  }
}

function linesOf(entries: readonly Entry[]): string {
  return entries.map((entry) => `${JSON.stringify(entry)}\n`).join("");
}

function parseEntry(line: string): Entry | undefined {
  const entry = attempt(() => JSON.parse(line));
  return faultOf(ENTRY, entry, "") === undefined && isValidEntry(entry) ? entry : undefined;
}
