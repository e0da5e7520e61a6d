/**
 * The snapshot: a file of alive members and Lamport times, for the rejoin after a restart. See interfaces.md 5 and
 * protocol.md D.11.
 */
import { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { StorageError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel, type Storage } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { NOT_A_SNAPSHOT } from "../../health/report.ts";
import { encodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { MemberEvent } from "../members/member.ts";
import {
  aliveLine,
  clockLine,
  compactText,
  isRecordable,
  isSnapshot,
  LEAVE_LINE,
  notAliveLine,
  replaySnapshot,
  type SnapshotState,
} from "./snapshot_lines.ts";

/**
 * The maximum time for which lines are collected before they are written. If the process is killed, these lines are
 * lost.
 */
const FLUSH_INTERVAL_MS = 500;
/**
 * The size that a file must exceed before it is compacted, in bytes. It must also exceed {@linkcode BYTES_PER_NODE} for
 * each alive node, and twice its size after the previous compaction. A damaged file is compacted at any size.
 */
const COMPACT_BYTES_MIN = 131_072;
const BYTES_PER_NODE = 256;
/** Time between a failed compaction and the next attempt. */
const RETRY_INTERVAL_MS = 30_000;
/** The maximum burst and rate of warnings about malformed lines. */
const WARN_BURST = 20;
const WARN_PER_SECOND = 2;

/** The error of the most recent write of a snapshot, or {@linkcode NOT_A_SNAPSHOT}. */
export interface SnapshotFault {
  readonly text: string;
  /** The time of the error, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/**
 * Records alive members and Lamport times in a file, with these states:
 * ```
 * recording --leave--> left        any --stop--> stopped
 *     +--(a write failed)--> damaged --(compacted)--> recording
 * ```
 * After a leave, only the latest Lamport time of join and leave messages is recorded.
 *
 * After a failed write, the last line of the file can be incomplete. So nothing is appended until a compaction has
 * replaced the whole file with the state in memory. If a compaction fails, the next attempt starts after 30 seconds, or
 * earlier at a leave or a stop.
 *
 * If the file is not a snapshot, the first state is `stopped`. So a wrong path does not destroy a file of the user.
 */
export class Snapshot {
  /** False if the file is not a snapshot. */
  readonly isUsable: boolean;
  readonly #engine: SerfEngine;
  readonly #storage: Storage;
  // The content of the file. `alive` has at most one entry for each node.
  readonly #state: SnapshotState;
  readonly #timer = new Timer(() => this.onTimer());
  #lastFlushMs = -Infinity;
  #nextCompactionMs = -Infinity;
  /** Size of the file after the previous compaction, in bytes. */
  #compactBytes = 0;
  #isDamaged: boolean;
  #hasLeft = false;
  readonly #earlierRunLeft: boolean;
  #isStopped = false;
  #fault: SnapshotFault | undefined = undefined;

  /**
   * Reads the snapshot of an earlier run. Writes nothing before {@linkcode start}.
   * @throws {StorageError} when the file cannot be read.
   */
  constructor(engine: SerfEngine, storage: Storage) {
    const { clock, logger, options: { rejoinAfterLeave } } = engine;
    this.#engine = engine;
    this.#storage = storage;
    const limiter = new LogLimiter(clock, logger, WARN_BURST, WARN_PER_SECOND);
    const bytes = storage.read();
    this.isUsable = isSnapshot(bytes);
    const { state, isClean, hasLeft } = replaySnapshot(this.isUsable ? bytes : NO_BYTES, {
      rejoinAfterLeave,
      warn: (text) => limiter.log(LogLevel.warn, `serf: ${text}`),
      onLeave: () => {
        if (rejoinAfterLeave) limiter.log(LogLevel.info, "serf: Ignoring previous leave in snapshot");
      },
    });
    this.#state = state;
    this.#isDamaged = !isClean;
    this.#earlierRunLeft = hasLeft;
    if (!this.isUsable) this.#refuse();
  }

  /** The recorded state: at first the state of the earlier run. Every new record changes this object. */
  get state(): Readonly<SnapshotState> {
    return this.#state;
  }

  /**
   * True if this node left the cluster in an earlier run and has not joined again since. It has joined again when its
   * member list has another member. Always false with the option `rejoinAfterLeave`.
   */
  get earlierRunLeft(): boolean {
    return this.#earlierRunLeft;
  }

  /** Why the file is not written. Undefined if the most recent write succeeded. */
  get fault(): SnapshotFault | undefined {
    return this.#fault;
  }

  /** Starts to write. If a crash has damaged the file, replaces the file first. */
  start(): void {
    this.#engine.memberClock.onAdvanced = () => {
      if (!this.#hasLeft) this.#armSoon();
    };
    if (this.#isDamaged) this.#compact();
  }

  onMemberEvent(event: MemberEvent): void {
    if (this.#hasLeft || this.#isStopped) return;
    const { alive } = this.#state;
    for (const { name, ip, port } of event.members) {
      if (!isRecordable(name)) continue;
      if (event.type === "member-join") {
        const address = Address.fromBytes(ip, port);
        if (address === undefined) continue;
        alive.delete(name);
        alive.set(name, address);
        this.#append(aliveLine(name, address));
      } else if (event.type === "member-leave" || event.type === "member-failed") {
        alive.delete(name);
        this.#append(notAliveLine(name));
      } else if (event.type === "member-reap" && alive.delete(name)) {
        // The member was erased while it was alive, so there was no leave or failure event.
        this.#append(notAliveLine(name));
      }
    }
    this.#recordClock();
  }

  onUserEvent(lTime: LamportTime): void {
    if (this.#hasLeft || this.#isStopped) return;
    if (!this.#engine.eventClock.isLater(lTime, this.#state.eventClock)) return;
    this.#state.eventClock = lTime;
    this.#append(clockLine("event-clock", lTime));
  }

  onQuery(lTime: LamportTime): void {
    if (this.#hasLeft || this.#isStopped) return;
    if (!this.#engine.queryClock.isLater(lTime, this.#state.queryClock)) return;
    this.#state.queryClock = lTime;
    this.#append(clockLine("query-clock", lTime));
  }

  /** Records that the local node leaves, so that the next run does not rejoin. After this, no members are recorded. */
  leave(): void {
    if (this.#hasLeft || this.#isStopped) return;
    this.#hasLeft = true;
    this.#append(LEAVE_LINE);
    this.#syncNow();
  }

  /** Writes the collected lines, and closes the file. Idempotent. */
  stop(): void {
    if (this.#isStopped) return;
    this.#recordClock();
    this.#syncNow();
    this.#isStopped = true;
    this.#engine.memberClock.onAdvanced = undefined;
    this.#engine.clock.disarm(this.#timer);
    this.#storage.close();
  }

  onTimer(): void {
    if (!this.#hasLeft) this.#recordClock();
    if (this.#isDamaged) this.#recover();
    else this.#write(() => this.#storage.flush());
  }

  /** Closes the file and reports it. Does not throw: a corrupt snapshot must not prevent the start. */
  #refuse(): void {
    const { clock, logger } = this.#engine;
    this.#isStopped = true;
    this.#storage.close();
    this.#fault = { text: NOT_A_SNAPSHOT, atMs: clock.wallMs() };
    const advice = "Restart with another path, or remove the file if it is a damaged snapshot";
    logger.log(LogLevel.error, `serf: The snapshot is not used: ${NOT_A_SNAPSHOT}. ${advice}`);
  }

  #recordClock(): void {
    const { memberClock } = this.#engine;
    // If the clock is at 0, no Lamport time has been used.
    if (memberClock.time === 0n) return;
    const seen = memberClock.time - 1n;
    if (!memberClock.isLater(seen, this.#state.clock)) return;
    this.#state.clock = seen;
    this.#append(clockLine("clock", seen));
  }

  #append(line: string): void {
    if (this.#isDamaged) return this.#armSoon();
    const { clock, metrics } = this.#engine;
    const storage = this.#storage;
    const nowMs = clock.nowMs();
    storage.append(encodeText(line));
    if (storage.size > this.#bytesMax() && nowMs >= this.#nextCompactionMs) this.#compact();
    else if (nowMs >= this.#lastFlushMs + FLUSH_INTERVAL_MS) this.#write(() => storage.flush());
    else this.#armSoon();
    metrics.sample("serf.snapshot.appendLine", clock.nowMs() - nowMs);
  }

  #bytesMax(): number {
    return Math.max(COMPACT_BYTES_MIN, this.#state.alive.size * BYTES_PER_NODE, 2 * this.#compactBytes);
  }

  /** Writes the collected lines to the disk now, because they must not be lost. */
  #syncNow(): void {
    if (this.#isDamaged) {
      this.#nextCompactionMs = -Infinity;
      this.#recover();
    } else this.#write(() => this.#storage.sync());
  }

  #write(action: () => void): void {
    const { clock } = this.#engine;
    clock.disarm(this.#timer);
    this.#lastFlushMs = clock.nowMs();
    try {
      action();
      this.#fault = undefined;
    } catch (error) {
      this.#logFault(error);
      this.#isDamaged = true;
      this.#recover();
    }
  }

  /** Replaces the file with a shorter one. If this fails, the old file stays as it was. */
  #compact(): void {
    try {
      this.#replace();
    } catch (error) {
      this.#logFault(error);
      this.#armSoon();
    }
  }

  /**
   * Replaces a damaged file with the state in memory. After a failed attempt, waits {@linkcode RETRY_INTERVAL_MS}
   * before the next one.
   */
  #recover(): void {
    const { clock, logger } = this.#engine;
    if (clock.nowMs() < this.#nextCompactionMs) return this.#armSoon();
    logger.log(LogLevel.info, "serf: Attempting compaction to recover from error...");
    try {
      this.#replace();
      logger.log(LogLevel.info, "serf: Finished compaction, successfully recovered from error state");
    } catch (error) {
      const text = `Compaction failed, will reattempt after 30s: ${this.#recordFault(error)}`;
      logger.log(LogLevel.error, `serf: ${text}`);
      this.#armSoon();
    }
  }

  /** Replaces the file with the state in memory. @throws {StorageError} when this fails. The file is then unchanged. */
  #replace(): void {
    const { clock, metrics } = this.#engine;
    const storage = this.#storage;
    const startMs = clock.nowMs();
    this.#nextCompactionMs = startMs + RETRY_INTERVAL_MS;
    storage.replace(encodeText(compactText(this.#state, this.#hasLeft)));
    clock.disarm(this.#timer);
    this.#isDamaged = false;
    this.#fault = undefined;
    this.#nextCompactionMs = -Infinity;
    this.#lastFlushMs = clock.nowMs();
    this.#compactBytes = storage.size;
    metrics.sample("serf.snapshot.compact", this.#lastFlushMs - startMs);
  }

  #armSoon(): void {
    if (this.#isStopped || this.#timer.armed) return;
    const { clock } = this.#engine;
    const dueMs = this.#isDamaged ? this.#nextCompactionMs : this.#lastFlushMs + FLUSH_INTERVAL_MS;
    clock.arm(this.#timer, Math.max(0, Math.min(dueMs - clock.nowMs(), RETRY_INTERVAL_MS)));
  }

  #logFault(error: unknown): void {
    this.#engine.logger.log(LogLevel.error, `serf: Failed to update snapshot: ${this.#recordFault(error)}`);
  }

  /** Keeps the error for {@linkcode fault}. @returns its text. */
  #recordFault(error: unknown): string {
    const text = faultText(error);
    this.#fault = { text, atMs: this.#engine.clock.wallMs() };
    return text;
  }
}

/** Returns the text of a {@linkcode StorageError}. Other errors are thrown again. */
function faultText(error: unknown): string {
  if (error instanceof StorageError) return error.message;
  throw error;
}
