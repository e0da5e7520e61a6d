/**
 * The snapshot file records live members and Lamport times, so that the node can rejoin after a restart. See
 * interfaces.md 5 and protocol.md D.11.
 */
import { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import type { StorageError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel, type Storage, STORAGE_BYTES_MAX, type WriteMode } from "../../base/ports.ts";
import { StateFile } from "../../base/state_file.ts";
import { Timer } from "../../base/timer_heap.ts";
import { SNAPSHOT_IGNORED } from "../../base/recognized_texts.ts";
import { NOT_A_SNAPSHOT } from "../../report/report.ts";
import { encodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { MemberEvent } from "../members/member.ts";
import {
  abandonedLine,
  aliveLine,
  clockLine,
  compactText,
  failedAtLine,
  failedLine,
  isRecordable,
  isSnapshot,
  LEAVE_LINE,
  notAliveLine,
  type Partner,
  partnerLine,
  replaySnapshot,
  selfLine,
  setPartner,
  type SnapshotState,
  unlist,
} from "./snapshot_lines.ts";

/** Maximum time to buffer lines before writing them. Buffered lines are lost if the process is killed. */
const FLUSH_INTERVAL_MS = 500;
/**
 * Minimum file size for compaction. The file must also exceed {@linkcode BYTES_PER_NODE} bytes per live node, and must
 * have doubled in size since the last compaction. A damaged file is compacted regardless of size.
 */
const COMPACT_BYTES_MIN = 131_072;
const BYTES_PER_NODE = 256;
/** Rate limit for warnings about malformed lines. */
const WARN_BURST = 20;
const WARN_PER_SECOND = 2;

/** A snapshot error: either the last write failed, or the file is not a snapshot ({@linkcode NOT_A_SNAPSHOT}). */
export interface SnapshotFault {
  readonly text: string;
  /** The time of the error, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** True if the file is a snapshot and is within the size limit. @param content the result of `storage.read()`. */
export function isUsableSnapshot(storage: Storage, content: Uint8Array): boolean {
  return storage.size <= STORAGE_BYTES_MAX && isSnapshot(content);
}

/**
 * Records live members and Lamport times in a file. The states are:
 * ```
 * recording --leave--> left        any --stop--> stopped
 * ```
 * After the node leaves, only two things are recorded:
 * - the Lamport time of the leave message
 * - the Lamport times of user events, which keep arriving until shutdown
 *
 * A failed compaction is retried after 30 seconds, or sooner if the node leaves or stops.
 *
 * If the existing file is not a snapshot, the initial state is `stopped`. This prevents a mistyped path from destroying
 * an unrelated file.
 */
export class Snapshot {
  /** False if the file is not a snapshot. */
  readonly isUsable: boolean;
  readonly #engine: SerfEngine;
  readonly #file: StateFile;
  // An in-memory copy of the state stored in the file. It has at most one entry per node.
  readonly #state: SnapshotState;
  /** Timer that saves the membership Lamport clock. Needed because the clock can advance without a member event. */
  readonly #clockTimer = new Timer(() => this.#onClockTimer());
  #hasLeft = false;
  readonly #earlierRunLeft: boolean;
  #isStopped = false;
  #isHeldOpen = false;
  #fault: SnapshotFault | undefined = undefined;

  /** Reads the snapshot left by the previous run. Writes nothing until {@linkcode start} is called. */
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

  /** The state stored in the snapshot. It is loaded at startup, then updated in place as changes are recorded. */
  get state(): Readonly<SnapshotState> {
    return this.#state;
  }

  /**
   * True if the snapshot shows that this node left the cluster and never rejoined. Always false if `rejoinAfterLeave`
   * is set.
   */
  get earlierRunLeft(): boolean {
    return this.#earlierRunLeft;
  }

  /** Why the file could not be written. Undefined if the last write succeeded. */
  get fault(): SnapshotFault | undefined {
    return this.#fault;
  }

  /** Starts recording. If a crash damaged the file, it is rewritten first. */
  start(): void {
    if (this.#isStopped) return;
    this.#engine.memberClock.onAdvanced = () => {
      if (!this.#hasLeft && !this.#clockTimer.armed) this.#engine.clock.arm(this.#clockTimer, 0);
    };
    this.#file.flush();
  }

  onMemberEvent(event: MemberEvent): void {
    // A member that joins during the leave sees it, and will wait for this node to come back by itself.
    const isWayBack = event.type === "member-join" && this.#engine.options.rejoinAfterLeave;
    if (this.#hasLeft && !isWayBack || this.#isStopped) return;
    const { alive, failed, ownNames } = this.#state;
    const isNew = alive.size === 0;
    for (const { name, ip, port } of event.members) {
      if (!isRecordable(name)) continue;
      const address = Address.fromBytes(ip, port);
      if (event.type === "member-reap") this.forget(name);
      else if (event.type === "member-join" && address !== undefined) {
        unlist(this.#state, name);
        alive.set(name, address);
        this.#append(aliveLine(name, address));
        if (name !== this.#engine.localName) continue;
        ownNames.add(name);
        this.#append(selfLine(name));
      } else if (event.type === "member-leave" || event.type === "member-failed") {
        unlist(this.#state, name);
        this.#append(notAliveLine(name));
        if (event.type === "member-leave" || address === undefined) continue;
        failed.set(name, address);
        this.#append(failedLine(name, address));
        this.stampFailure(name);
      }
    }
    this.#recordClock();
    // Sync the first entries to disk immediately. Otherwise, a power failure could leave the snapshot empty, and the
    // node would be unable to rejoin.
    if (isNew && alive.size > 0) this.#file.sync();
  }

  /** Records the current time as the time at which a failed member failed. */
  stampFailure(name: string): void {
    const atMs = this.#engine.clock.wallMs();
    this.#state.failedAtMs.set(name, atMs);
    this.#append(failedAtLine(name, atMs));
  }

  /** Removes a member, if the snapshot lists it. */
  forget(name: string): void {
    const wasPartner = this.#state.partners.has(name);
    this.#unlist(name);
    // The agent may be killed as soon as `force-leave` has returned.
    if (wasPartner) this.#file.flush();
  }

  /** Like {@linkcode forget}, but a partner stays one. */
  forgetAddress(name: string): void {
    const partner = this.#state.partners.get(name);
    this.#unlist(name);
    if (partner !== undefined) this.setPartner(partner);
  }

  setPartner(partner: Partner): void {
    if (this.#hasLeft || this.#isStopped || !isRecordable(partner.name)) return;
    if (setPartner(this.#state, partner)) this.#append(partnerLine(partner));
  }

  /** Records that later runs should not search for a member that the snapshot lists as alive. */
  abandon(name: string): void {
    if (this.#hasLeft || this.#isStopped || this.#state.abandoned.has(name)) return;
    this.#state.abandoned.add(name);
    this.#append(abandonedLine(name));
  }

  onUserEvent(lTime: LamportTime): void {
    if (this.#isStopped && !this.#isHeldOpen) return;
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

  /** Records that this node is leaving, so that it does not rejoin after a restart. Stops recording member events. */
  leave(): void {
    if (this.#hasLeft || this.#isStopped) return;
    this.#hasLeft = true;
    this.#append(LEAVE_LINE);
    this.#file.flush();
    this.#file.sync();
  }

  /** Flushes the buffered lines and closes the file, without waiting for either to finish. Idempotent. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#engine.memberClock.onAdvanced = undefined;
    this.#engine.clock.disarm(this.#clockTimer);
    this.#recordClock();
    if (this.#isHeldOpen) this.#file.flush();
    else this.#file.close();
  }

  /**
   * Keeps the file open beyond {@linkcode stop} for {@linkcode onUserEvent}, whose last call waits for another file.
   * @returns the function that ends the hold.
   */
  holdOpen(): () => void {
    this.#isHeldOpen = true;
    return () => {
      this.#isHeldOpen = false;
      if (this.#isStopped) this.#file.close();
    };
  }

  #unlist(name: string): void {
    if (!this.#hasLeft && !this.#isStopped && unlist(this.#state, name)) this.#append(notAliveLine(name));
  }

  #onClockTimer(): void {
    if (!this.#hasLeft) this.#recordClock();
  }

  /** Closes an unusable file and logs an error. Does not throw, because a corrupt snapshot must not prevent startup. */
  #refuse(storage: Storage): void {
    const { clock, logger } = this.#engine;
    this.#isStopped = true;
    storage.close();
    this.#fault = { text: NOT_A_SNAPSHOT, atMs: clock.wallMs() };
    const cause = storage.size > STORAGE_BYTES_MAX
      ? `${storage.path} is too long: the limit is ${STORAGE_BYTES_MAX / 2 ** 20} MiB`
      : NOT_A_SNAPSHOT;
    const advice = "Restart with another path, or remove the file if it is a damaged snapshot";
    logger.log(LogLevel.error, `serf: ${SNAPSHOT_IGNORED}: ${cause}. ${advice}`);
  }

  #recordClock(): void {
    const { memberClock } = this.#engine;
    // A clock at 0 has never advanced, so there is nothing to record.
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
