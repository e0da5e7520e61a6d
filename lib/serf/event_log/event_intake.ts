/** Takes in the events and heads that arrive by gossip, by push/pull and in the messages of logs. */
import { WireError } from "../../base/errors.ts";
import { Slab } from "../../base/slab.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventVerdict } from "../events/event_buffer.ts";
import { decodeUserEvent, type EventNumber, type UserEventMessage } from "../events/event_messages.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { type BufferedEvent, Numbered } from "../gossip/push_pull_messages.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { BatchedEvent, Head, LogMessage } from "./log_messages.ts";
import type { LogParts } from "./log_parts.ts";
import { ACTIVE_MS } from "./log_store.ts";
import type { LoggedEvent, Moment, SenderLog } from "./sender_log.ts";

/** Senders allow 9 KiB. A longer event is handled as one without a number, because it might not fit into a batch. */
const EVENT_BYTES_MAX = 16 * 1024;
/** With this number of events in the queue of gossip, further ones are announced instead. */
const QUEUE_DEPTH_MAX = 32;
/** The size of the buffers in which the events of a flood are stored together. */
const CHUNK_BYTES = 4096;

/** An event that was new, and its log. */
interface Added {
  readonly log: SenderLog;
  readonly logged: LoggedEvent;
}

export class EventIntake {
  /** Called after events of a log were skipped, because they were sent before this node joined. */
  onSkipped: (log: SenderLog) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #slab = new Slab(CHUNK_BYTES);
  /** The log of the last stored event. */
  #lastLog: SenderLog | undefined = undefined;

  constructor(engine: SerfEngine, parts: LogParts) {
    this.#engine = engine;
    this.#parts = parts;
  }

  /** False if this node cannot tell others that it is current. It then acts as an older agent. */
  get isCurrent(): boolean {
    return this.#engine.table.get(this.#engine.localName)?.isCurrent === true;
  }

  /**
   * Handles an event that has arrived by gossip, and passes it on if it is new.
   * @returns the verdict of the ring, if it decides about the event.
   */
  onGossip(event: UserEventMessage, message: Uint8Array): EventVerdict | undefined {
    const { broadcasts, table, clock } = this.#engine;
    const { id } = event;
    if (id === undefined || message.length > EVENT_BYTES_MAX || !this.isCurrent) {
      return this.#onPlain(event, message);
    }
    const log = this.#add(event, id, message, clock.nowMs(), false)?.log ?? this.#parts.store.get(id.log);
    // An event that was fetched is passed on all the same. Older members depend on gossip.
    const logged = log?.find(id.number);
    if (logged === undefined || logged.isGossiped) return undefined;
    logged.isGossiped = true;
    const hasRoom = broadcasts.depth("event") < QUEUE_DEPTH_MAX && !broadcasts.isLong(message.length);
    if (hasRoom || !table.isAllCurrent) broadcasts.passOn("event", message);
    else this.#parts.announcer.announce(log!, false);
    return undefined;
  }

  /**
   * Handles an event in the ring of a push/pull. It has neither a number nor the flag for coalescing.
   * @param isLevel true if the logs of that member have nothing for this node.
   */
  onCopy(
    lTime: LamportTime,
    { name, payload, numbered = Numbered.no }: BufferedEvent,
    isLevel: boolean,
  ): void {
    const { eventBuffer, clock } = this.#engine;
    const { start, delivery } = this.#parts;
    const isLogged = numbered !== Numbered.no && this.isCurrent;
    // The log brings the original, unless it was sent before this node joined, or only copies have survived.
    if (isLogged && lTime > start.joined.lTime && !(numbered === Numbered.copy && isLevel)) return;
    const logged = isLogged ? { untilMs: clock.nowMs() + ACTIVE_MS, isCopy: true } : undefined;
    if (eventBuffer.record(lTime, name, payload, logged) !== "new") return;
    eventBuffer.count(name);
    delivery.addPlain(
      { type: "user", lTime, name, payload: eventBuffer.copy(payload), coalesce: false },
      true,
    );
  }

  /** Stores an event of this node. */
  onOwn(event: UserEventMessage, message: Uint8Array): Added {
    const added = this.#add(event, event.id!, message, this.#engine.clock.nowMs(), true)!;
    added.logged.isGossiped = added.log.isLocal = true;
    return added;
  }

  /**
   * Handles the heads and events of a message.
   * @param isReply true if the sender has left out the events from before this node joined.
   * @returns true if the message had news.
   * @throws {WireError} when an event is malformed. The events before it are stored.
   */
  onMessage({ from, heads, events, stamp }: LogMessage, isReply: boolean): boolean {
    const nowMs = this.#engine.clock.nowMs();
    const grown = new Set<SenderLog>();
    for (const head of heads) {
      const log = this.#onHead(head, stamp);
      if (log !== undefined) this.#offer(log, from, isReply);
    }
    for (const event of events) {
      const log = this.#onBatched(event, nowMs, isReply);
      if (log !== undefined) grown.add(log);
    }
    for (const log of grown) {
      if (log.gaps.length > 0) log.source = from;
      this.#parts.announcer.announce(log, false);
    }
    return grown.size > 0;
  }

  /** A member that tells of new events probably has them. */
  #offer(log: SenderLog, from: string, isReply: boolean): void {
    if (log.gaps.length === 0) return;
    log.source = from;
    if (!isReply) this.#parts.fetcher.hurry(true);
  }

  #onPlain({ lTime, name, payload, coalesce }: UserEventMessage, message: Uint8Array): EventVerdict {
    const { eventBuffer, broadcasts } = this.#engine;
    const verdict = eventBuffer.record(lTime, name, payload);
    if (verdict !== "new") return verdict;
    eventBuffer.count(name);
    broadcasts.passOn("event", message);
    this.#parts.delivery.addPlain(
      { type: "user", lTime, name, payload: eventBuffer.copy(payload), coalesce },
      false,
    );
    return verdict;
  }

  /** @returns the log, if it has grown. */
  #onHead({ log: id, number, mark, start, ageMs, lTime }: Head, stamp: number): SenderLog | undefined {
    const last = { atMs: this.#engine.clock.nowMs() - ageMs, lTime };
    const log = number > 0 ? this.#parts.store.open(id, last) : undefined;
    if (log === undefined) return undefined;
    log.mark = Math.max(log.mark, Math.min(mark, number));
    const { joined, met } = this.#parts.start, { isAnchored } = log;
    const hasGrown = this.#raise(log, number, last);
    // Gossip can bring the first events of a log right after a merge.
    const isForeign = !isAnchored || log.openedMs >= met.atMs;
    const skipped = Math.min(number, Math.max(isForeign ? mark : 0, isAnchored ? 0 : start));
    if (skipped >= (log.gaps[0]?.from ?? Infinity)) {
      this.#skip(log, skipped, start < mark || start === number ? last : joined, stamp);
    }
    return hasGrown ? log : undefined;
  }

  #skip(log: SenderLog, number: number, sent: Moment, stamp: number): void {
    const { store, delivery, newest, gaps } = this.#parts;
    for (const { from, to, isReported } of log.gaps) {
      if (isReported && from <= number) gaps.onLate(log, Math.min(to, number) - from + 1);
    }
    log.skip(number, sent);
    store.update(log, this.#engine.clock.nowMs());
    delivery.addLog(log);
    if (stamp > 0) newest.onSkipped(stamp);
    this.onSkipped(log);
  }

  /** @returns true if the log has grown. */
  #raise(log: SenderLog, number: number, sent: Moment): boolean {
    if (number <= log.head) return false;
    const nowMs = this.#engine.clock.nowMs();
    log.raise(number, sent, nowMs);
    this.#parts.store.update(log, nowMs);
    this.#onGap();
    return true;
  }

  #onGap(): void {
    this.#parts.gaps.watch();
    this.#parts.fetcher.hurry(false);
  }

  /** @returns the log of the event, if the event was new. */
  #onBatched({ ageMs, message }: BatchedEvent, nowMs: number, isOwed: boolean): SenderLog | undefined {
    const isEvent = message[0] === SerfMessageType.userEvent && message.length <= EVENT_BYTES_MAX;
    const event = isEvent ? decodeUserEvent(message, 1, message.length) : undefined;
    if (event?.id === undefined) throw new WireError("an entry of the batch is not a numbered event");
    return this.#add(event, event.id, message, nowMs - ageMs, isOwed)?.log;
  }

  /** @param isOwed true if the event was certainly sent after this node joined. */
  #add(
    event: UserEventMessage,
    id: EventNumber,
    bytes: Uint8Array,
    atMs: number,
    isOwed: boolean,
  ): Added | undefined {
    const { eventBuffer, clock } = this.#engine;
    const { store, gaps, newest, delivery } = this.#parts;
    const { lTime, name, payload, coalesce } = event, { number } = id;
    const log = store.open(id.log, { atMs, lTime });
    if (log === undefined || !log.lacks(number)) return undefined;
    const inRing = { untilMs: atMs + ACTIVE_MS, isCopy: false };
    const verdict = eventBuffer.record(lTime, name, payload, inRing);
    if (verdict !== "new" && this.#mayBePast(log, number, { atMs, lTime }, verdict, isOwed)) return undefined;
    if (verdict === "ignored") eventBuffer.record(lTime, name, payload, { ...inRing, isWanted: true });
    const opensGap = number > log.head + 1, isLate = log.gapOf(number)?.isReported;
    const message = this.#copy(log, bytes);
    const logged = { number, lTime, atMs, message, isGossiped: false, isDone: false };
    const isAdded = store.add(log, logged, clock.nowMs());
    if (opensGap) this.#onGap();
    if (!isAdded) return undefined;
    if (isLate) gaps.onLate(log);
    if (coalesce) newest.onHeard(name, id.stamp);
    eventBuffer.count(name);
    delivery.addLog(log);
    return { log, logged };
  }

  /**
   * Handles an event that the ring has refused, if it can be from before this node joined.
   * @returns true if the event was skipped, or if a fetch must tell its age.
   */
  #mayBePast(log: SenderLog, number: number, sent: Moment, verdict: EventVerdict, isOwed: boolean): boolean {
    const { joined } = this.#parts.start;
    if (sent.lTime > joined.lTime || log.isAnchored && verdict !== "ignored") return false;
    const isPast = verdict === "ignored" && sent.atMs <= joined.atMs;
    if (isOwed && !isPast) return false;
    this.#raise(log, number, sent);
    if (isPast) this.#skip(log, number, sent, 0);
    return true;
  }

  /** A single event of a quiet log gets a buffer of its own. It would keep a shared one alive after a flood is cut. */
  #copy(log: SenderLog, bytes: Uint8Array): Uint8Array {
    const isRun = log === this.#lastLog;
    this.#lastLog = log;
    return isRun ? this.#slab.copy(bytes) : new Uint8Array(bytes);
  }
}
