/**
 * The snapshot: a file of alive members and Lamport times, for the rejoin after a restart. See interfaces.md 5 and
 * protocol.md D.11.
 */
import { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import type { StorageError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel, type Storage, STORAGE_BYTES_MAX, type WriteMode } from "../../base/ports.ts";
import { StateFile } from "../../base/state_file.ts";
import { Timer } from "../../base/timer_heap.ts";
import { NOT_A_SNAPSHOT } from "../../report/report.ts";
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
/** The maximum burst and rate of warnings about malformed lines. */
const WARN_BURST = 20;
const WARN_PER_SECOND = 2;

/** The error of the most recent write of a snapshot, or {@linkcode NOT_A_SNAPSHOT}. */
export interface SnapshotFault {
  readonly text: string;
  /** The time of the error, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** @param content the result of `storage.read()`. */
export function isUsableSnapshot(storage: Storage, content: Uint8Array): boolean {
  return storage.size <= STORAGE_BYTES_MAX && isSnapshot(content);
}

/**
 * Records alive members and Lamport times in a file, with these states:
 * ```
 * recording --leave--> left        any --stop--> stopped
 * ```
 * After a leave, only the Lamport times of user events, which arrive until the end, and of the leave are recorded.
 *
 * If a compaction fails, the next attempt starts after 30 seconds, or earlier at a leave or a stop.
 *
 * If the file is not a snapshot, the first state is `stopped`. So a wrong path does not destroy a file of the user.
 */
export class Snapshot {
  /** False if the file is not a snapshot. */
  readonly isUsable: boolean;
  readonly #engine: SerfEngine;
  readonly #file: StateFile;
  // The content of the file. `alive` has at most one entry for each node.
  readonly #state: SnapshotState;
  /** Fires after the clock of the members has advanced, which it also does without an event. */
  readonly #clockTimer = new Timer(() => this.#onClockTimer());
  #hasLeft = false;
  readonly #earlierRunLeft: boolean;
  #isStopped = false;
  #fault: SnapshotFault | undefined = undefined;

  /** Reads the snapshot of an earlier run. Writes nothing before {@linkcode start}. */
  constructor(engine: SerfEngine, storage: Storage) {
    const { clock, logger, options: { rejoinAfterLeave } } = engine;
    this.#engine = engine;
    this.#file = new StateFile(clock, storage, {
      flushMs: FLUSH_INTERVAL_MS,
      content: () => this.#compacted(),
      bytesMax: () => Math.max(COMPACT_BYTES_MIN, this.#state.alive.size * BYTES_PER_NODE),
      onWritten: (mode, error, tookMs) => this.#onWritten(mode, error, tookMs),
    });
    const limiter = new LogLimiter(clock, logger, WARN_BURST, WARN_PER_SECOND);
    const bytes = storage.read();
    this.isUsable = isUsableSnapshot(storage, bytes);
    const { state, isClean, hasLeft } = replaySnapshot(this.isUsable ? bytes : NO_BYTES, {
      rejoinAfterLeave,
      warn: (text) => limiter.log(LogLevel.warn, `serf: ${text}`),
      onLeave: () => {
        if (rejoinAfterLeave) limiter.log(LogLevel.info, "serf: Ignoring previous leave in snapshot");
      },
    });
    this.#state = state;
    if (!isClean) this.#file.outdate();
    this.#earlierRunLeft = hasLeft;
    if (!this.isUsable) this.#refuse(storage);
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
    if (this.#isStopped) return;
    this.#engine.memberClock.onAdvanced = () => {
      if (!this.#hasLeft && !this.#clockTimer.armed) this.#engine.clock.arm(this.#clockTimer, 0);
    };
    this.#file.flush();
  }

  onMemberEvent(event: MemberEvent): void {
    if (this.#hasLeft || this.#isStopped) return;
    const { alive } = this.#state;
    const isNew = alive.size === 0;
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
    // If a power failure left the snapshot empty, the next start would not know its cluster.
    if (isNew && alive.size > 0) this.#file.sync();
  }

  onUserEvent(lTime: LamportTime): void {
    if (this.#isStopped) return;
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
    this.#file.flush();
    this.#file.sync();
  }

  /** Begins to write the collected lines, and to close the file. Idempotent. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#engine.memberClock.onAdvanced = undefined;
    this.#engine.clock.disarm(this.#clockTimer);
    this.#recordClock();
    this.#file.close();
  }

  #onClockTimer(): void {
    if (!this.#hasLeft) this.#recordClock();
  }

  /** Closes the file and reports it. Does not throw: a corrupt snapshot must not prevent the start. */
  #refuse(storage: Storage): void {
    const { clock, logger } = this.#engine;
    this.#isStopped = true;
    storage.close();
    this.#fault = { text: NOT_A_SNAPSHOT, atMs: clock.wallMs() };
    const cause = storage.size > STORAGE_BYTES_MAX
      ? `${storage.path} is too long: the limit is ${STORAGE_BYTES_MAX / 2 ** 20} MiB`
      : NOT_A_SNAPSHOT;
    const advice = "Restart with another path, or remove the file if it is a damaged snapshot";
    logger.log(LogLevel.error, `serf: The snapshot is not used: ${cause}. ${advice}`);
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
    const { clock, metrics } = this.#engine;
    const startMs = clock.nowMs();
    this.#file.append(encodeText(line));
    metrics.sample("serf.snapshot.appendLine", clock.nowMs() - startMs);
  }

  #compacted(): Uint8Array {
    if (this.#fault !== undefined) this.#log(LogLevel.info, "Attempting compaction to recover from error...");
    return encodeText(compactText(this.#state, this.#hasLeft));
  }

  #onWritten(mode: WriteMode, error: StorageError | undefined, tookMs: number): void {
    const { clock, metrics } = this.#engine;
    const isRecovery = mode === "replace" && this.#fault !== undefined;
    this.#fault = error && { text: error.message, atMs: clock.wallMs() };
    if (error !== undefined) {
      const what = isRecovery ? "Compaction failed, will reattempt after 30s" : "Failed to update snapshot";
      return this.#log(LogLevel.error, `${what}: ${error.message}`);
    }
    if (mode === "replace") metrics.sample("serf.snapshot.compact", tookMs);
    if (isRecovery) this.#log(LogLevel.info, "Finished compaction, successfully recovered from error state");
  }

  #log(level: LogLevel, text: string): void {
    this.#engine.logger.log(level, `serf: ${text}`);
  }
}
