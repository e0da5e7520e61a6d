/** Takes in the events and heads that arrive by gossip, by push/pull and in the messages of logs, as verdict.ts says. */
import { WireError } from "../../base/errors.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventVerdict, Logged } from "../events/event_buffer.ts";
import { decodeUserEvent, type UserEventMessage } from "../events/event_messages.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { type BufferedEvent, Numbered } from "../gossip/push_pull_messages.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { isWrittenBy } from "./log_id.ts";
import type { Head, LogMessage } from "./log_messages.ts";
import type { LogParts } from "./log_parts.ts";
import { ACTIVE_MS } from "./log_store.ts";
import type { LoggedEvent, SenderLog } from "./sender_log.ts";
import { judge, type Moment, VERDICTS } from "./verdict.ts";

/** Senders allow 9 KiB. A longer event is handled as one without a number, because it might not fit into a batch. */
const EVENT_BYTES_MAX = 16 * 1024;
/** With this number of events in the queue of gossip, further ones are announced instead. */
const QUEUE_DEPTH_MAX = 32;
/** Only the sender knows the age of an event. Others count from its arrival, which gossip can delay by this time. */
const RELAYED_MS = 60_000;

export class EventIntake {
  /** Called after events of a log were skipped. */
  onSkipped: (log: SenderLog) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  /** The log that was skipped last, until its sender has been asked for the copies of its events. */
  #skipped: SenderLog | undefined = undefined;
  /** True from a skip until a reply tells the highest stamp that the skipped events can have. */
  #lacksStamp = false;

  constructor(engine: SerfEngine, parts: LogParts) {
    this.#engine = engine;
    this.#parts = parts;
  }

  /** False if this node cannot tell others that it is modern. It then acts as an older agent. */
  get isModern(): boolean {
    return this.#engine.table.get(this.#engine.localName)?.isModern === true;
  }

  /**
   * Handles an event that has arrived by gossip, and passes it on if it is new.
   * @returns the result of the ring, if the event has no number and is owed.
   */
  onGossip(event: UserEventMessage, message: Uint8Array): EventVerdict | undefined {
    const { broadcasts, table, clock } = this.#engine;
    if (event.id === undefined || message.length > EVENT_BYTES_MAX || !this.isModern) {
      const result = this.#onUnnumbered("gossip", event, false);
      if (result === "new") broadcasts.passOn("event", message);
      return result;
    }
    this.#onNumbered(event, message, clock.nowMs(), Infinity);
    // An event that was fetched is passed on all the same. Older members depend on gossip.
    const log = this.#parts.store.get(event.id.log)!;
    const logged = log.find(event.id.number);
    if (logged === undefined || logged.isGossiped) return undefined;
    logged.isGossiped = true;
    this.#parts.spreader.onGossiped(log);
    const hasRoom = broadcasts.depth("event") < QUEUE_DEPTH_MAX && !broadcasts.isLong(message.length);
    if (hasRoom || !table.isAllModern) broadcasts.passOn("event", message);
    else this.#parts.spreader.announce(log, "other");
    return undefined;
  }

  /**
   * Handles an event in the ring of a push/pull. As with HashiCorp's agents, no later copy replaces it by coalescing.
   * @param isLevel true if the logs of that member have nothing for this node.
   */
  onCopy(lTime: LamportTime, copy: BufferedEvent, isLevel: boolean): void {
    const { name, payload, numbered = Numbered.no } = copy;
    const id = this.isModern ? copy.id : undefined;
    const hasNumber = id !== undefined || numbered !== Numbered.no && this.isModern;
    const isDone = id !== undefined && this.#parts.store.get(id.log)?.lacks(id.number) === false;
    const isInLog = hasNumber && !isDone && !(numbered === Numbered.copy && isLevel);
    const event = { lTime, name, payload, coalesce: false, ...id && { id } };
    this.#onUnnumbered("ring", event, isInLog, hasNumber ? { id, untilMs: undefined } : undefined);
  }

  /** Stores an event of this node. */
  onOwn(event: UserEventMessage, message: Uint8Array): { log: SenderLog; logged: LoggedEvent } {
    const atMs = this.#engine.clock.nowMs();
    const log = this.#parts.store.open(event.id!.log, { atMs, lTime: event.lTime });
    const logged = this.#store(log, event, message, atMs)!;
    logged.isGossiped = true;
    return { log, logged };
  }

  /**
   * Handles the heads and events of a message.
   * @param tookMs the duration of the fetch that it answers. Infinity if the ages in it can be outdated.
   * @returns true if the message had news.
   * @throws {WireError} when an event is malformed. The events before it are stored.
   */
  onMessage({ from, heads, events, stamp, own }: LogMessage, tookMs: number): boolean {
    const nowMs = this.#engine.clock.nowMs();
    const { fetcher, spreader, newest, floor } = this.#parts;
    const grown: SenderLog[] = [];
    const skippedBefore = this.#skipped;
    // After a restart, a member has its earlier events from others.
    const isSender = (log: number) => own === 0 ? isWrittenBy(log, from) : own === log;
    for (const head of heads) {
      const log = this.#onHead(head, tookMs < Infinity);
      if (log === undefined || log.gaps.length === 0) continue;
      // A member that tells of new events probably has them.
      log.source = from;
      // Beside events, a head can be faster than the datagram that it is about.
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
    }
    if (this.#lacksStamp && stamp > 0) newest.onSkipped(stamp);
    this.#lacksStamp &&= stamp === 0;
    for (const log of grown) {
      if (log.gaps.length > 0) log.source = from;
      // What this node had to fetch, others may lack too.
      if (tookMs < Infinity) spreader.announce(log, isSender(log.id) ? "sender" : "other");
      else spreader.onReceived(log);
    }
    if (this.#skipped) this.#askForCopies(this.#skipped, this.#skipped === skippedBefore ? undefined : from);
    return grown.length > 0;
  }

  /**
   * After a merge, new events can displace the skipped ones from all rings before the next periodic push/pull. So their
   * sender is asked for a push/pull as soon as it is listed.
   * @param substitute is asked in the meantime, but may have skipped the events too.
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

  /** @returns the log of the event, if the event was new. */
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

  /** @param isStartTrue false if the sender may have dated the floor of this node too late. @returns a log that has grown. */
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
    // A head names three numbers up to which the log may be skipped: those that the sender of the head dates before the
    // floor, those up to the merge point, and all. Each is judged as if that event had arrived, with the latest moment it can have.
    const beforeFloor = { atMs: floor.earliestMs, lTime: floor.lTime };
    if (isStartTrue) this.#admit(log, Math.min(start, number, log.first - 1), beforeFloor, Infinity);
    this.#admit(log, Math.min(log.mergePoint, log.first - 1), last, Infinity);
    this.#admit(log, Math.min(number, log.first - 1), last, Infinity);
    return log.head > head ? log : undefined;
  }

  /** Skips a number of a log with all before it, or leaves it to a fetch. @returns true if it must be delivered instead. */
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

  /** @returns undefined if the log has too many gaps for the event. */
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
