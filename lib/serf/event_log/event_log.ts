/**
 * The user event log. Each sender numbers its events, so that other members can detect missing events and fetch them.
 * See protocol.md D.14.
 *
 * ```
 * event_sender --> routes: spreader, relay_sender or gossip (plus a backup through courier)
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
import type { SerfEvent, UserEvent } from "../events.ts";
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
import type { Route } from "./routes.ts";

/** The subset of {@linkcode EventLog} that the agent and the library use. */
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
  | "mayBeMissed"
  | "sentByRoute"
  | "sizes"
  | "journal"
  | "isBehind"
>;

/** The warnings to log when this node rejoins and skips earlier events, keyed by cause. */
const SKIP_TEXTS = {
  left:
    "The user events since this node left the cluster are skipped. To get them after a reboot, set rejoin_after_leave",
  unsaved:
    "Skipping user events sent before startup, because the snapshot does not record which ones were handled",
} as const;
export type SkipCause = keyof typeof SKIP_TEXTS;

/** Missed events without a send time arrive within this time after a join, including the wait for coalescing. */
const RETURN_MS = 10_000;

export class EventLog {
  readonly intake: EventIntake;
  readonly sender: EventSender;
  /**
   * Called when this node stops waiting for missing events. The sender's later events are delivered after this call.
   */
  onGap: (gap: EventGap) => void = () => {};
  /**
   * Called when events that were reported as missed arrive late, or turn out to have been sent before this node joined.
   */
  onLate: (sender: string, count: number) => void = () => {};
  /** Called when this node rejoins and skips earlier events. The number of skipped events is unknown. */
  onSkipped: (cause: SkipCause) => void = () => {};
  #skipCause: SkipCause | undefined = undefined;
  /** Saves a Lamport time to disk, to record that events up to that time may have been delivered. */
  #saveTime: (lTime: LamportTime) => void = () => {};
  /** The file that records which events were delivered. Undefined if there is no snapshot. */
  #file: PositionFile | undefined = undefined;
  #recovery: Recovery | undefined = undefined;
  /** Returns the member names remembered from the previous run. */
  #remembered = (): ReadonlySet<string> | undefined => undefined;
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  /** When a member last joined or returned, possibly this node. */
  #joinedMs = -Infinity;

  constructor(engine: SerfEngine) {
    const parts = createLogParts(engine, {
      onGap: (gap) => this.onGap(gap),
      onLate: (sender, count) => this.onLate(sender, count),
      onFetchReply: (reply, tookMs) => this.#onFetchReply(reply, tookMs),
    });
    this.#parts = parts;
    this.#engine = engine;
    this.intake = new EventIntake(engine, parts);
    this.sender = new EventSender(engine, parts, this.intake);
  }

  /** Undefined if there is no snapshot. */
  get journal(): EventJournal | undefined {
    return this.#file;
  }

  /** Restores the state of the previous run, if there is a snapshot. */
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
    this.#recovery = recovery;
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

  /** Acts as if this node had joined at startup. Used by simulations that fill in the member lists directly. */
  assumeMembership(): void {
    this.#parts.floor.resume(1);
  }

  /** True once this node has completed a push/pull with another node, in this run or an earlier one. */
  get hasMembership(): boolean {
    return this.#parts.floor.isSet;
  }

  /**
   * True if this node may still need the recent events included in push/pulls. For example, a push/pull is how this
   * node gets the events sent before a cluster merge.
   */
  get takesCopies(): boolean {
    return this.#parts.floor.takesCopies;
  }

  /** The ID of this node's cluster, or 0 if unknown. */
  get cluster(): number {
    return this.#parts.floor.cluster;
  }

  /**
   * Returns a new revision, which is a sort key for events with the same name. For example, if `name` is "deploy", the
   * revision sorts after every coalescing "deploy" event that this node has seen.
   */
  nextRevision(name: string): EventNumber {
    const { clock, localName, random } = this.#engine;
    const stamp = this.#parts.newest.nextStamp(name, clock.wallMs());
    this.onStamp(name, stamp);
    return { stamp, log: createLogId(localName, random), number: 0 };
  }

  /** Records a timestamp for an event name. This node's next coalescing event with that name gets a later timestamp. */
  onStamp(name: string, stamp: number): void {
    this.#parts.newest.onHeard(name, stamp);
  }

  /** Maps each event name to the newest coalescing event delivered. Names longer than 64 characters are hashed. */
  get newestDelivered(): ReadonlyMap<string, EventNumber> {
    return this.#parts.newest.delivered;
  }

  /** Handles an event that Serf delivers. */
  onEvent(event: SerfEvent): void {
    if (event.type === "member-join") this.#onJoin(event.members[0]!.name);
    if (event.type === "user") this.#saveTime(event.lTime);
  }

  /** The number of events that did not arrive in time, keyed by sender name. Holds at most 256 senders. */
  get missed(): ReadonlyMap<string, MissedEvents> {
    return this.#parts.gaps.missed;
  }

  /** The number of logs, the bytes of memory used by their events, and the number of logs with missing events. */
  get sizes(): { readonly logs: number; readonly bytes: number; readonly lacking: number } {
    const { size, bytes, lacking } = this.#parts.store;
    return { logs: size, bytes, lacking: lacking.size };
  }

  /** The number of user events that this node has sent by each route. */
  get sentByRoute(): Readonly<Record<Route, number>> {
    return this.#parts.routes.counts;
  }

  /** True if clients were told that their events were sent, but the events may not have reached another member yet. */
  get isBehind(): boolean {
    return this.#parts.courier.isBehind;
  }

  /** The number of malformed replies received. */
  get malformed(): number {
    return this.#parts.peers.malformed;
  }

  /** The name of the log's sender, or an empty string if the sender is not in the member list. */
  senderOf(id: number): string {
    const log = this.#parts.store.get(id);
    return log === undefined ? "" : this.#parts.peers.senderOf(log);
  }

  /** True if the other members may have listed this node as gone when they got this delivered event. */
  mayBeMissed(event: UserEvent): boolean {
    return this.#parts.delivery.late.has(event) || this.#engine.clock.nowMs() - this.#joinedMs < RETURN_MS;
  }

  /**
   * Encodes a summary of this node's logs, to be attached to a ping ack. The result is valid until the next call.
   * @param isWhole true to get the longer form used in a push/pull.
   */
  summary(isWhole = false): Uint8Array {
    const { floor: { cluster }, store: { digest, listedDigest } } = this.#parts;
    return this.intake.isExtended
      ? encodeSummary({ cluster, digest, ...isWhole && { listedDigest } })
      : NO_BYTES;
  }

  /** Compares another member's log summary with the local one. On a mismatch, asks that member which logs differ. */
  onSummary(name: string, bytes: Uint8Array): void {
    const { floor, store, fetcher, spreader } = this.#parts;
    const theirs = readSummary(bytes);
    if (theirs === undefined || !this.intake.isExtended) return;
    if (floor.cluster === 0 || store.size === 0 && theirs.listedDigest === 0) floor.adopt(theirs.cluster);
    const differs = !store.isLevelWith(theirs) &&
      (theirs.listedDigest !== undefined || spreader.isWorthComparing());
    if (differs || floor.isYoungerThan(theirs.cluster)) fetcher.compare(name);
  }

  /** Handles a push/pull. Call this after updating the local Lamport clocks from the message. */
  onPushPull({ eventLTime, log, events }: PushPullState, listsThisNode: boolean, join: JoinKind): void {
    const { floor, store, fetcher } = this.#parts;
    const { isSet } = floor;
    // Joining this node's own address does not count as joining a cluster.
    if (log?.name === this.#engine.localName) return;
    const lTime = eventLTime > 0n && !this.#engine.eventClock.isUnused(eventLTime - 1n)
      ? eventLTime - 1n
      : 0n;
    const cluster = log && readSummary(log.summary)?.cluster;
    const hasEvents = events.some((slot) => slot !== null);
    floor.onPushPull({ lTime, cluster, listsThisNode, hasEvents, join });
    if (!isSet && store.lacking.size > 0) fetcher.hurry(false);
    if (log === undefined || !this.intake.isExtended) return;
    this.onSummary(log.name, log.summary);
    // If the cluster has no ID yet, send a request to the other member. Any request makes the receiver assign an ID.
    if (floor.cluster === 0 && join !== "none") fetcher.compare(log.name);
  }

  /** True if the other side of a push/pull knows about the same events, and this node has nothing left to fetch. */
  isLevelWith(state: LogState | undefined): boolean {
    const { store, fetcher } = this.#parts;
    const theirs = state && readSummary(state.summary);
    return theirs !== undefined && store.isLevelWith(theirs) &&
      (store.lacking.size === 0 || fetcher.isInVain);
  }

  /**
   * Handles an event log message.
   * @returns the reply to a request (valid until the next call), or null if there is no reply.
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
    // If the requester has a higher cluster ID, its cluster is younger and is merging into ours. Don't send any events
    // yet. The requester will ask again after working out which events to skip.
    const answer = floor.cluster !== 0 && message.cluster > floor.cluster ? {} : server.answer(message);
    return peers.encode(message.from, {
      ...answer,
      stamp: newest.highest ?? 0,
      own: fetcher.ownLog?.id ?? NO_LOG,
    });
  }

  /**
   * Shuts down the event log. Events that are ready for local delivery are delivered first. Outgoing events that are
   * still queued are sent by datagram where possible.
   */
  stop(): void {
    const { delivery, store, gaps, spreader, fetcher } = this.#parts;
    delivery.flush();
    for (const part of [this.sender, store, gaps, spreader, fetcher]) part.stop();
    this.#file?.stop(this.#recovery!.holdOpen());
  }

  #noteSkip(): void {
    if (this.#skipCause === undefined) return;
    this.#engine.logger.log(LogLevel.warn, `serf: ${SKIP_TEXTS[this.#skipCause]}`);
    this.onSkipped(this.#skipCause);
    this.#skipCause = undefined;
  }

  #onJoin(name: string): void {
    const { table, localName } = this.#engine;
    const { floor, store, fetcher, groups } = this.#parts;
    groups.onJoin(name);
    this.#joinedMs = this.#engine.clock.nowMs();
    const isNew = name !== localName && table.get(name)?.goneMs === 0;
    if (isNew && !this.#remembered()?.has(name)) floor.onNewMember();
    // Retry fetching any missing events, because the member that just joined may have them.
    if (store.lacking.size > 0) fetcher.hurry(false);
  }

  #onFetchReply(reply: LogMessage, tookMs: number): boolean {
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
