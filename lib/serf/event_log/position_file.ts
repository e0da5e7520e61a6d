/** Records which user events this node has delivered, so that it continues there after a restart. */
import type { StorageError } from "../../base/errors.ts";
import { LogLevel, type Storage } from "../../base/ports.ts";
import { StateFile } from "../../base/state_file.ts";
import { Timer } from "../../base/timer_heap.ts";
import { encodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { EarlierRun } from "./earlier_run.ts";
import type { LogParts } from "./log_parts.ts";
import { type PositionLine, POSITIONS_HEADER } from "./position_lines.ts";
import type { SenderLog } from "./sender_log.ts";

/** The minimum time between two writes. If the process is killed, the events of this time are delivered again. */
const FLUSH_MS = 10;
/** The minimum time between two syncs that nobody waits for. */
const SYNC_MS = 500;
/** The maximum time between two lines. After a kill, the last one tells how long the node has been a member. */
const HEARTBEAT_MS = 600_000;
/** The size above which the file is written anew. */
const BYTES_MAX = 256 * 1024;
/** After a step of the wall clock by this much, the file is written anew. So all its times are those of one clock. */
const STEP_MS = 60_000;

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

export class PositionFile implements EventJournal {
  readonly restored: readonly unknown[];
  readonly discarded: readonly unknown[];
  records = (): readonly unknown[] => this.restored;
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #file: StateFile;
  readonly #onSaved: (lTime: LamportTime) => void;
  readonly #loopTurnEnd = new Timer(() => this.#write());
  readonly #heartbeat = new Timer(() => this.#changed());
  readonly #syncPause = new Timer(() => this.#syncChanges());
  #clock: LamportTime;
  /** The wall clock minus the monotonic clock, and the same for the clock of the file, which does not go back at a start. */
  #wallOffsetMs: number;
  #fileOffsetMs: number;
  #isSynced = true;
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
   * @param onSaved gets the Lamport time of this file once it is on the disk, for the snapshot. So a snapshot that is
   *   ahead of this file was written by an older program.
   */
  constructor(
    engine: SerfEngine,
    parts: LogParts,
    storage: Storage,
    earlier: EarlierRun,
    onSaved: (lTime: LamportTime) => void,
  ) {
    const { clock } = engine;
    this.#engine = engine;
    this.#parts = parts;
    this.#onSaved = onSaved;
    this.restored = earlier.records;
    this.discarded = earlier.discarded;
    this.#clock = parts.floor.earlierTime;
    this.#wallOffsetMs = clock.wallMs() - clock.nowMs();
    this.#fileOffsetMs = earlier.offsetMs;
    this.#file = new StateFile(clock, storage, {
      flushMs: FLUSH_MS,
      content: () => this.#content(),
      bytesMax: () => BYTES_MAX,
      onWritten: (_mode, error) => this.#onWritten(error),
    });
    parts.delivery.onTaken = (log, number) => this.#onTaken(log, number);
    parts.delivery.onCopy = (key) => {
      this.#copies.add(key);
      this.#changed();
    };
    parts.newest.onChanged = (key) => {
      this.#names.add(key);
      this.#changed();
    };
    this.#changed();
  }

  /** Writes the file anew, after a change for which there is no line. */
  outdate(): void {
    this.#isOutdated = true;
    this.#changed();
  }

  /** Saves a log in which events were skipped or reported. */
  onLog(log: SenderLog): void {
    this.#logs.set(log, log.doneRanges());
    this.#changed();
  }

  /** Saves that events up to this Lamport time may have been delivered. */
  onTime(lTime: LamportTime): void {
    if (this.#engine.eventClock.isLater(lTime, this.#clock)) this.#clock = lTime;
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
    for (const timer of [this.#heartbeat, this.#syncPause]) this.#engine.clock.disarm(timer);
    this.#file.close();
    this.#onSaved(this.#clock);
  }

  #onTaken(log: SenderLog, number: number): void {
    const ranges = this.#logs.get(log);
    if (ranges === undefined) this.#logs.set(log, [number, number]);
    else if (ranges.at(-1) === number - 1) ranges[ranges.length - 1] = number;
    else ranges.push(number, number);
    this.#changed();
  }

  #changed(): void {
    if (!this.#loopTurnEnd.armed && !this.#isStopped) this.#engine.clock.arm(this.#loopTurnEnd, 0);
  }

  #write(): void {
    const { clock } = this.#engine;
    const offsetMs = clock.wallMs() - clock.nowMs();
    clock.disarm(this.#loopTurnEnd);
    clock.arm(this.#heartbeat, HEARTBEAT_MS);
    if (Math.abs(offsetMs - this.#wallOffsetMs) > STEP_MS) {
      this.#wallOffsetMs = offsetMs;
      this.#fileOffsetMs = offsetMs;
      this.#isOutdated = true;
    }
    const line = this.#line(this.#logs, this.#names, this.#copies, this.#records.splice(0));
    for (const changes of [this.#logs, this.#names, this.#copies]) changes.clear();
    if (this.#isOutdated) this.#file.outdate();
    this.#isOutdated = false;
    this.#isSynced = false;
    this.#file.append(encodeText(`${JSON.stringify(line)}\n`));
    for (const done of this.#syncs.splice(0)) this.#file.sync(done);
    if (!this.#syncPause.armed) this.#syncChanges();
  }

  #syncChanges(): void {
    if (this.#isSynced || this.#loopTurnEnd.armed) return;
    this.#engine.clock.arm(this.#syncPause, SYNC_MS);
    if (this.#isSyncing) return;
    const lTime = this.#clock;
    this.#isSyncing = true;
    this.#isSynced = true;
    this.#file.sync(() => {
      this.#isSyncing = false;
      this.#onSaved(lTime);
    });
  }

  #content(): Uint8Array {
    const { store, floor, newest, delivery } = this.#parts;
    const logs = [...store.all()].map((log) => [log, log.doneRanges()] as const);
    this.#records.length = 0;
    const line: PositionLine = {
      ...this.#line(logs, newest.delivered.keys(), delivery.copies.keys(), this.records()),
      node: this.#engine.localName,
      joined: floor.isSet ? [floor.cluster, this.#fileMsOf(floor.earliestMs), `${floor.lTime}`] : undefined,
      joinedByMs: this.#fileMsOf(floor.atMs),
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
    const changed = [...logs].filter(([log, ranges]) => ranges.length > 0 || log.reported > 0);
    return {
      clock: `${this.#clock}`,
      atMs: this.#fileMsOf(this.#engine.clock.nowMs()),
      floor: newest.skippedStamp,
      logs: unlessEmpty(
        changed.map(([{ id, last, mergePoint }, ranges]) =>
          [id, this.#fileMsOf(last.atMs), `${last.lTime}`, mergePoint, ranges] as const
        ),
      ),
      reported: unlessEmpty(
        changed.flatMap(([{ id, reported }]) => reported > 0 ? [[id, reported] as const] : []),
      ),
      firsts: unlessEmpty(
        changed.filter(([{ first }, ranges]) => first > ranges[0]!)
          .map(([{ id, first }]) => [id, first < Infinity ? first : 0] as const),
      ),
      names: unlessEmpty([...names].flatMap((key) => {
        const id = newest.delivered.get(key);
        return id === undefined ? [] : [[key, id.log, id.number, id.stamp] as const];
      })),
      copies: unlessEmpty([...copies].map((key) => [key, delivery.copies.has(key)] as const)),
      records: unlessEmpty(records),
    };
  }

  #fileMsOf(atMs: number): number {
    return Math.max(0, Math.round(atMs + this.#fileOffsetMs));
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
