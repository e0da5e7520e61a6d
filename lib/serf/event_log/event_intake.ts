/**
 * Processes incoming user events and announcements of new events. They arrive by gossip, in a push/pull, or in an event
 * log message. verdict.ts decides which events to deliver.
 */
import { WireError } from "../../base/errors.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventVerdict, Logged } from "../events/event_buffer.ts";
import { decodeUserEvent, type EventNumber, type UserEventMessage } from "../events/event_messages.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { type BufferedEvent, Numbered } from "../gossip/push_pull_messages.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { isWrittenBy } from "./log_id.ts";
import type { Head, LogMessage } from "./log_messages.ts";
import type { LogParts } from "./log_parts.ts";
import { ACTIVE_MS } from "./log_store.ts";
import type { LoggedEvent, SenderLog } from "./sender_log.ts";
import { judge, type Moment, VERDICTS } from "./verdict.ts";

/** The maximum size of an event in a log. Larger events might not fit in a batch. Senders limit events to 9 KiB. */
const EVENT_BYTES_MAX = 16 * 1024;
/** The maximum number of events queued for gossip. Above this limit, members are told to fetch new events instead. */
const QUEUE_DEPTH_MAX = 32;
/**
 * The margin of error for the age of a relayed event. Only the original sender knows the exact age. A relaying member
 * starts counting when the event arrives, and therefore underestimates the age.
 */
const RELAYED_MS = 60_000;

type RelayedEvent = EventNumber & { readonly isNew: boolean };

export class EventIntake {
  /** Called after events in a log are skipped. */
  onSkipped: (log: SenderLog) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  /** The last log in which this node skipped events. Cleared once this node asks the log's sender for a push/pull. */
  #skipped: SenderLog | undefined = undefined;
  /** True if this node skipped events and is still waiting for an upper bound on their timestamps. */
  #lacksStamp = false;

  constructor(engine: SerfEngine, parts: LogParts) {
    this.#engine = engine;
    this.#parts = parts;
  }

  /** True if this node advertises support for the event log. If not, the node behaves like a standard member. */
  get isExtended(): boolean {
    return this.#engine.table.get(this.#engine.localName)?.isExtended === true;
  }

  /**
   * Handles a gossiped event, and rebroadcasts it if it is new.
   * @returns the result of adding the event to the ring buffer of recent events. Undefined if the event was skipped or
   *   belongs in a sender's log.
   */
  onGossip(event: UserEventMessage, message: Uint8Array): EventVerdict | undefined {
    const { broadcasts, clock } = this.#engine;
    if (event.id === undefined || message.length > EVENT_BYTES_MAX || !this.isExtended) {
      const result = this.#onUnnumbered("gossip", event, false);
      if (result === "new") broadcasts.passOn("event", message);
      return result;
    }
    this.#onNumbered(event, message, clock.nowMs(), Infinity);
    // Rebroadcast the event even if this node already fetched it, because standard members rely on gossip.
    this.#gossipOnce(event.id);
    return undefined;
  }

  #gossipOnce(id: EventNumber): void {
    const { broadcasts, table } = this.#engine;
    const log = this.#parts.store.get(id.log);
    const logged = log?.find(id.number);
    if (log === undefined || logged === undefined || logged.isGossiped) return;
    const { message } = logged;
    logged.isGossiped = true;
    this.#parts.spreader.onGossiped(log);
    // Long events are announced rather than passed on, so a long event must have come straight from its sender.
    const isLong = broadcasts.isLong(message.length);
    const hasRoom = broadcasts.depth("event") < QUEUE_DEPTH_MAX && !isLong;
    if (hasRoom || !table.isAllExtended) broadcasts.passOn("event", message);
    else this.#parts.spreader.announce(log, isLong ? "sender" : "other");
  }

  /**
   * Handles one of the recent events that another member included in a push/pull. As in HashiCorp's Serf, these events
   * are not coalesced.
   * @param isLevel true if there is nothing to fetch from the other member's logs.
   */
  onCopy(lTime: LamportTime, copy: BufferedEvent, isLevel: boolean): void {
    const { name, payload, numbered = Numbered.no } = copy;
    const id = this.isExtended ? copy.id : undefined;
    const hasNumber = id !== undefined || numbered !== Numbered.no && this.isExtended;
    const isDone = id !== undefined && this.#parts.store.get(id.log)?.lacks(id.number) === false;
    const isInLog = hasNumber && !isDone && !(numbered === Numbered.copy && isLevel);
    const event = { lTime, name, payload, coalesce: false, ...id && { id } };
    this.#onUnnumbered("ring", event, isInLog, hasNumber ? { id, untilMs: undefined } : undefined);
  }

  /** Stores an event sent by this node. */
  onOwn(event: UserEventMessage, message: Uint8Array): { log: SenderLog; logged: LoggedEvent } {
    const atMs = this.#engine.clock.nowMs();
    const log = this.#parts.store.open(event.id!.log, { atMs, lTime: event.lTime });
    const logged = this.#store(log, event, message, atMs)!;
    logged.isGossiped = true;
    return { log, logged };
  }

  /**
   * Handles an event log message, which contains events and log heads (the highest known event number in each log).
   * @param tookMs the round-trip time, if the message is a reply to a fetch. Pass Infinity if the event ages in the
   *   message may be stale.
   * @returns true if the message contained new events.
   * @throws {WireError} when an event is malformed. The preceding events are still stored.
   */
  onMessage(received: LogMessage, tookMs: number): boolean {
    const { from, heads, events, stamp, own, groups } = received;
    const relayed: RelayedEvent[] = [];
    const nowMs = this.#engine.clock.nowMs();
    const { fetcher, spreader, newest, floor } = this.#parts;
    const grown: SenderLog[] = [];
    const skippedBefore = this.#skipped;
    // Only the process that originally sent an event knows the event's exact age. Recognize that process by its log ID
    // (`own`) if available. The member name is less precise, because the name stays the same after a restart.
    const isSender = (log: number) => own === 0 ? isWrittenBy(log, from) : own === log;
    for (const head of heads) {
      const log = this.#onHead(head, tookMs < Infinity);
      if (log === undefined || log.gaps.length === 0) continue;
      // Fetch the missing events from this member first, since it is the one that reported them.
      log.source = from;
      // Fetch the missing events. If this message also carried events, wait briefly first, because the missing ones may
      // still be in transit.
      if (tookMs === Infinity) fetcher.hurry(events.length === 0);
    }
    if (tookMs === Infinity && events.length > 0) spreader.onSpread(heads);
    for (const { ageMs, message } of events) {
      const isEvent = message[0] === SerfMessageType.userEvent && message.length <= EVENT_BYTES_MAX;
      const event = isEvent ? decodeUserEvent(message, 1, message.length) : undefined;
      if (event?.id === undefined) throw new WireError("an entry of the batch is not a numbered event");
      const slackMs = tookMs + (isSender(event.id.log) ? 0 : RELAYED_MS);
      floor.onDated({ atMs: nowMs - ageMs, lTime: event.lTime });
      const log = this.#onNumbered(event, message, nowMs - ageMs, slackMs);
      if (log !== undefined && log !== grown.at(-1)) grown.push(log);
      if (groups > 0) relayed.push({ ...event.id, isNew: log !== undefined });
    }
    if (relayed.length > 0) this.#onRelayed(received, relayed);
    if (this.#lacksStamp && stamp > 0) newest.onSkipped(stamp);
    this.#lacksStamp &&= stamp === 0;
    for (const log of grown) {
      if (log.gaps.length > 0) log.source = from;
      // If this node had to fetch these events, other members may be missing them too.
      if (tookMs < Infinity) spreader.announce(log, isSender(log.id) ? "sender" : "other");
      else if (relayed.length === 0) spreader.onReceived(log);
    }
    if (this.#skipped) this.#askForCopies(this.#skipped, this.#skipped === skippedBefore ? undefined : from);
    return grown.length > 0;
  }

  #onRelayed(message: LogMessage, ids: readonly RelayedEvent[]): void {
    const { relayReceiver, store } = this.#parts;
    const last = ids.at(-1)!;
    const log = store.get(last.log);
    if (log === undefined || !relayReceiver.onDatagram(message, log, last.number, ids[0]!.isNew)) return;
    for (const id of ids) this.#gossipOnce(id);
  }

  /**
   * Requests a push/pull from the log's sender, to recover events that were skipped during a cluster merge. Push/pulls
   * carry only recent events, so waiting for the next scheduled push/pull could lose some.
   * @param substitute a fallback member, used when the sender is not in the member list yet. The fallback may have
   *   skipped the same events, so this node still asks the sender later.
   */
  #askForCopies(log: SenderLog, substitute: string | undefined): void {
    const { floor, peers } = this.#parts;
    this.#skipped = undefined;
    if (!floor.mayBeMerging || !floor.takesCopies) return;
    const sender = peers.get(peers.senderOf(log));
    const about = sender ?? peers.get(substitute);
    if (sender === undefined) this.#skipped = log;
    if (about !== undefined) this.#engine.memberlist.repair({ reason: "merged", about });
  }

  #onUnnumbered(
    way: "gossip" | "ring",
    { lTime, name, payload, coalesce, id }: UserEventMessage,
    isInLog: boolean,
    logged?: Logged,
  ): EventVerdict | undefined {
    const { eventBuffer, eventClock } = this.#engine;
    const { floor, delivery } = this.#parts;
    const isInRing = eventBuffer.has(lTime, name, payload);
    if (VERDICTS[judge({ way, lTime, isInRing, isInLog, hasId: id !== undefined }, floor)] !== "deliver") {
      return eventClock.witness(lTime) ? undefined : "refused";
    }
    const result = eventBuffer.record(lTime, name, payload, logged);
    if (result !== "new") return result;
    eventBuffer.count(name);
    const event = { type: "user", lTime, name, payload: eventBuffer.copy(payload), coalesce } as const;
    delivery.addPlain(way === "ring" && id !== undefined ? { ...event, id } : event, way === "ring");
    return result;
  }

  /** @returns the event's log if the event was new. */
  #onNumbered(
    event: UserEventMessage,
    bytes: Uint8Array,
    atMs: number,
    slackMs: number,
  ): SenderLog | undefined {
    const sent = { atMs, lTime: event.lTime };
    const log = this.#parts.store.open(event.id!.log, sent);
    const { number } = event.id!;
    if (this.#admit(log, number, sent, slackMs)) return this.#store(log, event, bytes, atMs) && log;
    this.#engine.eventClock.witness(event.lTime);
    return undefined;
  }

  /**
   * Handles another member's report of the highest event number in a log.
   * @param isStartTrue true if `start` is reliable. `start` is the other member's estimate of the last event sent
   *   before this node joined. Network delay can make the estimate too high.
   * @returns the log, if the report revealed new events.
   */
  #onHead(
    { log: id, number, mergePoint, start, ageMs, lTime }: Head,
    isStartTrue: boolean,
  ): SenderLog | undefined {
    if (number === 0) return undefined;
    const { store, floor } = this.#parts;
    const last = { atMs: this.#engine.clock.nowMs() - ageMs, lTime };
    const log = store.open(id, last);
    const { head } = log;
    log.mergePoint = Math.max(log.mergePoint, Math.min(mergePoint, number));
    if (number <= head && log.gaps.length === 0) return undefined;
    this.#raise(log, number, last);
    // Check whether any missing events are old enough to skip. There are three candidate ranges:
    // - the events sent before this node joined
    // - the events sent before a cluster merge
    // - the whole log
    // If the last event in a range is definitely old enough, the whole range is skipped.
    const beforeFloor = { atMs: floor.earliestMs, lTime: floor.lTime };
    if (isStartTrue) this.#admit(log, Math.min(start, number, log.first - 1), beforeFloor, Infinity);
    this.#admit(log, Math.min(log.mergePoint, log.first - 1), last, Infinity);
    this.#admit(log, Math.min(number, log.first - 1), last, Infinity);
    return log.head > head ? log : undefined;
  }

  /**
   * Decides what to do with event `number`. There are three outcomes:
   * - Deliver the event.
   * - Skip the event and all earlier ones.
   * - Wait and fetch the event later.
   * @returns true if the event must be delivered.
   */
  #admit(log: SenderLog, number: number, sent: Moment, slackMs: number): boolean {
    const { atMs, lTime } = sent;
    const place = log.placeOf(number);
    const verdict = VERDICTS[judge({ way: "log", lTime, atMs, slackMs, place }, this.#parts.floor)];
    if (verdict === "deliver") return true;
    this.#raise(log, number, sent);
    if (verdict !== "wait" && place !== "done") this.#skip(log, number, sent, verdict === "skipAndReport");
    return false;
  }

  #skip(log: SenderLog, number: number, sent: Moment, isReported: boolean): void {
    const { store, delivery, gaps, floor } = this.#parts;
    gaps.onSkipping(log, number, isReported);
    floor.onSkipped(sent);
    log.skip(number, sent);
    store.update(log, this.#engine.clock.nowMs());
    delivery.addLog(log);
    this.#lacksStamp = true;
    this.#skipped = log;
    this.onSkipped(log);
  }

  #raise(log: SenderLog, number: number, sent: Moment): void {
    if (number <= log.head) return;
    const nowMs = this.#engine.clock.nowMs();
    log.raise(number, sent, nowMs);
    this.#parts.store.update(log, nowMs);
    this.#onGap();
  }

  #onGap(): void {
    this.#parts.gaps.watch();
    this.#parts.fetcher.hurry(false);
  }

  /** @returns undefined if the event was not stored because the log has too many gaps. */
  #store(log: SenderLog, event: UserEventMessage, bytes: Uint8Array, atMs: number): LoggedEvent | undefined {
    const { eventBuffer, clock } = this.#engine;
    const { store, gaps, newest, delivery } = this.#parts;
    const { lTime, name, payload, coalesce } = event;
    const id = event.id!;
    const { number } = id;
    const opensGap = number > log.head + 1;
    const isLate = log.gapOf(number)?.isReported;
    const logged = { number, lTime, atMs, message: log.copy(bytes), isGossiped: false, isDone: false };
    const isAdded = store.add(log, logged, clock.nowMs());
    if (opensGap) this.#onGap();
    if (!isAdded) return undefined;
    eventBuffer.record(lTime, name, payload, { id, untilMs: atMs + ACTIVE_MS });
    eventBuffer.count(name);
    if (isLate) gaps.onLate(log);
    if (coalesce) newest.onHeard(name, id.stamp);
    delivery.addLog(log);
    return logged;
  }
}
