/** Backs up this node's user events to another member, called the keeper, so that they survive if this node exits. */
import { Timer } from "../../base/timer_heap.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import type { MemberRecord } from "../members/member_table.ts";
import {
  BATCH_BYTES_MAX,
  type BatchedEvent,
  EVENT_FRAME_BYTES,
  EVENTS_MAX,
  HEADER_BYTES,
} from "./log_messages.ts";
import { KEEP_MS } from "./log_store.ts";
import type { Peers } from "./peers.ts";
import type { RelaySender } from "./relay_sender.ts";
import type { Routing } from "./routes.ts";
import type { LoggedEvent, SenderLog } from "./sender_log.ts";
import { RECENT_BYTES, type Spreader } from "./spreader.ts";

/**
 * The maximum total size of the events whose backup no other member has confirmed yet. Above this limit, callers that
 * send new events have to wait.
 */
const UNCONFIRMED_BYTES_MAX = 1024 * 1024;
/** The maximum number of pushes (TCP requests that carry events) in flight. */
const RUNNING_MAX = 16;
/** The pause after sending multiple events over TCP, so that more can accumulate. Full batches skip the pause. */
const PUSH_GAP_MS = 10;
/** The maximum number of datagrams sent in one burst when falling back from TCP to UDP. */
const DATAGRAMS_MAX = 32;

// All couriers can share this writer, because only one message is encoded at a time.
const writer = new MsgpackWriter();

interface Parcel extends Routing {
  readonly log: SenderLog;
  readonly event: LoggedEvent;
  /** The event's end offset: the total size in bytes of this event and all earlier events since startup. */
  readonly end: number;
}

/**
 * A caller that is waiting for an event to be sent. The callback is not stored in the longer-lived `Parcel`, because
 * that would keep the caller's whole request in memory.
 */
interface Waiter {
  readonly end: number;
  readonly done: () => void;
}

/**
 * Sends this node's events to another member, called the keeper, as a backup. Events from the same event loop turn form
 * one batch.
 * - Large batches go over TCP, and the keeper confirms receipt.
 * - Small batches go over UDP and are not confirmed. Their events are resent over TCP when enough have accumulated, or
 *   at shutdown. On the direct and relayed routes, the datagrams go to all members instead of only the keeper.
 *
 * If the keeper is slow to reply, the courier is "stuck" and tries other members one at a time. Meanwhile, callers can
 * keep sending events until the backlog exceeds {@linkcode UNCONFIRMED_BYTES_MAX}.
 */
export class Courier {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #spreader: Spreader;
  readonly #relays: RelaySender;
  readonly #loopTurnEnd = new Timer(() => this.#onLoopTurnEnd(), "batch");
  readonly #patience = new Timer(() => this.#onStuck());
  readonly #gap = new Timer(() => this.#continue());
  /** Events that no member has confirmed yet. Callers have to wait if the total size exceeds UNCONFIRMED_BYTES_MAX. */
  readonly #unconfirmed: Parcel[] = [];
  /** Events added during the current event loop turn. */
  readonly #fresh: Parcel[] = [];
  /** Callers still waiting for their events to be sent. */
  readonly #unanswered: Waiter[] = [];
  /** The callbacks of pending {@linkcode handOver} calls. */
  readonly #handOvers: (() => void)[] = [];
  /** The names of the members with a push in progress. At most RUNNING_MAX entries. */
  readonly #running = new Set<string>();
  #keeper: string | undefined = undefined;
  #isStuck = false;
  // These three counters track how many bytes have been added, sent and confirmed since startup. Compare a counter with
  // Parcel.end to tell whether an event has reached that stage.
  #added = 0;
  #sent = 0;
  #confirmed = 0;
  /** The byte offset up to which events are urgent. Urgent events are sent without waiting for a full batch. */
  #urgent = 0;

  constructor(engine: SerfEngine, peers: Peers, spreader: Spreader, relays: RelaySender) {
    this.#engine = engine;
    this.#peers = peers;
    this.#spreader = spreader;
    this.#relays = relays;
  }

  /** True if the backup over TCP has stalled, so some events that were reported as sent are still unconfirmed. */
  get isBehind(): boolean {
    return this.#isStuck && this.#keeper !== undefined && this.#confirmed < this.#urgent;
  }

  /** @param done called once, when the event is first sent or when {@linkcode stop} is called. */
  add(log: SenderLog, event: LoggedEvent, { route, isGossiped }: Routing, done: () => void): void {
    if (route === "relayed") this.#relays.add(event);
    this.#added += sizeOf(event);
    const parcel = { log, event, route, isGossiped, end: this.#added };
    this.#unconfirmed.push(parcel);
    this.#fresh.push(parcel);
    this.#unanswered.push({ end: parcel.end, done });
    if (!this.#loopTurnEnd.armed) this.#engine.clock.arm(this.#loopTurnEnd, 0);
  }

  /**
   * Sends all unconfirmed events to another member over TCP. There is no timeout.
   * @param done called when the events are confirmed, or when no member is available to receive them.
   */
  handOver(done: () => void): void {
    this.#handOvers.push(done);
    this.#urgent = this.#added;
    this.#onLoopTurnEnd();
  }

  /** Stops the timers and sends as many of the unsent events as possible by datagram. */
  stop(): void {
    const { clock } = this.#engine;
    clock.disarm(this.#loopTurnEnd);
    clock.disarm(this.#patience);
    clock.disarm(this.#gap);
    this.#relays.stop();
    this.#sendDatagrams(this.#unconfirmed.filter(({ end }) => end > this.#sent));
    for (const { done } of this.#unanswered.splice(0)) done();
  }

  #onLoopTurnEnd(): void {
    this.#relays.flush();
    const fresh = this.#fresh.splice(0);
    const keeper = this.#chooseKeeper();
    const bytes = fresh.reduce((sum, { event }) => sum + sizeOf(event), 0);
    const isSmall = keeper !== undefined && this.#fitsPacket(keeper, bytes) &&
      this.#sent + bytes === this.#added;
    if (isSmall || keeper === undefined || this.#isStuck) {
      this.#sendDatagrams(fresh);
      this.#sent = this.#added;
    }
    if (!isSmall) this.#urgent = this.#added;
    const direct = isSmall || keeper === undefined
      ? undefined
      : fresh.findLast(({ route }) => route === "direct");
    if (direct !== undefined) this.#spreader.announce(direct.log, "own");
    this.#continue();
  }

  #chooseKeeper(): MemberRecord | undefined {
    const isIdle = ({ name, isExtended }: MemberRecord) => isExtended && !this.#running.has(name);
    const keeper = this.#peers.get(this.#keeper) ?? this.#peers.sample(1, isIdle)[0] ??
      this.#peers.sample(1)[0];
    this.#keeper = keeper?.name;
    return keeper;
  }

  #fitsPacket({ name }: MemberRecord, bytes: number): boolean {
    const { broadcasts, localName } = this.#engine;
    return !broadcasts.isLong(HEADER_BYTES + RECENT_BYTES + localName.length + name.length + bytes);
  }

  #sendDatagrams(unsent: readonly Parcel[]): void {
    const parcels = unsent.filter(({ route }) => route !== "relayed");
    const keeper = this.#chooseKeeper();
    // Use the gossip format for a single event that is already being gossiped. The event log format would make the
    // receiver notify other members, which is unnecessary here.
    if (
      keeper === undefined || parcels.length === 1 && parcels[0]!.isGossiped && parcels[0]!.route !== "direct"
    ) {
      return this.#sendAsGossip(parcels);
    }
    let first = 0;
    for (let count = 0; first < parcels.length && count < DATAGRAMS_MAX; count++) {
      const events = this.#batchOf(parcels, first, (bytes) => this.#fitsPacket(keeper, bytes));
      const { log, route } = parcels[first]!;
      if (events.length > 0 && route === "direct") this.#spreader.send(log, events);
      else if (events.length > 0) this.#peers.sendDatagram([keeper], { events });
      first += Math.max(1, events.length);
    }
  }

  /** Sends events to one random member immediately, in the gossip format that every agent version understands. */
  #sendAsGossip(parcels: readonly Parcel[]): void {
    const { broadcasts, memberlist } = this.#engine;
    const [member] = parcels.length === 0 ? [] : this.#peers.sample(1, () => true);
    if (member === undefined) return;
    for (const { event: { message } } of parcels.slice(0, DATAGRAMS_MAX)) {
      if (broadcasts.isLong(message.length)) continue;
      memberlist.sendUser(member.address, writer.reset().byte(MessageType.user).raw(message).view());
    }
  }

  /**
   * Builds the largest possible batch, starting at index `first`.
   * @param fits returns true if a batch of the given size is small enough to send.
   */
  #batchOf(parcels: readonly Parcel[], first: number, fits: (bytes: number) => boolean): BatchedEvent[] {
    const nowMs = this.#engine.clock.nowMs();
    const events: BatchedEvent[] = [];
    let bytes = 0;
    for (let i = first; i < parcels.length && events.length < EVENTS_MAX; i++) {
      const { event } = parcels[i]!;
      bytes += sizeOf(event);
      if (!fits(bytes)) break;
      events.push({ ageMs: nowMs - event.atMs, message: event.message });
    }
    return events;
  }

  /** Sends the next TCP batch if one is due, and unblocks the callers whose events have been sent. */
  #continue(): void {
    const keeper = this.#chooseKeeper();
    // Don't push events that predate a cluster merge or are older than KEEP_MS: no member needs them.
    const oldMs = this.#engine.clock.nowMs() - KEEP_MS;
    const isPast = ({ log, event }: Parcel) => event.number <= log.mergePoint || event.atMs < oldMs;
    if (this.#unconfirmed[0] && isPast(this.#unconfirmed[0])) {
      this.#confirm(this.#unconfirmed.findLast(isPast)!.end);
    }
    const isDue = this.#confirmed < this.#urgent && !this.#gap.armed ||
      this.#added - this.#confirmed >= BATCH_BYTES_MAX;
    if (keeper === undefined) {
      // No member is available, so trim the backlog. Members can still fetch these events from the log later. Trim in
      // bulk, because each removal shifts the rest of the array.
      const end = this.#added - UNCONFIRMED_BYTES_MAX / 2;
      if (end - this.#confirmed >= BATCH_BYTES_MAX) this.#confirm(end);
      this.#sent = this.#added;
    } else if (isDue && !this.#patience.armed) this.#push(keeper);
    const answerable = Math.min(this.#sent, this.#confirmed + UNCONFIRMED_BYTES_MAX);
    for (const { done } of takeUntil(this.#unanswered, answerable)) done();
    if (keeper !== undefined && this.#confirmed < this.#urgent) return;
    for (const done of this.#handOvers.splice(0)) done();
  }

  #push(keeper: MemberRecord): void {
    const { clock, options } = this.#engine;
    const { name } = keeper;
    clock.arm(this.#patience, options.memberlist.probeTimeoutMs / 2);
    if (this.#running.has(name) || this.#running.size === RUNNING_MAX) return;
    const events = this.#batchOf(this.#unconfirmed, 0, (bytes) => bytes <= BATCH_BYTES_MAX);
    const { end } = this.#unconfirmed[events.length - 1]!;
    this.#running.add(name);
    if (events.length > 1) clock.arm(this.#gap, PUSH_GAP_MS);
    this.#peers.request(keeper, { events }, (reply) => {
      this.#running.delete(name);
      if (reply === undefined) return this.#onFailed(name);
      if (end <= this.#confirmed) return;
      clock.disarm(this.#patience);
      this.#keeper = name;
      this.#isStuck = false;
      this.#confirm(end);
      this.#continue();
    });
  }

  /**
   * Handles a failed TCP request. After the first failure, another member is tried immediately. After repeated
   * failures, each retry waits for a timeout.
   */
  #onFailed(name: string): void {
    if (name !== this.#keeper || this.#isStuck) return;
    this.#engine.clock.disarm(this.#patience);
    this.#onStuck();
  }

  #onStuck(): void {
    const failed = this.#keeper;
    this.#isStuck = true;
    this.#relays.flush();
    this.#keeper = this.#peers.sample(
      1,
      ({ name, isExtended }) => isExtended && name !== failed && !this.#running.has(name),
    )[0]?.name;
    this.#sendDatagrams(this.#unconfirmed.filter(({ end }) => end > this.#sent));
    this.#fresh.length = 0;
    this.#sent = this.#added;
    this.#continue();
  }

  #confirm(end: number): void {
    this.#confirmed = takeUntil(this.#unconfirmed, end).at(-1)?.end ?? this.#confirmed;
    this.#sent = Math.max(this.#sent, this.#confirmed);
  }
}

function sizeOf({ message }: LoggedEvent): number {
  return EVENT_FRAME_BYTES + message.length;
}

/** Removes and returns the entries up to offset `end`. */
function takeUntil<T extends Parcel | Waiter>(parcels: T[], end: number): T[] {
  const count = parcels.findIndex((parcel) => parcel.end > end);
  return parcels.splice(0, count < 0 ? parcels.length : count);
}
