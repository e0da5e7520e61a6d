/**
 * The log of user events: each sender numbers its events, so that a member sees what it lacks, and fetches it. See
 * protocol.md D.14.
 *
 * ```
 * event_sender --> gossip, or spreader; courier
 *                         |
 * fetcher, fetch_server <-+-> event_intake --> log_store (sender_log) --> delivery, gap_reports
 *                               |                                           |
 *                             verdict <-- floor <-- earlier_run <-- position_file
 * ```
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { once } from "../../base/once.ts";
import { LogLevel } from "../../base/ports.ts";
import type { SerfEngine } from "../engine.ts";
import type { SerfEvent } from "../events.ts";
import type { EventNumber } from "../events/event_messages.ts";
import type { LogState, PushPullState } from "../gossip/push_pull_messages.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { Recovery } from "../snapshot/recovery.ts";
import { continueEarlierRun } from "./earlier_run.ts";
import { EventIntake } from "./event_intake.ts";
import { EventSender } from "./event_sender.ts";
import type { JoinKind } from "./floor.ts";
import type { EventGap, MissedEvents } from "./gap_reports.ts";
import { createLogId } from "./log_id.ts";
import { decodeLogMessage, encodeSummary, type LogMessage, NO_LOG, readSummary } from "./log_messages.ts";
import { createLogParts, type LogParts } from "./log_parts.ts";
import { type EventJournal, PositionFile } from "./position_file.ts";

/** What the agent and the library use of the log. */
export type EventReports = Pick<
  EventLog,
  | "onGap"
  | "onLate"
  | "onSkipped"
  | "assumeMembership"
  | "hasMembership"
  | "cluster"
  | "nextRevision"
  | "onStamp"
  | "newestDelivered"
  | "missed"
  | "senderOf"
  | "sizes"
  | "journal"
  | "isBehind"
>;

/** Why a node that has been a member before skips the events from before its join. */
const SKIP_TEXTS = {
  left:
    "The user events since this node left the cluster are skipped. To get them after a reboot, set rejoin_after_leave",
  unsaved:
    "The user events from before this start are skipped, because the snapshot does not say which have run",
} as const;
export type SkipCause = keyof typeof SKIP_TEXTS;

export class EventLog {
  readonly intake: EventIntake;
  readonly sender: EventSender;
  /** Called for events that have not arrived in time, before the later events of their sender are delivered. */
  onGap: (gap: EventGap) => void = () => {};
  /** Called when such events arrive afterwards, or prove to be from before this node joined. */
  onLate: (sender: string, count: number) => void = () => {};
  /** Called at a join that skips events, if this node has been a member before. Their number is unknown. */
  onSkipped: (cause: SkipCause) => void = () => {};
  #skipCause: SkipCause | undefined = undefined;
  /** Saves a Lamport time up to which events may have been delivered. */
  #saveTime: (lTime: LamportTime) => void = () => {};
  /** The file of positions; undefined without a snapshot. */
  #file: PositionFile | undefined = undefined;
  /** The names of the members of the earlier run. */
  #remembered = (): ReadonlySet<string> | undefined => undefined;
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;

  constructor(engine: SerfEngine) {
    const parts = createLogParts(engine);
    this.#parts = parts;
    this.#engine = engine;
    this.intake = new EventIntake(engine, parts);
    this.sender = new EventSender(engine, parts, this.intake);
    parts.gaps.onGap = (gap) => this.onGap(gap);
    parts.gaps.onCountedLate = (sender, count) => this.onLate(sender, count);
    parts.fetcher.onReply = (reply, tookMs) => this.#onReply(reply, tookMs);
  }

  /** Undefined without a snapshot. */
  get journal(): EventJournal | undefined {
    return this.#file;
  }

  /** Continues the earlier run, if there is a snapshot. */
  start(recovery: Recovery | undefined): void {
    const { eventStorage } = this.#engine;
    const { floor, gaps } = this.#parts;
    const storage = recovery?.isUsable ? eventStorage : undefined;
    const snapshot = recovery?.earlier ?? { ending: "none", eventTime: 0n };
    const earlier = continueEarlierRun(this.#engine, this.#parts, snapshot, storage);
    if (snapshot.ending !== "none" && !floor.isSet) {
      this.#skipCause = snapshot.ending === "left" ? "left" : "unsaved";
    }
    if (storage === undefined) eventStorage?.close();
    if (recovery === undefined) return;
    const toSnapshot = (lTime: LamportTime) => recovery.onEventTime(lTime);
    const file = storage && new PositionFile(this.#engine, this.#parts, storage, earlier, toSnapshot);
    this.#file = file;
    this.#saveTime = file ? (lTime) => file.onTime(lTime) : toSnapshot;
    gaps.onReported = (log) => file?.onLog(log);
    this.intake.onSkipped = gaps.onReported;
    floor.onChanged = () => {
      this.#saveTime(floor.skippedTime);
      file?.outdate();
      if ((floor.ringTime ?? 0n) > floor.earlierTime) this.#noteSkip();
    };
    this.#remembered = once(() => new Set(recovery.remembered.map(({ name }) => name)));
  }

  /** For a simulation that writes the member lists directly: this node has been a member since its start. */
  assumeMembership(): void {
    this.#parts.floor.resume(1);
  }

  /** False until the first push/pull with another node, unless an earlier run has had one. */
  get hasMembership(): boolean {
    return this.#parts.floor.isSet;
  }

  /** True while this node needs numbered events from the rings of others. */
  get takesCopies(): boolean {
    return this.#parts.floor.takesCopies;
  }

  /** The number of the cluster; 0 if it is unknown. */
  get cluster(): number {
    return this.#parts.floor.cluster;
  }

  /** A position in the order of the coalescing events with this name, after all that this node has heard of. */
  nextRevision(name: string): EventNumber {
    const { clock, localName, random } = this.#engine;
    const stamp = this.#parts.newest.nextStamp(name, clock.wallMs());
    this.onStamp(name, stamp);
    return { stamp, log: createLogId(localName, random), number: 0 };
  }

  /** Makes the next coalescing event of this node with this name newer than the stamp. */
  onStamp(name: string, stamp: number): void {
    this.#parts.newest.onHeard(name, stamp);
  }

  /** The newest delivered coalescing event of each name. A name of more than 64 characters is there as a hash. */
  get newestDelivered(): ReadonlyMap<string, EventNumber> {
    return this.#parts.newest.delivered;
  }

  /** Handles an event that Serf delivers. */
  onEvent(event: SerfEvent): void {
    if (event.type === "member-join") this.#onJoin(event.members[0]!.name);
    if (event.type === "user") this.#saveTime(event.lTime);
  }

  /** The events that have not arrived in time, by the name of their sender. At most 256 senders. */
  get missed(): ReadonlyMap<string, MissedEvents> {
    return this.#parts.gaps.missed;
  }

  /** The number of logs, the memory of their events in bytes, and the number of logs with missing events. */
  get sizes(): { readonly logs: number; readonly bytes: number; readonly lacking: number } {
    const { size, bytes, lacking } = this.#parts.store;
    return { logs: size, bytes, lacking: lacking.size };
  }

  /** True if acknowledged events of this node may have reached no other member. They need a hand-over. */
  get isBehind(): boolean {
    return this.#parts.courier.isBehind;
  }

  /** The number of replies that were malformed. */
  get malformed(): number {
    return this.#parts.peers.malformed;
  }

  /** The name of the member that writes a log; empty if this node does not list it. */
  senderOf(id: number): string {
    const log = this.#parts.store.get(id);
    return log === undefined ? "" : this.#parts.peers.senderOf(log);
  }

  /** The summary of the logs, for acks. Valid until the next call. @param isWhole true for a push/pull. */
  summary(isWhole = false): Uint8Array {
    const { floor: { cluster }, store: { digest, listedDigest } } = this.#parts;
    return this.intake.isModern
      ? encodeSummary({ cluster, digest, ...isWhole && { listedDigest } })
      : NO_BYTES;
  }

  /** Compares heads with a member if its summary differs. */
  onSummary(name: string, bytes: Uint8Array): void {
    const { floor, store, fetcher, spreader } = this.#parts;
    const theirs = readSummary(bytes);
    if (theirs === undefined || !this.intake.isModern) return;
    if (floor.cluster === 0 || store.size === 0 && theirs.listedDigest === 0) floor.adopt(theirs.cluster);
    const differs = !store.isLevelWith(theirs) &&
      (theirs.listedDigest !== undefined || spreader.isWorthComparing());
    if (differs || floor.isYoungerThan(theirs.cluster)) fetcher.compare(name);
  }

  /** Handles a push/pull, after the Lamport clocks have seen it. */
  onPushPull({ eventLTime, log, events }: PushPullState, listsThisNode: boolean, join: JoinKind): void {
    const { floor, store, fetcher } = this.#parts;
    const { isSet } = floor;
    // A node that joins its own address has not found a cluster.
    if (log?.name === this.#engine.localName) return;
    const lTime = eventLTime > 0n && !this.#engine.eventClock.isUnused(eventLTime - 1n)
      ? eventLTime - 1n
      : 0n;
    const cluster = log && readSummary(log.summary)?.cluster;
    const hasEvents = events.some((slot) => slot !== null);
    floor.onPushPull({ lTime, cluster, listsThisNode, hasEvents, join });
    if (!isSet && store.lacking.size > 0) fetcher.hurry(false);
    if (log === undefined || !this.intake.isModern) return;
    this.onSummary(log.name, log.summary);
    // The question makes the other member found the cluster.
    if (floor.cluster === 0 && join !== "none") fetcher.compare(log.name);
  }

  /** True if the sender of a push/pull knows the same heads, and this node can fetch none of their events. */
  isLevelWith(state: LogState | undefined): boolean {
    const { store, fetcher } = this.#parts;
    const theirs = state && readSummary(state.summary);
    return theirs !== undefined && store.isLevelWith(theirs) &&
      (store.lacking.size === 0 || fetcher.isInVain);
  }

  /**
   * Handles a message of the log.
   * @returns the reply if `isRequest`, valid until the next call; null if there is none.
   * @throws {WireError} when the message is malformed.
   */
  onMessage(bytes: Uint8Array, isRequest: boolean): Uint8Array | null {
    const { peers, server, floor, newest, delivery, fetcher } = this.#parts;
    const message = decodeLogMessage(bytes, 1, bytes.length);
    if (message.to !== this.#engine.localName) return null;
    floor.onMessage(message);
    if (!isRequest) {
      delivery.runAfter(() => this.intake.onMessage(message, Infinity));
      return null;
    }
    this.intake.onMessage(message, Infinity);
    floor.found();
    // A member of a younger cluster first raises its floor, and then asks again.
    const answer = floor.cluster !== 0 && message.cluster > floor.cluster ? {} : server.answer(message);
    return peers.encode(message.from, {
      ...answer,
      stamp: newest.highest ?? 0,
      own: fetcher.ownLog?.id ?? NO_LOG,
    });
  }

  /** Delivers what is ready, and sends what datagrams can carry of the unsent events. */
  stop(): void {
    const { delivery, store, gaps, spreader, fetcher } = this.#parts;
    delivery.flush();
    for (const part of [this.sender, store, gaps, spreader, fetcher, this.#file]) part?.stop();
  }

  #noteSkip(): void {
    if (this.#skipCause === undefined) return;
    this.#engine.logger.log(LogLevel.warn, `serf: ${SKIP_TEXTS[this.#skipCause]}`);
    this.onSkipped(this.#skipCause);
    this.#skipCause = undefined;
  }

  #onJoin(name: string): void {
    const { table, localName } = this.#engine;
    const { floor, store, fetcher } = this.#parts;
    const isNew = name !== localName && table.get(name)?.goneMs === 0;
    if (isNew && !this.#remembered()?.has(name)) floor.onNewMember();
    // The member may have events that nobody else had.
    if (store.lacking.size > 0) fetcher.hurry(false);
  }

  #onReply(reply: LogMessage, tookMs: number): boolean {
    if (this.#parts.floor.onMessage(reply)) {
      this.#parts.fetcher.compare(reply.from);
      return true;
    }
    try {
      return this.intake.onMessage(reply, tookMs);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#parts.peers.malformed++;
      return false;
    }
  }
}
