/** Stores the fields of a run that belong in `SNAPSHOT.extra`. */
import { listOf, NUMBER, objectOf, toStored } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { RUNS_MAX } from "./marked_runs.ts";
import { EXTRA_KEYS, type NameRecord, type RecordedRun, RUN_EXTRAS } from "./record.ts";

const PREFIX = "run ";
const KEPT_PREFIX = "runs of ";
const IDS = listOf(NUMBER);
/**
 * `atMs` is the run's start time. It distinguishes the run from a later run with the same ID.
 */
const VALUE = objectOf({ atMs: NUMBER, fields: RUN_EXTRAS });

export class RunExtras {
  readonly #file: ExtraFile;

  constructor(file: ExtraFile) {
    this.#file = file;
  }

  /** Adds the stored fields to the runs in these records, and deletes any stored fields that match no run. */
  restore(records: readonly NameRecord[]): NameRecord[] {
    const orphans = new Set(this.#file.keys(PREFIX));
    const restored = records.map((record) => ({
      ...record,
      runs: record.runs.map((run) => {
        const key = keyOf(record.name, run);
        const value = this.#file.get(key, VALUE);
        if (value?.atMs !== run.atMs) return run;
        orphans.delete(key);
        return { ...run, ...value.fields };
      }),
    }));
    for (const key of orphans) this.#file.set(key, undefined);
    return restored;
  }

  put(name: string, run: RecordedRun): void {
    const hasFields = EXTRA_KEYS.some((key) => key in run);
    this.#file.set(
      keyOf(name, run),
      hasFields ? toStored(VALUE, { atMs: run.atMs, fields: run }) : undefined,
    );
  }

  /**
   * Saves the IDs of the runs that a record keeps, unless they are simply the most recent runs. The records file may
   * still contain lines for dropped runs, which must not be loaded again without their extra fields.
   */
  saveKept({ name, runs }: NameRecord): void {
    const hasGap = runs.length > 0 && runs.at(-1)!.id - runs[0]!.id >= runs.length;
    this.#file.set(KEPT_PREFIX + name, hasGap ? runs.map(({ id }) => id) : undefined);
  }

  /** Selects the runs to keep when loading the records file. Runs may have been added since `saveKept`. */
  stillKept(name: string, runs: readonly RecordedRun[]): RecordedRun[] {
    const ids = this.#file.get(KEPT_PREFIX + name, IDS) ?? [];
    const later = runs.filter(({ id }) => id > (ids.at(-1) ?? 0)).slice(-RUNS_MAX);
    return [...runs.filter(({ id }) => ids.includes(id)), ...later];
  }

  /** Deletes the fields of the runs that the record no longer keeps. */
  forget({ name, runs }: NameRecord, kept: readonly RecordedRun[]): void {
    for (const run of runs) {
      if (!kept.some(({ id }) => id === run.id)) this.#file.set(keyOf(name, run), undefined);
    }
  }
}

function keyOf(name: string, { id }: RecordedRun): string {
  return `${PREFIX}${id} ${name}`;
}
