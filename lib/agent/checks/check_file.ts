/** The file beside the snapshot that has the last results of the checks, and the drain. */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { listOf, NUMBER, objectOf, type Of, repair } from "../../base/schema.ts";
import { StateFile } from "../../base/state_file.ts";
import { SERVICE_CHECK } from "../../health/service_checks.ts";
import type { DiskWatch } from "../disk_watch.ts";

const SAVED = objectOf({ serviceChecks: listOf(SERVICE_CHECK), drainedAtMs: NUMBER }, ["drainedAtMs"]);
/** The content of the file. It is also the part of an agent's report that is about checks. */
export type ChecksReport = Of<typeof SAVED>;

export class CheckFile {
  /** What the file had when it was opened. */
  saved: ChecksReport = { serviceChecks: [] };
  readonly #logger: Logger;
  #file: StateFile | undefined = undefined;
  /** Why the file could not be opened, or why the last write has failed. */
  #fault: Error | undefined = undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** A failure is logged, and does not prevent the start. @param current returns what to write. */
  async open(path: string, clock: Clock, disk: Pick<DiskWatch, "open">, current: () => ChecksReport) {
    const storage = await disk.open(path, { mode: 0o600 }).catch((error) => this.#onWritten(error));
    if (storage === undefined) return;
    const json = storage.size === 0
      ? {}
      : attempt(() => JSON.parse(new TextDecoder().decode(storage.read())));
    if (json === undefined) {
      const text = `agent: ${path} is damaged, so the last results of the checks are lost, and so is a drain`;
      this.#logger.log(LogLevel.warn, text);
    }
    this.saved = repair(SAVED, json);
    this.#file = new StateFile(clock, storage, {
      flushMs: 0,
      content: () => new TextEncoder().encode(`${JSON.stringify(current())}\n`),
      bytesMax: () => Infinity,
      onWritten: (_mode, error) => this.#onWritten(error),
    });
  }

  /** Replaces the file. After a failure, it is tried again. @param done receives the error of the first attempt. */
  save(done?: (error?: Error) => void): void {
    if (this.#file === undefined) return done?.(this.#fault);
    this.#file.outdate();
    this.#file.flush();
    if (done !== undefined) this.#file.sync(done);
  }

  close(): void {
    this.#file?.close();
  }

  #onWritten(error: Error | undefined): undefined {
    if (error !== undefined && this.#fault === undefined) {
      const text = `The results of the checks and a drain do not survive a restart: ${errorText(error)}`;
      this.#logger.log(LogLevel.warn, `agent: ${text}. Make the directory of the snapshot writable`);
    }
    this.#fault = error;
  }
}
