/** Serf's part of a push/pull: encodes the local state and merges a peer's state. See protocol.md D.8. */
import type { Address } from "../../base/address.ts";
import { WireError } from "../../base/errors.ts";
import type { Steps } from "../../base/sliced_work.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventLog } from "../event_log/event_log.ts";
import type { JoinKind } from "../event_log/floor.ts";
import type { Logged, StoredEvent } from "../events/event_buffer.ts";
import type { Intents } from "../intents/intents.ts";
import { type LamportTime, nextTime } from "../lamport/lamport_clock.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { applyNews } from "../members/transitions.ts";
import { SerfMessageType } from "./message_type.ts";
import {
  type BufferedEvents,
  encodePushPull,
  Numbered,
  type PushPullState,
  readPushPull,
} from "./push_pull_messages.ts";

/** The kinds of join that this node can start. If several kinds are in progress, the first one listed applies. */
const OWN_JOINS = ["skips", "replays", "returns"] as const satisfies JoinKind[];
export type OwnJoin = typeof OWN_JOINS[number];

// All instances can share this writer, because only one push/pull is encoded at a time. Its buffer grows as needed.
const writer = new MsgpackWriter(2048);

/**
 * Encodes and merges Serf's part of a push/pull. Merged state is not gossiped, because other nodes learn it through
 * their own push/pulls. See intents.ts for the two exceptions.
 */
export class StateExchange {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;
  readonly #events: EventLog;
  /** True if a join message with this Lamport time could change the local state. */
  readonly #isNews = (name: string, lTime: LamportTime): boolean => {
    const { memberClock, table } = this.#engine;
    const known = table.get(name);
    return known === undefined || memberClock.isLater(lTime, known.statusTime) || memberClock.isUnused(lTime);
  };
  /** Number of joins in progress, by kind. */
  readonly #joins = { skips: 0, replays: 0, returns: 0 };

  constructor(engine: SerfEngine, intents: Intents, events: EventLog) {
    this.#events = events;
    this.#engine = engine;
    this.#intents = intents;
  }

  /**
   * Registers a join in progress.
   * @returns a function to call when the join finishes.
   */
  beginJoin(kind: OwnJoin): () => void {
    this.#joins[kind]++;
    return () => this.#joins[kind]--;
  }

  get mayBeBrief(): boolean {
    return this.#engine.table.isAllExtended && !this.#events.takesCopies;
  }

  /**
   * Encodes Serf's part of a push/pull, including each member's latest join or leave.
   * @param isBrief true to omit events that are in this node's event logs.
   * @returns the message, starting with Serf's type byte. All instances share one buffer, which the next call reuses.
   */
  encode(isBrief = false): Uint8Array {
    const { memberClock, eventClock, queryClock, table, localName } = this.#engine;
    const members = table.all;
    const summary = this.#events.summary(true);
    encodePushPull(writer.reset(), {
      lTime: memberClock.time,
      // Use a view instead of a Map, to avoid copying a large table.
      statusLTimes: {
        size: members.length,
        forEach: (visit) => members.forEach((member) => visit(sentTimeOf(member), member.name)),
      },
      leftMembers: members.filter(({ lastIntent }) => lastIntent === "leave").map(({ name }) => name),
      failedMembers: table.failed.filter(({ lastIntent }) => lastIntent === "join").map(({ name }) => name),
      eventLTime: eventClock.time,
      events: this.#ring(isBrief),
      queryLTime: queryClock.time,
      log: summary.length === 0 ? undefined : { name: localName, summary },
    });
    return writer.view();
  }

  /**
   * Incrementally merges the state that a peer sent in a push/pull.
   * @param bytes the message, starting with Serf's type byte. Do not modify it until the merge finishes.
   * @param join true if the push/pull is part of a join.
   * @param dialed the address that this node connected to. Undefined if the peer connected.
   * @throws {WireError} if the state is malformed, in which case nothing is merged.
   */
  *merge(bytes: Uint8Array, join: boolean, dialed?: Address): Steps {
    checkPrefix(bytes);
    const { localName } = this.#engine;
    let isListed = false;
    const state = yield* readPushPull(bytes, 1, bytes.length, (name, lTime) => {
      isListed ||= name === localName;
      return this.#isNews(name, lTime);
    });
    this.#mergeClocks(state);
    // If this node is joining, decide which old events to skip before calling #mergeIntents(). That method yields, so
    // another member could send old events before it finishes.
    const ownJoin = OWN_JOINS.find((kind) => join && this.#joins[kind] > 0);
    this.#events.onPushPull(state, isListed, ownJoin ?? "none");
    yield* this.#mergeIntents(state);
    if (join && dialed !== undefined) this.#engine.departures.onAnswered(dialed, state.log?.name);
    yield* this.#mergeEvents(state);
  }

  #ring(isBrief: boolean): (BufferedEvents | null)[] {
    const { eventBuffer: { slots }, clock } = this.#engine;
    const nowMs = clock.nowMs();
    const isSent = ({ logged }: StoredEvent) => !isBrief || numberedOf(logged, nowMs) !== Numbered.inLog;
    const sent = ({ name, payload, logged }: StoredEvent) => ({
      name,
      payload,
      id: logged?.id,
      numbered: numberedOf(logged, nowMs),
    });
    return slots.map((slot) =>
      slot === undefined || isBrief && !slot.entries.some(isSent)
        ? null
        : { lTime: slot.lTime, events: slot.entries.filter(isSent).map(sent) }
    );
  }

  /**
   * Advances the Lamport clocks. A push/pull carries each clock's next unused time, so subtract 1 to get the last time
   * used.
   */
  #mergeClocks(state: PushPullState): void {
    const { memberClock, eventClock, queryClock } = this.#engine;
    if (state.lTime > 0n) memberClock.witness(state.lTime - 1n);
    if (state.eventLTime > 0n) eventClock.witness(state.eventLTime - 1n);
    if (state.queryLTime > 0n) queryClock.witness(state.queryLTime - 1n);
  }

  /**
   * Applies the latest join or leave that the peer reports for each member. For a member that left, the protocol
   * requires adding 1 to the reported Lamport time.
   */
  *#mergeIntents({ failedMembers = [], leftMembers, statusLTimes }: PushPullState): Steps {
    const { table, localName, memberClock } = this.#engine;
    for (const name of failedMembers) {
      const member = table.get(name);
      const lTime = statusLTimes.get(name) ?? 0n;
      if (member !== undefined && name !== localName && memberClock.witness(lTime)) {
        applyNews(this.#engine, member, "listedFailed", { kind: "listedFailed" }, lTime);
      }
      yield;
    }
    const left = new Set(leftMembers);
    for (const name of left) {
      this.#intents.onListedLeft(nextTime(statusLTimes.get(name) ?? 0n), name);
      yield;
    }
    for (const [name, lTime] of statusLTimes) {
      if (name === localName) this.#intents.onOwnStatusTime(lTime);
      else if (!left.has(name)) this.#intents.onJoin(lTime, name);
      yield;
    }
  }

  /** Delivers new events in Lamport time order. */
  *#mergeEvents(state: PushPullState): Steps {
    const { eventClock } = this.#engine;
    const isLevel = this.#events.isLevelWith(state.log);
    const slots = state.events.filter((slot) => slot !== null);
    slots.sort((a, b) => eventClock.compare(a.lTime, b.lTime));
    for (const { lTime, events } of slots) {
      for (const event of events) {
        this.#events.intake.onCopy(lTime, event, isLevel);
        yield;
      }
    }
  }
}

function numberedOf(logged: Logged | undefined, nowMs: number): number {
  if (logged === undefined) return Numbered.no;
  if (logged.untilMs === undefined) return Numbered.copy;
  return nowMs < logged.untilMs ? Numbered.inLog : Numbered.no;
}

/**
 * Returns the Lamport time to report for a member in a push/pull. Receivers add 1 to the time of a leave, so this
 * function subtracts 1 to compensate.
 */
function sentTimeOf({ lastIntent, statusTime }: MemberRecord): LamportTime {
  return lastIntent === "leave" && statusTime > 0n ? statusTime - 1n : statusTime;
}

function checkPrefix(bytes: Uint8Array): void {
  if (bytes.length === 0) throw new WireError("Remote state is zero bytes", 0);
  if (bytes[0] !== SerfMessageType.pushPull) {
    throw new WireError(`Remote state has bad type prefix: ${bytes[0]}`, 0);
  }
}
