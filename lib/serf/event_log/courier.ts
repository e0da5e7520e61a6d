/** Brings the events of this node to one other member, the keeper, so that they survive the end of this node. */
import { Timer } from "../../base/timer_heap.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { BATCH_BYTES_MAX, type BatchedEvent, EVENT_FRAME_BYTES, EVENTS_MAX } from "./log_messages.ts";
import { KEEP_MS } from "./log_store.ts";
import type { Peers } from "./peers.ts";
import type { LoggedEvent, SenderLog } from "./sender_log.ts";
import { RECENT_BYTES, type Spreader } from "./spreader.ts";

/** Above this size of the events that no other member has confirmed, their senders wait. */
const UNCONFIRMED_BYTES_MAX = 1024 * 1024;
/** The maximum number of pushes that wait for a reply. */
const RUNNING_MAX = 16;
/** The time after a push of several events in which the next one is collected, unless it is full. */
const PUSH_GAP_MS = 10;
/** The maximum number of datagrams that the events of one turn of the event loop take, if they cannot go over TCP. */
const DATAGRAMS_MAX = 32;
/** The size of a message of the log without its events and the two names. */
const HEADER_BYTES = 80;

// Only one message is encoded at a time, so all instances can share the writer.
const writer = new MsgpackWriter();

interface Parcel {
  readonly log: SenderLog;
  readonly event: LoggedEvent;
  readonly isGossiped: boolean;
  /** The size of all events up to this one, since the start. It is also the position in the sequence of events. */
  readonly end: number;
}

/** A sender that waits. It is no part of the parcel, which lives much longer, and would keep the whole request in memory. */
interface Waiter {
  readonly end: number;
  readonly done: () => void;
}

/**
 * Sends the events of one turn of the event loop together: in a datagram if they fit, or else in a push over TCP. Only a
 * push is confirmed, so the events of datagrams are pushed too, when they fill a push or when this node ends.
 *
 * If the keeper does not answer at once, the courier is stuck. It then tries one member after the other, and senders do
 * not wait for it until {@linkcode UNCONFIRMED_BYTES_MAX} is reached.
 */
export class Courier {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #spreader: Spreader;
  readonly #loopTurnEnd = new Timer(() => this.#onLoopTurnEnd());
  readonly #patience = new Timer(() => this.#onStuck());
  readonly #gap = new Timer(() => this.#continue());
  /** The events that no member has confirmed. Their senders wait above UNCONFIRMED_BYTES_MAX. */
  readonly #unconfirmed: Parcel[] = [];
  /** The events of this turn of the event loop. */
  readonly #fresh: Parcel[] = [];
  /** The events whose senders wait. */
  readonly #unanswered: Waiter[] = [];
  /** The callers of {@linkcode handOver} that wait. */
  readonly #handOvers: (() => void)[] = [];
  /** The names of the members whose replies are outstanding. At most RUNNING_MAX. */
  readonly #running = new Set<string>();
  #keeper: string | undefined = undefined;
  #isStuck = false;
  // Positions, as in Parcel.end.
  #added = 0;
  #sent = 0;
  #confirmed = 0;
  /** The events up to this position are pushed without waiting for more. */
  #urgent = 0;

  constructor(engine: SerfEngine, peers: Peers, spreader: Spreader) {
    this.#engine = engine;
    this.#peers = peers;
    this.#spreader = spreader;
  }

  /** True if senders have been answered while the courier was stuck, although their events still wait for a push. */
  get isBehind(): boolean {
    return this.#isStuck && this.#keeper !== undefined && this.#confirmed < this.#urgent;
  }

  /** @param done called once, after the first send of the event, or at {@linkcode stop}. */
  add(log: SenderLog, event: LoggedEvent, isGossiped: boolean, done: () => void): void {
    this.#added += sizeOf(event);
    const parcel = { log, event, isGossiped, end: this.#added };
    this.#unconfirmed.push(parcel);
    this.#fresh.push(parcel);
    this.#unanswered.push({ end: parcel.end, done });
    if (!this.#loopTurnEnd.armed) this.#engine.clock.arm(this.#loopTurnEnd, 0);
  }

  /** Pushes all events. @param done called when they are confirmed, or when no member can take them. No time limit. */
  handOver(done: () => void): void {
    this.#handOvers.push(done);
    this.#urgent = this.#added;
    this.#onLoopTurnEnd();
  }

  /** Sends what has not been sent yet in datagrams, as far as they can carry it. */
  stop(): void {
    const { clock } = this.#engine;
    clock.disarm(this.#loopTurnEnd);
    clock.disarm(this.#patience);
    clock.disarm(this.#gap);
    this.#sendDatagrams(this.#unconfirmed.filter(({ end }) => end > this.#sent));
    for (const { done } of this.#unanswered.splice(0)) done();
  }

  #onLoopTurnEnd(): void {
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
    if (!isSmall && fresh.length > 0 && this.#spreader.isDirect) {
      this.#spreader.announce(fresh.at(-1)!.log, "own");
    }
    this.#continue();
  }

  #chooseKeeper(): MemberRecord | undefined {
    const isIdle = ({ name, isModern }: MemberRecord) => isModern && !this.#running.has(name);
    const keeper = this.#peers.get(this.#keeper) ?? this.#peers.sample(1, isIdle)[0] ??
      this.#peers.sample(1)[0];
    this.#keeper = keeper?.name;
    return keeper;
  }

  #fitsPacket({ name }: MemberRecord, bytes: number): boolean {
    const { broadcasts, localName } = this.#engine;
    return !broadcasts.isLong(HEADER_BYTES + RECENT_BYTES + localName.length + name.length + bytes);
  }

  #sendDatagrams(parcels: readonly Parcel[]): void {
    const keeper = this.#chooseKeeper();
    // The keeper would announce an event that gossip carries anyway.
    if (keeper === undefined || parcels.length === 1 && parcels[0]!.isGossiped) {
      return this.#sendAsGossip(parcels);
    }
    let first = 0;
    for (let count = 0; first < parcels.length && count < DATAGRAMS_MAX; count++) {
      const events = this.#batchOf(parcels, first, (bytes) => this.#fitsPacket(keeper, bytes));
      if (events.length > 0 && this.#spreader.isDirect) this.#spreader.send(parcels[first]!.log, events);
      else if (events.length > 0) this.#peers.sendDatagram([keeper], { events });
      first += Math.max(1, events.length);
    }
  }

  /** Sends events to a random member of any version, without waiting for a round of gossip. */
  #sendAsGossip(parcels: readonly Parcel[]): void {
    const { broadcasts, memberlist } = this.#engine;
    const [member] = parcels.length === 0 ? [] : this.#peers.sample(1, () => true);
    if (member === undefined) return;
    for (const { event: { message } } of parcels.slice(0, DATAGRAMS_MAX)) {
      if (broadcasts.isLong(message.length)) continue;
      memberlist.sendUser(member.address, writer.reset().byte(MessageType.user).raw(message).view());
    }
  }

  /** The events from the index `first` on, as long as their size `fits`. */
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

  /** Begins the push that is due, and answers those who need not wait any longer. */
  #continue(): void {
    const keeper = this.#chooseKeeper();
    // Events up to the merge point are from before a merge. Those older than KEEP_MS are no longer wanted by anybody.
    const oldMs = this.#engine.clock.nowMs() - KEEP_MS;
    const isPast = ({ log, event }: Parcel) => event.number <= log.mergePoint || event.atMs < oldMs;
    if (this.#unconfirmed[0] && isPast(this.#unconfirmed[0])) {
      this.#confirm(this.#unconfirmed.findLast(isPast)!.end);
    }
    const isDue = this.#confirmed < this.#urgent && !this.#gap.armed ||
      this.#added - this.#confirmed >= BATCH_BYTES_MAX;
    if (keeper === undefined) {
      // The log still has these events. Members fetch them when they return.
      // To remove parcels moves all others, so that is done for a batch at a time.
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

  /** After the first failure, the next member is tried at once. Further attempts wait for the timer. */
  #onFailed(name: string): void {
    if (name !== this.#keeper || this.#isStuck) return;
    this.#engine.clock.disarm(this.#patience);
    this.#onStuck();
  }

  #onStuck(): void {
    const failed = this.#keeper;
    this.#isStuck = true;
    this.#keeper = this.#peers.sample(
      1,
      ({ name, isModern }) => isModern && name !== failed && !this.#running.has(name),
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

/** Removes and returns the parcels up to the position `end`. */
function takeUntil<T extends Parcel | Waiter>(parcels: T[], end: number): T[] {
  const count = parcels.findIndex((parcel) => parcel.end > end);
  return parcels.splice(0, count < 0 ? parcels.length : count);
}
