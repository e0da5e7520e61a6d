/** Holds the deployment records for all event names, and persists them in `SNAPSHOT.deployed`. See interfaces.md 5. */
import { Buffer } from "node:buffer";
import type { Clock, Logger, Storage } from "../../base/ports.ts";
import { FLAG, listOf, objectOf, type Of, readStored, TEXT, toStored } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { LineFile, type LineFormat } from "../../support/line_file.ts";
import { isLamportTime } from "../../retained/entry.ts";
import { isValidRevision } from "../../retained/revision.ts";
import { HeardRollouts } from "./heard_rollouts.ts";
import { LastRollouts } from "./last_rollouts.ts";
import { type MarkedRun, markRuns, withinLimit } from "./marked_runs.ts";
import { withCause } from "./migrations.ts";
import { isOver, NAME_RECORD, type NameRecord, type RecordedRun } from "./record.ts";
import { ReleaseLog } from "./release_log.ts";
import { RunExtras } from "./run_extras.ts";

const NAMES_MAX = 4_096;
/** Maximum total size of the records as JSON. The file can grow to twice this size. */
const BYTES_MAX = 8 * 1024 * 1024;
const SERVICES_MAX = 256;

const HOST_LINE = objectOf({
  node: TEXT,
  /** False if the host had run before this file existed. It then counts as having served every service. */
  isNew: FLAG,
  /** The services that this host has ever published in DNS. */
  served: listOf(TEXT),
  /** The rollout that this agent is leading across its own restart, as JSON. "" if there is none. */
  leading: TEXT,
});
type HostLine = Of<typeof HOST_LINE>;

/** Each line of the file describes either the host or one event name. An event's line lists only the changed runs. */
type Line = HostLine | NameRecord;

const FORMAT: LineFormat<Line> = {
  header: "serf-deployed 1",
  read(line) {
    if ("node" in Object(line)) return readStored(HOST_LINE, line);
    const record = "name" in Object(line) ? readStored(NAME_RECORD, line) : undefined;
    return record?.cursors.every(({ revision, lTime }) => isValidRevision(revision) && isLamportTime(lTime))
      ? record
      : undefined;
  },
  // This leaves out the fields of a run that belong in `SNAPSHOT.extra`.
  write: (line) => "node" in line ? line : toStored(NAME_RECORD, line),
  subject: "The records of deployments",
  damageText: "The runs recorded on the damaged lines are lost",
  // Only plain events rely on this delayed flush. If the agent is killed first, cursor_backup.ts still shows
  // that the events ran.
  flushMs: 500,
};

export interface RecordStorage {
  readonly storage: Storage;
  /** True if the snapshot was empty. */
  readonly isNewHost: boolean;
  /** True if the files come from another host's disk image. */
  readonly isFromImage?: boolean;
}

export interface RecordsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: string;
  readonly extras: ExtraFile;
  /** True for a name that must not be forgotten. */
  isKept(name: string): boolean;
  onChanged(record: NameRecord): void;
}

export class Records {
  /** True if the records file did not exist at startup. */
  readonly isFirstStart: boolean;
  readonly releases: ReleaseLog;
  readonly lastRollouts: LastRollouts;
  readonly heard: HeardRollouts;
  readonly #options: RecordsOptions;
  readonly #file: LineFile<Line> | undefined;
  readonly #extras: RunExtras;
  /** Ordered from least to most recently changed. */
  readonly #names = new Map<string, NameRecord>();
  readonly #sizes = new WeakMap<object, number>();
  /** Maps a retry that is in progress to the failed attempt that it replaced in the record. */
  readonly #replaced = new WeakMap<RecordedRun, RecordedRun>();
  /** Cached because every review of the file sets needs the marked runs of every event name. */
  readonly #marked = new WeakMap<object, { readonly marks: unknown; readonly runs: readonly MarkedRun[] }>();
  #bytes = 0;
  #host: HostLine;

  /** @param saved undefined without a snapshot. */
  constructor(options: RecordsOptions, saved: RecordStorage | undefined) {
    const { clock, logger, node } = options;
    this.#options = options;
    this.#extras = new RunExtras(options.extras);
    const all = () => [this.#host, ...this.all];
    this.#file = saved && new LineFile(FORMAT, saved.storage, clock, logger, all);
    const lines = this.#file?.saved.splice(0) ?? [];
    const host = lines.findLast((line) => "node" in line);
    const isNewHost = saved?.isNewHost ?? false;
    // If the snapshot is new but this file names another node, the file came from that host's disk image.
    const isForeign = isNewHost && host !== undefined && host.node !== node && !saved?.isFromImage;
    this.isFirstStart = host === undefined;
    this.releases = new ReleaseLog(options.extras, isForeign);
    this.lastRollouts = new LastRollouts(options.extras, options.clock, isForeign);
    this.heard = new HeardRollouts(clock, options.extras);
    this.#host = host?.node === node
      ? host
      : { node, isNew: isNewHost || host !== undefined, served: [], leading: "" };
    for (const line of isForeign ? [] : lines) {
      if ("name" in line) this.#merge(line, (runs) => this.#extras.stillKept(line.name, runs));
    }
    for (const record of this.#extras.restore(this.all)) {
      this.#set({ ...record, runs: record.runs.map(withCause) });
    }
    if (this.#host === host) return;
    this.#file?.outdate();
    void this.save();
  }

  get isSaved(): boolean {
    return this.#file !== undefined;
  }

  get all(): NameRecord[] {
    return [...this.#names.values()];
  }

  of(name: string): NameRecord {
    return this.#names.get(name) ?? { name, cursors: [], runs: [] };
  }

  /** The runs whose handlers started, oldest first, each with its intent and whether it was rolled back. */
  markedRuns(name: string): readonly MarkedRun[] {
    const { runs } = this.of(name);
    const { marks } = this.releases.of(name);
    const cached = this.#marked.get(runs);
    if (cached?.marks === marks) return cached.runs;
    const marked = markRuns(runs, marks);
    this.#marked.set(runs, { marks, runs: marked });
    return marked;
  }

  /** Stores the cursors from `record`, and adds or replaces `run`. */
  put(record: NameRecord, run?: RecordedRun): void {
    const line = { ...record, runs: run === undefined ? [] : [run] };
    const old = this.of(record.name).runs.find(({ id }) => id === run?.id);
    const ended = old && this.#endedAs(old);
    if (run !== undefined && ended !== undefined && !isOver(run)) this.#replaced.set(run, ended);
    this.#merge(line, (runs) => withinLimit(runs, this.releases.of(record.name).marks));
    this.#extras.saveKept(this.of(record.name));
    this.#file?.append([line]);
    if (run !== undefined) this.#extras.put(record.name, run);
    this.#options.onChanged(this.of(record.name));
  }

  /** Deletes one run, so that it can be added again with a higher ID. */
  drop(name: string, id: number): void {
    const record = this.of(name);
    this.#set({ ...record, runs: record.runs.filter((run) => run.id !== id) });
    this.#file?.outdate();
  }

  /** Deletes the runs and the cursors of a name. */
  forget(name: string): void {
    this.#remove(name);
    this.#file?.outdate();
  }

  /**
   * Returns the last finished run, even if a retry in progress has replaced it in the record. Ignores rollouts that
   * failed before their handlers started, because they left the host unchanged.
   */
  lastEnded(name: string): RecordedRun | undefined {
    const runs = this.of(name).runs.filter(({ hasNotBegun, way }) => !hasNotBegun || way !== "rollout");
    return runs.flatMap((run) => this.#endedAs(run) ?? []).at(-1);
  }

  /** True if one of these services has ever been in DNS on this host, or may have been. */
  hasServed(services: readonly string[]): boolean {
    return !this.#host.isNew || services.some((service) => this.#host.served.includes(service));
  }

  onServed(services: readonly string[]): void {
    const more = services.filter((service) => !this.hasServed([service]));
    if (more.length > 0) void this.#change({ served: [...this.#host.served, ...more].slice(-SERVICES_MAX) });
  }

  get leading(): string {
    return this.#host.leading;
  }

  /** @returns the same result as {@linkcode save}. */
  saveLeading(leading: string): Promise<string> {
    return this.#change({ leading });
  }

  /** @returns the reason why the records may not survive a power failure, or "" if they are safely on disk. */
  async save(): Promise<string> {
    if (this.#file === undefined) {
      return "the agent has no snapshot, or could not open SNAPSHOT.deployed. Fix that, and restart it";
    }
    // Save the extra fields too. Without them, a run would appear to have had no files.
    const faults = await Promise.all([this.#file.save(), this.#options.extras.save()]);
    return faults[0] || faults[1];
  }

  close(): void {
    this.#file?.close();
  }

  #endedAs(run: RecordedRun): RecordedRun | undefined {
    return isOver(run) ? run : this.#replaced.get(run);
  }

  #change(change: Partial<HostLine>): Promise<string> {
    this.#host = { ...this.#host, ...change };
    this.#file?.append([this.#host]);
    return this.save();
  }

  /** Merges a line of the file into the matching record. @param limit selects the runs to keep. */
  #merge(line: NameRecord, limit: (runs: readonly RecordedRun[]) => readonly RecordedRun[]): void {
    const others = this.of(line.name).runs.filter(({ id }) => !line.runs.some((run) => run.id === id));
    const record = { ...line, runs: limit(others.concat(line.runs).sort((a, b) => a.id - b.id)) };
    this.#set(record);
    this.#names.delete(record.name);
    this.#names.set(record.name, record);
    this.#trim();
  }

  /**
   * Enforces the size limits, starting with the least recently changed records. First drops their earlier runs and
   * their output. If that is not enough, drops entire records.
   */
  #trim(): void {
    for (const record of this.#names.values()) {
      if (this.#bytes <= BYTES_MAX) break;
      const last = record.runs.at(-1);
      if (record.runs.length > 1 || last?.output) this.#set({ ...record, runs: [{ ...last!, output: "" }] });
    }
    for (const name of this.#names.keys()) {
      if (this.#bytes <= BYTES_MAX && this.#names.size <= NAMES_MAX) break;
      if (!this.#options.isKept(name)) this.#remove(name);
    }
  }

  #set(record: NameRecord): void {
    this.#extras.forget(this.of(record.name), record.runs);
    this.#bytes += this.#bytesOf(record) - this.#bytesOf(this.#names.get(record.name));
    this.#names.set(record.name, record);
  }

  #remove(name: string): void {
    this.#extras.forget(this.of(name), []);
    this.#extras.saveKept({ name, cursors: [], runs: [] });
    this.#bytes -= this.#bytesOf(this.#names.get(name));
    this.#names.delete(name);
  }

  #bytesOf(record: NameRecord | undefined): number {
    if (record === undefined) return 0;
    return record.runs.reduce(
      (sum, run) => sum + this.#sizeOf(run, run),
      this.#sizeOf(record.cursors, { ...record, runs: [] }),
    );
  }

  #sizeOf(key: object, part: object): number {
    const bytes = this.#sizes.get(key) ?? Buffer.byteLength(JSON.stringify(part)) + 1;
    this.#sizes.set(key, bytes);
    return bytes;
  }
}
