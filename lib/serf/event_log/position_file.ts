/**
 * Writes the position file, which records the delivered user events so that a restarted node resumes where it left off.
 */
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

/** The minimum interval between writes. After a crash, events that were not yet recorded are delivered again. */
const FLUSH_MS = 10;
/** The minimum interval between background syncs. */
const SYNC_MS = 500;
/** The maximum interval between writes. After a crash, the last write shows roughly when the node went down. */
const HEARTBEAT_MS = 600_000;
/** The file is rewritten when it grows beyond this size. */
const BYTES_MAX = 256 * 1024;
/** If the wall clock jumps by more than this, the file is rewritten to keep its timestamps consistent. */
const STEP_MS = 60_000;

/**
 * Lets the agent add its own records to the position file, which tracks delivered events. This way, a single write can
 * both mark an event as delivered and save the agent's data about the event.
 */
export interface EventJournal {
  /**
   * The records saved before the restart, in order. Empty until Serf starts. The records are read from disk, so
   * validate them before use.
   */
  readonly restored: readonly unknown[];
  /**
   * The records that were dropped because the position file did not match the snapshot. The agent must report this loss
   * to the user.
   */
  readonly discarded: readonly unknown[];
  /** Supplies the full set of records to keep when the file is rewritten. Returns `restored` by default. */
  records: () => readonly unknown[];
  /** True while a delivered event has not been handled, so that it would be lost along with the records. */
  hasQueued: () => boolean;
  /** Appends a JSON value. It is written on the same line as the other changes from this event loop turn. */
  append(record: unknown): void;
  /**
   * Flushes all pending changes to disk. There is no timeout.
   * @param done called once, when the flush succeeds or fails.
   */
  sync(done: (error?: StorageError) => void): void;
}

export class PositionFile implements EventJournal {
  readonly restored: readonly unknown[];
  readonly discarded: readonly unknown[];
  records = (): readonly unknown[] => this.restored;
  hasQueued = (): boolean => this.restored.length > 0;
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #file: StateFile;
  readonly #onSaved: (lTime: LamportTime) => void;
  readonly #loopTurnEnd = new Timer(() => this.#write(), "batch");
  readonly #heartbeat = new Timer(() => this.#changed());
  readonly #syncPause = new Timer(() => this.#syncChanges());
  #clock: LamportTime;
  /**
   * Offsets that convert a monotonic time to a wall-clock time and to a file timestamp, respectively. File timestamps
   * must never go backwards, so the offsets can differ if the wall clock was set back during a restart.
   */
  #wallOffsetMs: number;
  #fileOffsetMs: number;
  #isSynced = true;
  #isSyncing = false;
  #hasFailed = false;
  #isStopped = false;
  // Changes made during the current event loop turn.
  readonly #logs = new Map<SenderLog, number[]>();
  readonly #names = new Set<string>();
  readonly #copies = new Set<string>();
  readonly #records: unknown[] = [];
  readonly #syncs: ((error?: StorageError) => void)[] = [];
  #isOutdated = true;

  /**
   * @param onSaved called with a Lamport time once the snapshot may record it.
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

  /** Schedules a full rewrite, for changes that cannot be recorded by appending a line. */
  outdate(): void {
    this.#isOutdated = true;
    this.#changed();
  }

  /** Saves a log's delivery progress after some of its events were skipped or reported as missed. */
  onLog(log: SenderLog): void {
    this.#logs.set(log, log.doneRanges());
    this.#changed();
  }

  /** Records that events up to this Lamport time may have been delivered. */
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

  /** Writes any pending changes and closes the file. @param done called when the last write has ended or failed. */
  stop(done: () => void = () => {}): void {
    this.#isStopped = true;
    this.#write();
    for (const timer of [this.#heartbeat, this.#syncPause]) this.#engine.clock.disarm(timer);
    const lTime = this.#clock;
    this.#file.close((error) => {
      this.#onSynced(lTime, error);
      done();
    });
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
    this.#file.sync((error) => {
      this.#isSyncing = false;
      this.#onSynced(lTime, error);
    });
  }

  /**
   * The next start rejects a position file that is behind the snapshot, along with its queued events. If there are none,
   * the snapshot advances even after an error. Otherwise, an event that rebooted the host would be delivered again.
   */
  #onSynced(lTime: LamportTime, error: StorageError | undefined): void {
    if (error === undefined || !this.hasQueued()) this.#onSaved(lTime);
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
    // After an error, rewrite the whole file. Appending is not enough, because the records from a failed rewrite may no
    // longer be queued.
    if (error !== undefined) this.#file.outdate();
    if (this.#hasFailed === (error !== undefined)) return;
    this.#hasFailed = error !== undefined;
    if (error === undefined) {
      // The next sync lets the snapshot catch up.
      this.#changed();
      return logger.log(LogLevel.info, "serf: User event positions are being saved again");
    }
    const text = `Failed to save user event positions: ${error.message}`;
    logger.log(LogLevel.error, `serf: ${text}. Events may be lost or repeated after a restart`);
  }
}
