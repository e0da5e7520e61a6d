/**
 * The log of user events: each sender numbers its events, so that a member sees what it lacks, and fetches it. See
 * protocol.md D.14.
 *
 * ```
 * event_sender --> gossip, or announcer; courier
 *                         |
 * fetcher, fetch_server <-+-> event_intake --> log_store (sender_log) --> delivery, gap_reports
 * ```
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { once } from "../../base/once.ts";
import type { SerfEngine } from "../engine.ts";
import type { SerfEvent } from "../events.ts";
import type { LogState, PushPullState } from "../gossip/push_pull_messages.ts";
import type { Recovery } from "../snapshot/recovery.ts";
import { EventIntake } from "./event_intake.ts";
import { EventSender } from "./event_sender.ts";
import type { EventGap, MissedEvents } from "./gap_reports.ts";
import {
  decodeLogMessage,
  type LogMessage,
  readSummary,
  SUMMARY_BYTES,
  writeSummary,
} from "./log_messages.ts";
import { createLogParts, type LogParts } from "./log_parts.ts";
import { type EventJournal, PositionFile } from "./position_file.ts";

/** What the agent and the library use of the log. */
export type EventReports = Pick<
  EventLog,
  "onGap" | "onLate" | "missed" | "senderOf" | "sizes" | "journal" | "isBehind"
>;

/** Whether a push/pull can belong to a join that this node has begun, and how that join treats earlier events. */
export type OwnJoin = "none" | "replays" | "ignoresOld";

export class EventLog {
  readonly intake: EventIntake;
  readonly sender: EventSender;
  /** Called for events that have not arrived in time, before the later events of their sender are delivered. */
  onGap: (gap: EventGap) => void = () => {};
  /** Called when such events arrive afterwards, or prove to be from before this node joined. */
  onLate: (sender: string, count: number) => void = () => {};
  /** The file of positions; undefined without a snapshot. */
  #file: PositionFile | undefined = undefined;
  /** The names of the members of the earlier run. */
  #remembered = (): ReadonlySet<string> | undefined => undefined;
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #summary = new Uint8Array(SUMMARY_BYTES);

  constructor(engine: SerfEngine) {
    const parts = this.#parts = createLogParts(engine);
    this.#engine = engine;
    this.intake = new EventIntake(engine, parts);
    this.sender = new EventSender(engine, parts, this.intake);
    parts.gaps.onGap = (gap) => this.onGap(gap);
    parts.gaps.onCountedLate = (sender, count) => this.onLate(sender, count);
    parts.fetcher.onReply = (reply) => this.#onReply(reply);
  }

  /** Undefined without a snapshot. */
  get journal(): EventJournal | undefined {
    return this.#file;
  }

  /** Continues the earlier run, if there is a snapshot and a file of positions. */
  start(recovery: Pick<Recovery, "isUsable" | "earlier" | "onEvent" | "remembered"> | undefined): void {
    const { eventStorage } = this.#engine;
    if (recovery !== undefined) this.#parts.start.followSnapshot(recovery.earlier.eventTime);
    this.#parts.delivery.snapshotTime = recovery?.earlier.eventTime ?? 0n;
    if (eventStorage === undefined || !recovery?.isUsable) return eventStorage?.close();
    const file = this.#file = new PositionFile(
      this.#engine,
      this.#parts,
      eventStorage,
      (event) => recovery.onEvent(event),
    );
    this.intake.onSkipped = (log) => file.onSkipped(log);
    file.start(recovery.earlier);
    this.#remembered = once(() => new Set(recovery.remembered.map(({ name }) => name)));
  }

  /** Handles an event that Serf delivers. @returns true if the file of positions will pass it to the snapshot. */
  onEvent(event: SerfEvent): boolean {
    if (event.type === "member-join") this.#onJoin(event.members[0]!.name);
    if (event.type !== "user" || this.#file === undefined) return false;
    this.#file.onDelivered(event);
    return true;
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

  /** The summary of the logs, for acks and push/pulls. Valid until the next call. */
  summary(): Uint8Array {
    const { start: { cluster }, store: { digest } } = this.#parts;
    if (!this.intake.isCurrent) return NO_BYTES;
    writeSummary(this.#summary, 0, { cluster, digest });
    return this.#summary;
  }

  /** Compares heads with a member if its summary differs. */
  onSummary(name: string, bytes: Uint8Array): void {
    const { start, store, fetcher } = this.#parts;
    const theirs = readSummary(bytes);
    if (theirs === undefined || !this.intake.isCurrent) return;
    if (start.cluster === 0 || theirs.digest === 0 && store.digest === 0) {
      start.adopt(theirs.cluster);
    }
    const isBehind = start.isYoungerThan(theirs.cluster);
    if (isBehind || theirs.digest !== store.digest) fetcher.compare(name);
  }

  /** Call this method when the merge of a push/pull begins. @returns true if this node joins a cluster with it. */
  beginMerge(): boolean {
    const { start } = this.#parts;
    const { isJoining } = start;
    // The merge pauses before the Lamport time is known.
    if (isJoining) start.beginJoin();
    return isJoining;
  }

  /** Handles a push/pull. @param isFirst the result of {@linkcode beginMerge}. */
  onPushPull({ eventLTime, log }: PushPullState, isFirst: boolean, join: OwnJoin): void {
    const { start, store, fetcher } = this.#parts;
    const cluster = readSummary(log?.summary ?? NO_BYTES)?.cluster ?? 0;
    // A join with the own cluster, for example after a partition, must not skip what this node has missed.
    const skips = isFirst || join === "ignoresOld" && eventLTime > 1n && start.isForeign(cluster);
    if (skips) start.join(cluster, eventLTime > 0n ? eventLTime - 1n : 0n);
    if (isFirst && store.lacking.size > 0) fetcher.hurry(false);
    if (log === undefined || !this.intake.isCurrent) return;
    this.onSummary(log.name, log.summary);
    // The question makes the other member found the cluster.
    if (start.cluster === 0 && join !== "none") fetcher.compare(log.name);
  }

  /** True if the sender of a push/pull knows the same heads, and this node can fetch none of their events. */
  isLevelWith(state: LogState | undefined): boolean {
    const { store: { digest, lacking }, fetcher } = this.#parts;
    return readSummary(state?.summary ?? NO_BYTES)?.digest === digest &&
      (lacking.size === 0 || fetcher.isInVain);
  }

  /**
   * Handles a message of the log.
   * @returns the reply if `isRequest`, valid until the next call; null if there is none.
   * @throws {WireError} when the message is malformed.
   */
  onMessage(bytes: Uint8Array, isRequest: boolean): Uint8Array | null {
    const { peers, server, start, newest } = this.#parts;
    const message = decodeLogMessage(bytes, 1, bytes.length);
    if (message.to !== this.#engine.localName) return null;
    this.#meet(message);
    this.intake.onMessage(message, false);
    if (!isRequest) return null;
    start.found();
    // A member of a younger cluster first moves its starting point, and then asks again.
    const answer = start.cluster !== 0 && message.cluster > start.cluster ? {} : server.answer(message);
    return peers.encode(message.from, { ...answer, stamp: newest.highest ?? 0 });
  }

  /** Delivers what is ready, and sends what datagrams can carry of the unsent events. */
  stop(): void {
    const { delivery, store, gaps, announcer, fetcher } = this.#parts;
    delivery.flush();
    for (const part of [this.sender, store, gaps, announcer, fetcher, this.#file]) part?.stop();
  }

  #onJoin(name: string): void {
    const { table, localName } = this.#engine;
    const { start, store, fetcher } = this.#parts;
    const isNew = name !== localName && table.get(name)?.goneMs === 0;
    if (isNew && !this.#remembered()?.has(name)) start.onStranger();
    // The member may have events that nobody else had.
    if (store.lacking.size > 0) fetcher.hurry(false);
  }

  #onReply(reply: LogMessage): boolean {
    if (this.#meet(reply)) {
      this.#parts.fetcher.compare(reply.from);
      return true;
    }
    try {
      return this.intake.onMessage(reply, true);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#parts.peers.malformed++;
      return false;
    }
  }

  /** @returns true if the sender's cluster is older, so that this node now belongs to it. */
  #meet({ from, cluster, members, time }: LogMessage): boolean {
    const { table } = this.#engine, { start } = this.#parts;
    if (!start.isYoungerThan(cluster)) {
      start.adopt(cluster);
      return false;
    }
    // The news of the merge can be faster than that of the members.
    if (members > table.size || table.get(from) === undefined) start.onStranger();
    start.merge(cluster, time);
    return true;
  }
}
