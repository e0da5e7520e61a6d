/** Sends the user events of the local node. See protocol.md D.14 and interfaces.md 6.2. */
import { isTextWithin } from "../../base/byte_text.ts";
import { SizeLimitError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { encodeUserEvent, type EventNumber, type UserEventMessage } from "../events/event_messages.ts";
import type { EventIntake } from "./event_intake.ts";
import { createLogId } from "./log_id.ts";
import type { LogParts } from "./log_parts.ts";

/** With this number of events in the queue of gossip, a burst begins: further events are announced instead. */
const QUEUE_DEPTH_MAX = 16;
/** A burst lasts until no event has been sent for this time. */
const BURST_GAP_MS = 50;
/** The maximum time of a hand-over. */
const HAND_OVER_MS = 2_000;
/** The maximum number of older members that get the unsent events. The others get them by their push/pulls. */
const OLDER_MEMBERS_MAX = 16;

export class EventSender {
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #intake: EventIntake;
  readonly #writer = new MsgpackWriter(1024);
  /** The time limits of the running hand-overs. */
  readonly #handOvers = new Set<Timer>();
  /** The number of the last event. */
  #number = 0;
  #burstEndMs = -Infinity;
  /** The number of own events in the queue of gossip. */
  #queued = 0;
  readonly #onGossiped = () => void this.#queued--;

  constructor(engine: SerfEngine, parts: LogParts, intake: EventIntake) {
    this.#engine = engine;
    this.#parts = parts;
    this.#intake = intake;
  }

  /**
   * Sends a user event, and delivers it to the local node.
   *
   * @param payload is copied; null for no payload.
   * @param done called once, after the first send to another member.
   * @throws {SizeLimitError} when the event is too long. Such an event is not sent.
   */
  send(
    name: string,
    payload: Uint8Array | null,
    coalesce: boolean,
    done: () => void = () => {},
  ): UserEventMessage {
    const event = this.create(name, payload, coalesce);
    this.#parts.delivery.runAfter(() =>
      this.#intake.isModern ? this.#sendNumbered(event, done) : this.#sendPlain(event, done)
    );
    return event;
  }

  /**
   * Gives the events that only this node may have to other members.
   * @param done called once, after at most {@linkcode HAND_OVER_MS}, or at {@linkcode stop}.
   */
  handOver(done: () => void): void {
    const { clock, memberlist } = this.#engine;
    const { peers, courier } = this.#parts;
    const limit = new Timer(() => {
      clock.disarm(limit);
      if (this.#handOvers.delete(limit)) done();
    });
    this.#handOvers.add(limit);
    clock.arm(limit, HAND_OVER_MS);
    // Older members cannot fetch. A push/pull gives them the ring, which has the last 512 Lamport times.
    const isOlder = !this.#intake.isModern;
    const older = this.#queued > 0
      ? peers.sample(OLDER_MEMBERS_MAX, ({ isModern }) => isOlder || !isModern)
      : [];
    let pending = older.length + 1;
    const onEnd = () => void (--pending === 0 && limit.onTimer());
    for (const { address } of older) memberlist.pushPullWith(address, false, onEnd);
    courier.handOver(onEnd);
  }

  stop(): void {
    this.#parts.courier.stop();
    for (const limit of this.#handOvers) limit.onTimer();
  }

  /** Creates an event without a number, and leaves its encoding in the writer. @throws like {@linkcode send}. */
  create(name: string, payload: Uint8Array | null, coalesce: boolean): UserEventMessage {
    const { eventClock, eventBuffer, options: { userEventBytesMax: bytesMax } } = this.#engine;
    // Check the size before encoding, so that a very long event takes no time. The encoding adds about 30 bytes, so the
    // encoded event is checked too.
    if (!isTextWithin(name, bytesMax - (payload?.length ?? 0))) {
      throw new SizeLimitError(`user event exceeds configured limit of ${bytesMax} bytes before encoding`);
    }
    // After 2^64-1, the clock continues at 0 and reuses Lamport times. If the buffer has an equal event with the same
    // time, older members would drop the new event as a duplicate. So use a later time.
    while (eventBuffer.has(eventClock.time, name, payload)) eventClock.increment();
    const event = { lTime: eventClock.time, name, payload, coalesce };
    encodeUserEvent(this.#writer.reset(), event);
    if (this.#writer.length <= bytesMax) return event;
    throw new SizeLimitError(
      `encoded user event exceeds configured limit of ${bytesMax} bytes after encoding`,
    );
  }

  #sendPlain({ lTime, name, payload, coalesce }: UserEventMessage, done: () => void): void {
    const { eventBuffer } = this.#engine;
    eventBuffer.record(lTime, name, payload);
    eventBuffer.count(name);
    this.#gossip(this.#writer.view());
    this.#parts.delivery.addPlain(
      { type: "user", lTime, name, payload: eventBuffer.copy(payload), coalesce },
      false,
    );
    done();
  }

  #sendNumbered(event: UserEventMessage, done: () => void): void {
    const { broadcasts, table, clock } = this.#engine;
    const { spreader, courier, fetcher } = this.#parts;
    event.id = this.#nextNumber(event);
    encodeUserEvent(this.#writer.reset(), event);
    const { log, logged } = this.#intake.onOwn(event, this.#writer.view());
    fetcher.ownLog = log;
    if (spreader.isDirect) {
      this.#gossipIfCutOff(logged.message);
      return courier.add(log, logged, false, done);
    }
    const nowMs = clock.nowMs();
    const isBurst = nowMs < this.#burstEndMs || broadcasts.depth("event") >= QUEUE_DEPTH_MAX;
    const isGossiped = !isBurst || !table.isAllModern;
    // A long event takes a connection to each member, so the next one is already a burst.
    if (isBurst || broadcasts.isLong(logged.message.length)) this.#burstEndMs = nowMs + BURST_GAP_MS;
    if (isGossiped) this.#gossip(logged.message);
    if (isBurst) spreader.announce(log, "own");
    courier.add(log, logged, isGossiped, done);
  }

  /**
   * Gossip finds a way to a member that datagrams of this node do not reach, such as one behind a hub. Of a burst, only
   * the first events are gossiped. Their receivers then announce the others (spreader.ts).
   */
  #gossipIfCutOff(message: Uint8Array): void {
    const { broadcasts, clock, memberlist } = this.#engine;
    if (!memberlist.missesLiveNode || broadcasts.depth("event") >= QUEUE_DEPTH_MAX) return;
    if (!broadcasts.isLong(message.length)) return this.#gossip(message);
    // A long event takes a connection to each member, so at most one is gossiped in each round.
    if (clock.nowMs() < this.#burstEndMs) return;
    this.#burstEndMs = clock.nowMs() + this.#engine.options.memberlist.gossipIntervalMs;
    this.#gossip(message);
  }

  #nextNumber({ name, coalesce }: UserEventMessage): EventNumber {
    const { clock, localName, random } = this.#engine;
    const { newest, fetcher: { ownLog } } = this.#parts;
    // Members of version 1.2.0 forget a log that is not active. If somebody has forged a higher number, it is spoilt.
    const isUsable = ownLog !== undefined && ownLog.isActive && ownLog.head === this.#number;
    this.#number = isUsable ? this.#number + 1 : 1;
    const log = isUsable ? ownLog.id : createLogId(localName, random);
    return { log, number: this.#number, stamp: coalesce ? newest.nextStamp(name, clock.wallMs()) : 0 };
  }

  #gossip(message: Uint8Array): void {
    this.#queued++;
    this.#engine.broadcasts.queue("event", message, this.#onGossiped);
  }
}
