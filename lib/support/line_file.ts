/**
 * Reads and writes a state file stored next to the snapshot. The first line identifies the format and version. Each
 * remaining line is a JSON value.
 */
import { errorText } from "../base/error_text.ts";
import { parseJson } from "../base/json.ts";
import { type Clock, type Logger, LogLevel, type Storage } from "../base/ports.ts";
import { StateFile } from "../base/state_file.ts";
import { finished, waitAtMost } from "./timing.ts";

/** The file is rewritten once it exceeds this size and has also doubled in size. */
const BYTES_MAX = 1024 * 1024;
/** The longest wait for the disk. */
const SAVE_MS = 5_000;

export interface LineFormat<Line> {
  /** Without the line end. */
  readonly header: string;
  /** @param line any JSON. @returns undefined for a damaged line. */
  read(line: unknown): Line | undefined;
  /** The JSON value for a line. The default is the line itself. */
  write?(line: Line): unknown;
  /** What the file contains, as the subject of a sentence. */
  readonly subject: string;
  /** The consequence of a damaged file, for the log. */
  readonly damageText: string;
  /** How long new lines are buffered, unless `save` is called. The default is 0. */
  readonly flushMs?: number;
}

export class LineFile<Line> {
  /** The valid lines that the file had when it was opened. */
  readonly saved: Line[];
  readonly #format: LineFormat<Line>;
  readonly #clock: Clock;
  readonly #file: StateFile;
  #hasFailed = false;

  /** @param all returns the lines that replace all earlier ones. */
  constructor(
    format: LineFormat<Line>,
    storage: Storage,
    clock: Clock,
    logger: Logger,
    all: () => readonly Line[],
  ) {
    const header = `${format.header}\n`;
    const text = new TextDecoder().decode(storage.read());
    const lines = text.startsWith(header) ? text.slice(header.length).split("\n").slice(0, -1) : [];
    this.saved = lines.flatMap((line) => format.read(parseJson(line)) ?? []);
    const isWhole = text.startsWith(header) && text.endsWith("\n") && this.saved.length === lines.length;
    if (!isWhole && text !== "") {
      logger.log(LogLevel.warn, `agent: ${storage.path} is damaged. ${format.damageText}`);
    }
    this.#format = format;
    this.#clock = clock;
    this.#file = new StateFile(clock, storage, {
      flushMs: format.flushMs ?? 0,
      content: () => new TextEncoder().encode(header + this.#textOf(all())),
      bytesMax: () => BYTES_MAX,
      onWritten: (_mode, error) => {
        if (error !== undefined && !this.#hasFailed) {
          logger.log(
            LogLevel.error,
            `agent: ${format.subject} will not survive a restart: ${errorText(error)}`,
          );
        }
        this.#hasFailed = error !== undefined;
      },
    });
    if (!isWhole) this.#file.outdate();
  }

  append(lines: readonly Line[]): void {
    this.#file.append(new TextEncoder().encode(this.#textOf(lines)));
  }

  /** Makes the next write replace the file. */
  outdate(): void {
    this.#file.outdate();
  }

  /** Syncs all lines to disk, so that they survive a power failure. @returns an error message, or "" on success. */
  async save(): Promise<string> {
    let fault = "the disk has not answered";
    // Retry now, because disk space may have been freed since the failure.
    if (this.#hasFailed) this.#file.flush();
    const synced = finished((done) => this.#file.sync(done)).then(() => "", errorText).then((text) => {
      fault = text;
    });
    await waitAtMost(this.#clock, synced, SAVE_MS);
    return fault;
  }

  close(): void {
    this.#file.close();
  }

  #textOf(lines: readonly Line[]): string {
    return lines.map((line) => `${JSON.stringify(this.#format.write?.(line) ?? line)}\n`).join("");
  }
}
