/** Sends user events of the local node. See protocol.md D.4 and interfaces.md 6.2. */
import { isTextWithin } from "../../base/byte_text.ts";
import { SizeLimitError } from "../../base/errors.ts";
import { sampleInto } from "../../base/sampling.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { encodeUserEvent } from "./event_messages.ts";

/** Two events of the default maximum size fit into one packet. For them, the last second of a leave is enough. */
const PACKET_EVENTS = 2;
/** The maximum number of members that get the unsent events at a leave. The others get them by their push/pulls. */
const HANDOVER_MEMBERS_MAX = 16;

/** Delivers an event to the local node, and gossips it. */
export class UserEventSender {
  readonly #engine: SerfEngine;
  readonly #writer = new MsgpackWriter(1024);
  /** The number of own events that have not reached their transmit limit. */
  #queued = 0;
  readonly #onSent = () => void this.#queued--;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  /**
   * Sends a user event.
   *
   * @param payload is copied; null for no payload.
   * @throws {SizeLimitError} when the event is too long. Such an event is not sent.
   */
  send(name: string, payload: Uint8Array | null, coalesce: boolean): void {
    const { eventClock, eventBuffer, eventSorter, broadcasts, options } = this.#engine;
    const bytesMax = options.userEventBytesMax;
    // Check the size before encoding, so that a very long event takes no time. The encoding adds about 30 bytes, so the
    // encoded event is checked too.
    if (!isTextWithin(name, bytesMax - (payload?.length ?? 0))) {
      throw new SizeLimitError(`user event exceeds configured limit of ${bytesMax} bytes before encoding`);
    }
    // After 2^64-1, the clock continues at 0 and reuses Lamport times. If the buffer has an equal event with the same
    // time, peers would drop the new event as a duplicate. So use a later time.
    while (eventBuffer.has(eventClock.time, name, payload)) eventClock.increment();
    const lTime = eventClock.time;
    encodeUserEvent(this.#writer.reset(), { lTime, name, payload, coalesce });
    if (this.#writer.length > bytesMax) {
      throw new SizeLimitError(
        `encoded user event exceeds configured limit of ${bytesMax} bytes after encoding`,
      );
    }
    eventBuffer.record(lTime, name, payload);
    this.#queued++;
    broadcasts.queue("event", this.#writer.view(), this.#onSent);
    eventSorter.addAndFlush({ type: "user", lTime, name, payload: eventBuffer.copy(payload), coalesce });
  }

  /**
   * Passes the recent events to other members by push/pull, if gossip cannot send them before this node ends. After a
   * burst, gossip needs up to a minute, and no other node has the events that are still queued here. A push/pull
   * carries the event buffer, which has the last 512 Lamport times, and no flags for coalescing.
   */
  handOver(): void {
    if (this.#queued <= PACKET_EVENTS) return;
    const { table, localName, memberlist, random } = this.#engine;
    const isOther = ({ name, status }: MemberRecord) => name !== localName && status === MemberStatus.alive;
    const receivers: MemberRecord[] = [];
    sampleInto([...table.all], HANDOVER_MEMBERS_MAX, random, isOther, receivers);
    for (const { address } of receivers) memberlist.pushPullWith(address, false, () => {});
  }
}
