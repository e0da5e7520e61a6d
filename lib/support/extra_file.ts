/**
 * Manages `SNAPSHOT.extra`, a JSON key-value store for deployment state. Unknown keys are preserved, so the data
 * survives a downgrade. See interfaces.md 5.
 */
import type { Clock, Logger, Storage } from "../base/ports.ts";
import { readStored, type Schema } from "../base/schema.ts";
import { LineFile, type LineFormat } from "./line_file.ts";

/** A line without a value deletes the key. */
interface Line {
  readonly key: string;
  readonly value?: unknown;
}

const FORMAT: LineFormat<Line> = {
  header: "serf-extra 1",
  read: (line) => typeof Object(line).key === "string" ? line as Line : undefined,
  subject: "Deployment and host details",
  damageText: "The details in the damaged lines are lost",
};

export class ExtraFile {
  readonly #file: LineFile<Line> | undefined;
  /** The owner of a key bounds the number and the size of its values. */
  readonly #lines = new Map<string, Line>();

  /** @param storage undefined without a snapshot. The values then last until the agent ends. */
  constructor(storage: Storage | undefined, clock: Clock, logger: Logger) {
    this.#file = storage && new LineFile(FORMAT, storage, clock, logger, () => [...this.#lines.values()]);
    for (const line of this.#file?.saved.splice(0) ?? []) this.#take(line);
  }

  /** @returns undefined for a missing or damaged value. See {@linkcode readStored}. */
  get<T>(key: string, schema: Schema<T>): T | undefined {
    return readStored(schema, this.#lines.get(key)?.value);
  }

  keys(prefix: string): string[] {
    return [...this.#lines.keys()].filter((key) => key.startsWith(prefix));
  }

  /** Writes a change soon, without waiting for the disk. @param value undefined deletes the key. */
  set(key: string, value: unknown): void {
    if (JSON.stringify(value) === JSON.stringify(this.#lines.get(key)?.value)) return;
    this.#take({ key, value });
    this.#file?.append([{ key, value }]);
  }

  /** See {@linkcode LineFile.save}. */
  save(): Promise<string> {
    return this.#file?.save() ??
      Promise.resolve(
        "the agent has no snapshot, or could not open SNAPSHOT.extra. Fix that, and restart it",
      );
  }

  close(): void {
    this.#file?.close();
  }

  #take(line: Line): void {
    if (line.value === undefined) this.#lines.delete(line.key);
    else this.#lines.set(line.key, line);
  }
}
