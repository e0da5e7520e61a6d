/** Records which user events this node has delivered, so that it continues there after a restart. */
import type { StorageError } from "../../base/errors.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { LogLevel, type Storage } from "../../base/ports.ts";
import { StateFile } from "../../base/state_file.ts";
import { Timer } from "../../base/timer_heap.ts";
import { decodeText, encodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import type { UserEvent } from "../events.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { COPIES_MAX } from "./delivery.ts";
import type { LogParts } from "./log_parts.ts";
import { keyOf } from "./newest_events.ts";
import { parsePositions, type PositionLine, POSITIONS_HEADER } from "./position_lines.ts";
import type { Moment, SenderLog } from "./sender_log.ts";

/** The minimum time between two writes. If the process is killed, the events of this time are delivered again. */
const FLUSH_MS = 10;
/** The minimum time between two syncs for the sake of the snapshot. */
const SYNC_MS = 500;
/** The size above which the file is written anew. */
const BYTES_MAX = 256 * 1024;

/** Keeps records of the agent in the file of positions, so that an event and its position reach the disk together. */
export interface EventJournal {
  /** The records of the earlier run, in order. They come from a file, so check them. Empty before Serf has started. */
  readonly restored: readonly unknown[];
  /** Like `restored`, but of a file that does not belong to the snapshot. They are lost, and the user must learn that. */
  readonly discarded: readonly unknown[];
  /** Returns the records that replace all earlier ones when the file is written anew. At first, it returns `restored`. */
  records: () => readonly unknown[];
  /** Adds a JSON value. It is in one line with the positions of the events of this turn of the event loop. */
  append(record: unknown): void;
  /** @param done called once, when the earlier deliveries and records are on the disk or have failed. No time limit. */
  sync(done: (error?: StorageError) => void): void;
}

/** What the snapshot says about the earlier run. */
export interface EarlierRun {
  /** `none` if the snapshot is new. After `left`, this node is a new member. */
  readonly ending: "none" | "left" | "stopped";
  readonly eventTime: LamportTime;
}

export class PositionFile implements EventJournal {
  restored: readonly unknown[] = [];
  discarded: readonly unknown[] = [];
  records = (): readonly unknown[] => this.restored;
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #storage: Storage;
  readonly #file: StateFile;
  readonly #onSaved: (event: UserEvent) => void;
  readonly #turnEnd = new Timer(() => this.#write());
  readonly #syncPause = new Timer(() => this.#syncLatest());
  #clock: LamportTime = 0n;
  /** The delivered event with the highest Lamport time, until the snapshot has it. */
  #latest: UserEvent | undefined = undefined;
  #isSyncing = false;
  #hasFailed = false;
  #isStopped = false;
  // The changes of this turn of the event loop.
  readonly #logs = new Map<SenderLog, number[]>();
  readonly #names = new Set<string>();
  readonly #copies = new Set<string>();
  readonly #records: unknown[] = [];
  readonly #syncs: ((error?: StorageError) => void)[] = [];
  #isOutdated = true;

  /**
   * @param onSaved gets the latest delivered event once this file has it, for the snapshot. So a snapshot that is ahead
   *   of this file was written by an older program.
   */
  constructor(engine: SerfEngine, parts: LogParts, storage: Storage, onSaved: (event: UserEvent) => void) {
    this.#engine = engine;
    this.#parts = parts;
    this.#storage = storage;
    this.#onSaved = onSaved;
    this.#file = new StateFile(engine.clock, storage, {
      flushMs: FLUSH_MS,
      content: () => this.#content(),
      bytesMax: () => BYTES_MAX,
      onWritten: (_mode, error) => this.#onWritten(error),
    });
  }

  /** Continues the earlier run if the file belongs to it, and starts to write. */
  start(earlier: EarlierRun): void {
    const { delivery, start } = this.#parts;
    const lines = this.#read(earlier);
    this.#clock = earlier.eventTime;
    this.restored = recordsOf(lines);
    if (earlier.ending === "stopped" && lines.length > 0) this.#restore(lines);
    delivery.onTaken = (log, number) => this.#onTaken(log, number);
    delivery.onCopy = (key) => {
      this.#copies.add(key);
      this.#changed();
    };
    start.onChanged = () => this.outdate();
    this.outdate();
  }

  /** Writes the file anew, after a change for which there is no line. */
  outdate(): void {
    this.#isOutdated = true;
    this.#changed();
  }

  onSkipped(log: SenderLog): void {
    this.#logs.set(log, log.doneRanges());
    this.#changed();
  }

  onDelivered(event: UserEvent): void {
    const { id, coalesce, isOutdated, name, lTime } = event;
    if (id !== undefined && coalesce && !isOutdated) this.#names.add(keyOf(name));
    if (this.#engine.eventClock.isLater(lTime, this.#clock)) [this.#clock, this.#latest] = [lTime, event];
    this.#changed();
  }

  append(record: unknown): void {
    this.#records.push(record);
    this.#changed();
  }

  sync(done: (error?: StorageError) => void): void {
    if (this.#isStopped) this.#file.sync(done);
    else this.#syncs.push(done);
    this.#changed();
  }

  /** Writes the rest, and closes the file. */
  stop(): void {
    this.#isStopped = true;
    this.#write();
    this.#engine.clock.disarm(this.#syncPause);
    this.#file.close();
    if (this.#latest !== undefined) this.#onSaved(this.#latest);
  }

  #read({ ending, eventTime }: EarlierRun): PositionLine[] {
    const storage = this.#storage;
    const bytes = storage.read(), lines = parsePositions(decodeText(bytes, 0, bytes.length));
    if (ending !== "none" && lines.length > 0 && BigInt(lines.at(-1)!.clock) >= eventTime) return lines;
    this.discarded = recordsOf(lines);
    if (ending === "none" || storage.size === 0) return [];
    const text =
      `${storage.path} is damaged or older than the snapshot. User events continue from the snapshot`;
    this.#engine.logger.log(LogLevel.info, `serf: ${text}`);
    return [];
  }

  #restore(lines: readonly PositionLine[]): void {
    const { clock, eventClock, eventBuffer } = this.#engine;
    const { start, newest, delivery } = this.#parts;
    const nowMs = clock.nowMs(), wallMs = clock.wallMs();
    delivery.snapshotTime = 0n;
    const localMs = (atMs: number) => nowMs - Math.max(0, wallMs - atMs);
    for (const { joined, floor, logs = [], names = [], copies = [] } of lines) {
      if (joined !== undefined) {
        start.restore(joined[0], { atMs: localMs(joined[1]), lTime: BigInt(joined[2]) });
      }
      if (floor !== undefined) newest.onSkipped(floor);
      for (const [id, atMs, lTime, mark, done] of logs) {
        this.#restoreLog(id, { atMs: localMs(atMs), lTime: BigInt(lTime) }, mark, done);
      }
      for (const [key, log, number, stamp] of names) {
        newest.onHeard(key, stamp);
        newest.onDelivered(key, { log, number, stamp });
      }
      for (const [key, waits] of copies) {
        if (waits) setNewest(delivery.copies, key, true, COPIES_MAX);
        else delivery.copies.delete(key);
      }
    }
    this.#clock = BigInt(lines.at(-1)!.clock);
    // A member that has delivered nothing since its join must not take the events from before it for new ones.
    for (const lTime of [this.#clock, start.joinedTime]) {
      if (eventClock.witness(lTime)) eventBuffer.ignoreUntil(lTime);
    }
  }

  #restoreLog(id: number, last: Moment, mark: number, ranges: readonly number[]): void {
    const { store } = this.#parts;
    const nowMs = this.#engine.clock.nowMs();
    const log = store.open(id, last);
    if (log === undefined) return;
    log.last = last;
    log.mark = mark;
    log.isLocal = true;
    for (let i = 0; i < ranges.length; i += 2) log.restore(ranges[i]!, ranges[i + 1]!, nowMs);
    store.update(log, nowMs);
  }

  #onTaken(log: SenderLog, number: number): void {
    const ranges = this.#logs.get(log);
    if (ranges === undefined) this.#logs.set(log, [number, number]);
    else if (ranges.at(-1) === number - 1) ranges[ranges.length - 1] = number;
    else ranges.push(number, number);
    this.#changed();
  }

  #changed(): void {
    if (!this.#turnEnd.armed && !this.#isStopped) this.#engine.clock.arm(this.#turnEnd, 0);
  }

  #write(): void {
    this.#engine.clock.disarm(this.#turnEnd);
    const line = this.#line(this.#logs, this.#names, this.#copies, this.#records.splice(0));
    for (const changes of [this.#logs, this.#names, this.#copies]) changes.clear();
    if (this.#isOutdated) this.#file.outdate();
    this.#isOutdated = false;
    this.#file.append(encodeText(`${JSON.stringify(line)}\n`));
    for (const done of this.#syncs.splice(0)) this.#file.sync(done);
    if (!this.#syncPause.armed) this.#syncLatest();
  }

  #syncLatest(): void {
    const latest = this.#latest;
    if (latest === undefined || this.#turnEnd.armed) return;
    this.#engine.clock.arm(this.#syncPause, SYNC_MS);
    if (this.#isSyncing) return;
    this.#isSyncing = true;
    this.#file.sync(() => {
      this.#isSyncing = false;
      if (this.#latest === latest) this.#latest = undefined;
      this.#onSaved(latest);
    });
  }

  #content(): Uint8Array {
    const { store, start, newest, delivery } = this.#parts;
    const logs = [...store.all()].map((log) => [log, log.doneRanges()] as const);
    this.#records.length = 0;
    const line: PositionLine = {
      ...this.#line(logs, newest.delivered.keys(), delivery.copies.keys(), this.records()),
      joined: start.isKnown
        ? [start.cluster, this.#wallMsOf(start.joined.atMs), `${start.joined.lTime}`]
        : undefined,
    };
    return encodeText(`${POSITIONS_HEADER}${JSON.stringify(line)}\n`);
  }

  #line(
    logs: Iterable<readonly [SenderLog, readonly number[]]>,
    names: Iterable<string>,
    copies: Iterable<string>,
    records: readonly unknown[],
  ): PositionLine {
    const { newest, delivery } = this.#parts;
    const unlessEmpty = <T>(items: readonly T[]) => items.length === 0 ? undefined : items;
    const done = [...logs].filter(([, ranges]) => ranges.length > 0);
    return {
      clock: `${this.#clock}`,
      floor: newest.floor,
      logs: unlessEmpty(
        done.map(([{ id, last, mark }, ranges]) =>
          [id, this.#wallMsOf(last.atMs), `${last.lTime}`, mark, ranges] as const
        ),
      ),
      names: unlessEmpty([...names].flatMap((key) => {
        const id = newest.delivered.get(key);
        return id === undefined ? [] : [[key, id.log, id.number, id.stamp] as const];
      })),
      copies: unlessEmpty([...copies].map((key) => [key, delivery.copies.has(key)] as const)),
      records: unlessEmpty(records),
    };
  }

  #wallMsOf(atMs: number): number {
    const { clock } = this.#engine;
    return Math.max(0, Math.round(clock.wallMs() - (clock.nowMs() - atMs)));
  }

  #onWritten(error: StorageError | undefined): void {
    const { logger } = this.#engine;
    // The records of the journal that a failed replacement has taken are in no line.
    if (error !== undefined) this.#file.outdate();
    if (this.#hasFailed === (error !== undefined)) return;
    this.#hasFailed = error !== undefined;
    if (error === undefined) {
      return logger.log(LogLevel.info, "serf: The positions of user events are saved again");
    }
    const text = `Failed to save the positions of user events: ${error.message}`;
    logger.log(LogLevel.error, `serf: ${text}. After a restart, events can be lost or repeated`);
  }
}

function recordsOf(lines: readonly PositionLine[]): unknown[] {
  return lines.flatMap(({ records = [] }) => records);
}
