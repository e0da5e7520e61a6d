/** Holds the deployment records for all event names, and persists them in `SNAPSHOT.deployed`. See interfaces.md 5. */
import { Buffer } from "node:buffer";
import type { Clock, Logger, Storage } from "../../base/ports.ts";
import { FLAG, listOf, objectOf, type Of, readStored, TEXT, toStored } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { LineFile, type LineFormat } from "../../support/line_file.ts";
import { isLamportTime } from "../model/entry.ts";
import { isValidRevision } from "../model/revision.ts";
import { type MarkedRun, markRuns, withinLimit } from "./marked_runs.ts";
import { isOver, NAME_RECORD, type NameRecord, type RecordedRun } from "./record.ts";
import { ReleaseLog } from "./release_log.ts";
import { RunExtras } from "./run_extras.ts";

const NAMES_MAX = 4_096;
/** The limit for all records together, as JSON. The file can have twice this size. */
const BYTES_MAX = 8 * 1024 * 1024;
const SERVICES_MAX = 256;

const HOST_LINE = objectOf({
  node: TEXT,
  /** False if the host had run before this file existed. It then counts as having served every service. */
  isNew: FLAG,
  /** The services that it has had in DNS. */
  served: listOf(TEXT),
  /** The JSON of the roll-out that this agent leads over its own restart; "" for none. */
  leading: TEXT,
});
type HostLine = Of<typeof HOST_LINE>;

/** A line of the file is about the host, or about one name. The latter has only the runs that have changed. */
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
  // Only the lines of plain events wait for this flush. If the agent is killed before it, the notes of older_agents.ts
  // still tell that these events have run.
  flushMs: 500,
};

export interface RecordStorage {
  readonly storage: Storage;
  /** True if the snapshot was empty. */
  readonly isNewHost: boolean;
  /** True if the files come from the image of another host. */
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
  /** True if this host had no file at the start. */
  readonly isFirstStart: boolean;
  readonly releases: ReleaseLog;
  readonly #options: RecordsOptions;
  readonly #file: LineFile<Line> | undefined;
  readonly #extras: RunExtras;
  /** The most recently changed one last. */
  readonly #names = new Map<string, NameRecord>();
  readonly #sizes = new WeakMap<object, number>();
  /** For a repeated run that has not ended: the failed attempt that it has replaced in the record. */
  readonly #replaced = new WeakMap<RecordedRun, RecordedRun>();
  /** A cache, because each review of the files needs the marks of all names. */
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
    // Beside a new snapshot, the file of another node is from the image of that host.
    const isForeign = isNewHost && host !== undefined && host.node !== node && !saved?.isFromImage;
    this.isFirstStart = host === undefined;
    this.releases = new ReleaseLog(options.extras, isForeign);
    this.#host = host?.node === node
      ? host
      : { node, isNew: isNewHost || host !== undefined, served: [], leading: "" };
    for (const line of isForeign ? [] : lines) {
      if ("name" in line) this.#merge(line, (runs) => this.#extras.stillKept(line.name, runs));
    }
    for (const record of this.#extras.restore(this.all)) this.#set(record);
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

  /** The runs that have begun a version, with their intents and marks. The oldest first. */
  markedRuns(name: string): readonly MarkedRun[] {
    const { runs } = this.of(name);
    const { marks } = this.releases.of(name);
    const cached = this.#marked.get(runs);
    if (cached?.marks === marks) return cached.runs;
    const marked = markRuns(runs, marks);
    this.#marked.set(runs, { marks, runs: marked });
    return marked;
  }

  /** Takes the cursors of `record`, and adds or replaces one run. */
  put(record: NameRecord, run?: RecordedRun): void {
    const line = { ...record, runs: run === undefined ? [] : [run] };
    const old = this.of(record.name).runs.find(({ id }) => id === run?.id);
    const ended = old && this.#endedAs(old);
    if (run !== undefined && ended !== undefined && !isOver(run)) this.#replaced.set(run, ended);
    this.#merge(line, (runs) => withinLimit(runs, this.releases.of(record.name).marks));
    this.#extras.noteKept(this.of(record.name));
    this.#file?.append([line]);
    if (run !== undefined) this.#extras.put(record.name, run);
    this.#options.onChanged(this.of(record.name));
  }

  /** Deletes one run, so that it can be put again with a later id. */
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
   * The last run that has ended, also while a repetition has replaced it in the record. A roll-out that has not begun
   * does not count, because it has left the host as it was.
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

  /** @returns like {@linkcode save}. */
  saveLeading(leading: string): Promise<string> {
    return this.#change({ leading });
  }

  /** @returns why the records may not survive a power failure; "" if they do. */
  async save(): Promise<string> {
    if (this.#file === undefined) return "the agent has no snapshot";
    // Without its newer fields, a run would pass for one that has had no files.
    const [fault] = await Promise.all([this.#file.save(), this.#options.extras.save()]);
    return fault;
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

  /** Applies a line of the file to the record of its name. @param limit chooses the runs that stay. */
  #merge(line: NameRecord, limit: (runs: readonly RecordedRun[]) => readonly RecordedRun[]): void {
    const others = this.of(line.name).runs.filter(({ id }) => !line.runs.some((run) => run.id === id));
    const record = { ...line, runs: limit(others.concat(line.runs).sort((a, b) => a.id - b.id)) };
    this.#set(record);
    this.#names.delete(record.name);
    this.#names.set(record.name, record);
    this.#trim();
  }

  /**
   * Above a limit, the names that have been unchanged for the longest time lose their earlier runs and their output.
   * If that is not enough, they lose their whole record.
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
    this.#extras.noteKept({ name, cursors: [], runs: [] });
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
