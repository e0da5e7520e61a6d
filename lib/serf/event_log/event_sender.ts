/** Sends the local node's user events. See protocol.md D.14 and interfaces.md 6.2. */
import { isTextWithin } from "../../base/byte_text.ts";
import { SizeLimitError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { encodeUserEvent, type EventNumber, type UserEventMessage } from "../events/event_messages.ts";
import type { EventIntake } from "./event_intake.ts";
import { createLogId } from "./log_id.ts";
import type { LogParts } from "./log_parts.ts";

/** The timeout for handing events over to other members. */
const HAND_OVER_MS = 2_000;
/**
 * The maximum number of standard members that this node sends its pending events to at shutdown. Any remaining agents
 * get the events through periodic push/pulls.
 */
const STANDARD_MEMBERS_MAX = 16;

export class EventSender {
  readonly #engine: SerfEngine;
  readonly #parts: LogParts;
  readonly #intake: EventIntake;
  readonly #writer = new MsgpackWriter(1024);
  /** The timers that enforce the timeout for pending {@linkcode handOver} calls. */
  readonly #handOvers = new Set<Timer>();
  /** The sequence number of the last event sent. */
  #number = 0;
  /** How many of this node's events are in the gossip queue. */
  #queued = 0;
  readonly #onGossiped = () => void this.#queued--;

  constructor(engine: SerfEngine, parts: LogParts, intake: EventIntake) {
    this.#engine = engine;
    this.#parts = parts;
    this.#intake = intake;
  }

  /**
   * Sends a user event and delivers it locally.
   *
   * @param payload the payload, or null for none. The bytes are copied.
   * @param done called once, when the event is first sent to another member.
   * @throws {SizeLimitError} when the event is too large. Nothing is sent in that case.
   */
  send(
    name: string,
    payload: Uint8Array | null,
    coalesce: boolean,
    done: () => void = () => {},
  ): UserEventMessage {
    const event = this.create(name, payload, coalesce);
    this.#parts.delivery.runAfter(() =>
      this.#intake.isExtended ? this.#sendNumbered(event, done) : this.#sendPlain(event, done)
    );
    return event;
  }

  /**
   * Hands this node's events over to other members, so that no event exists only on this node.
   * @param done called once: on completion, after {@linkcode HAND_OVER_MS}, or when {@linkcode stop} is called.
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
    // Standard members cannot fetch events, so send them the events in a push/pull. A push/pull covers the last 512
    // ticks of the Lamport clock.
    const isStandard = !this.#intake.isExtended;
    const standard = this.#queued > 0
      ? peers.sample(STANDARD_MEMBERS_MAX, ({ isExtended }) => isStandard || !isExtended)
      : [];
    let pending = standard.length + 1;
    const onEnd = () => void (--pending === 0 && limit.onTimer());
    for (const { address } of standard) memberlist.pushPullWith(address, false, onEnd);
    courier.handOver(onEnd);
  }

  stop(): void {
    this.#parts.courier.stop();
    for (const limit of this.#handOvers) limit.onTimer();
  }

  /**
   * Creates an event, without a sequence number yet, and encodes it into `#writer`.
   * @throws {SizeLimitError} when the event is too large.
   */
  create(name: string, payload: Uint8Array | null, coalesce: boolean): UserEventMessage {
    const { eventClock, eventBuffer, options: { userEventBytesMax: bytesMax } } = this.#engine;
    // Check the size first, to avoid wasting time encoding a huge event. Encoding adds about 30 bytes, so the size is
    // checked again afterwards.
    if (!isTextWithin(name, bytesMax - (payload?.length ?? 0))) {
      throw new SizeLimitError(`user event exceeds configured limit of ${bytesMax} bytes before encoding`);
    }
    // The Lamport clock wraps to 0 after 2^64-1, so an identical event may already exist with the same Lamport time.
    // Standard members would drop the new event as a duplicate, so advance the clock until the event is unique.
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
    const { routes, spreader, courier, fetcher } = this.#parts;
    event.id = this.#nextNumber(event);
    encodeUserEvent(this.#writer.reset(), event);
    const { log, logged } = this.#intake.onOwn(event, this.#writer.view());
    fetcher.ownLog = log;
    const routing = routes.choose(logged);
    if (routing.isGossiped) this.#gossip(logged.message);
    if (routing.route === "announced") spreader.announce(log, "own");
    courier.add(log, logged, routing, done);
  }

  #nextNumber({ name, coalesce }: UserEventMessage): EventNumber {
    const { clock, localName, random } = this.#engine;
    const { newest, fetcher: { ownLog } } = this.#parts;
    // Start a new log in either of these cases:
    // - The current log has been idle for so long that other members no longer list it as active.
    // - The current log was corrupted by a forged message with a higher event number.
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
