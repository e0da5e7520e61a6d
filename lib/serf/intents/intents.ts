/** Handles and sends Serf's join and leave messages ("intents"). See protocol.md D.3. */
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import { isCertainEnd, type StatusReason } from "../../base/status_reason.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { eraseMember, type SerfEngine } from "../engine.ts";
import { PendingLeaves } from "./pending_leaves.ts";
import { encodeJoin, encodeLeave } from "./intent_messages.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { MemberStatus } from "../members/member.ts";
import type { NodeEvents } from "../members/node_events.ts";
import { applyNews } from "../members/transitions.ts";

/** The maximum burst and rate of log lines that join and leave messages can cause. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

const REJOINED: StatusReason = { kind: "rejoined" };
const LEAVE_MESSAGE: StatusReason = { kind: "leaveMessage" };
const LISTED_LEFT: StatusReason = { kind: "listedLeft" };

/**
 * Passes the messages about other members to transitions.ts, stores those about unknown nodes, and refutes those about
 * the local node. If an alive member is erased, it sends a newer join message, and becomes a member again.
 */
export class Intents {
  readonly #engine: SerfEngine;
  readonly #nodeEvents: NodeEvents;
  readonly #repairs: { onLeaving(): void };
  readonly #pendingLeaves: PendingLeaves;
  readonly #limiter: LogLimiter;
  readonly #writer = new MsgpackWriter(256);

  constructor(engine: SerfEngine, nodeEvents: NodeEvents, repairs: { onLeaving(): void }) {
    this.#engine = engine;
    this.#nodeEvents = nodeEvents;
    this.#repairs = repairs;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
    this.#pendingLeaves = new PendingLeaves(engine);
  }

  stop(): void {
    this.#pendingLeaves.stop();
  }

  /** Handles a join message about `node`. @returns true if the message is new and must be passed on. */
  onJoin(lTime: LamportTime, node: string): boolean {
    const { memberClock, table } = this.#engine;
    if (!memberClock.witness(lTime)) return false;
    const member = table.get(node);
    if (member === undefined) return this.#onJoinOfUnknown(lTime, node);
    return applyNews(this.#engine, member, "joinIntent", REJOINED, lTime);
  }

  /**
   * Handles a leave message about `node`.
   *
   * @param prune true to erase the member immediately.
   * @returns true if the message is new and must be passed on.
   */
  onLeave(lTime: LamportTime, node: string, prune: boolean, reason: StatusReason = LEAVE_MESSAGE): boolean {
    const { memberClock, table, localName, state } = this.#engine;
    if (!memberClock.witness(lTime)) return false;
    const member = table.get(node);
    if (member === undefined) return this.#remember(lTime, node);
    if (node === localName && state === "alive") {
      // A leave message with the same Lamport time as the latest join message is refuted, too. Some members can have
      // received the leave message first.
      if (!memberClock.isLater(member.statusTime, lTime)) this.#refute();
      return false;
    }
    const stands = prune || reason.kind === "requested" || isCertainEnd(member.reason);
    if (!applyNews(this.#engine, member, stands ? "leaveStands" : "leaveIntent", reason, lTime)) return false;
    if (member.status === MemberStatus.failed && !stands) this.#pendingLeaves.add(node, reason);
    if (member.status === MemberStatus.alive) this.#repairs.onLeaving();
    // A node never erases itself.
    if (prune && node !== localName) {
      eraseMember(this.#engine, member, true);
      this.#remember(lTime, node);
    }
    return true;
  }

  /**
   * Handles a push/pull that lists `node` as left. If the member has failed here, a partition has probably kept the
   * leave message from the others on this side too, so it is gossiped again.
   *
   * HashiCorp's agents can list an old leave with a time after the member's return (protocol.md D.8). Beside them, the
   * leave is not gossiped, and does not count for a member that has returned and is not known to have left again.
   */
  onListedLeft(lTime: LamportTime, node: string): void {
    const { table } = this.#engine;
    const member = table.get(node);
    // The sender can be listed as failed, if this push/pull ends a partition.
    const isExact = table.isAllModern && table.countOlder(MemberStatus.failed) === 0;
    if (member === undefined || member.returnIncarnation > 0 && !isExact) return;
    const isMissed = member.status === MemberStatus.failed && isExact;
    if (this.onLeave(lTime, node, false, LISTED_LEFT) && isMissed) this.#gossipLeave(lTime, node);
  }

  /** Gossips the leave message of a member again, because another member has missed it. */
  repeatLeave(name: string): void {
    const member = this.#engine.table.get(name);
    if (member?.lastIntent === "leave") this.#gossipLeave(member.statusTime, name);
  }

  #gossipLeave(lTime: LamportTime, node: string): void {
    encodeLeave(this.#writer.reset(), { lTime, node, prune: false });
    this.#engine.broadcasts.queue("intent", this.#writer.view());
  }

  /**
   * Handles a push/pull in which another member lists the local node as alive, with the status time `lTime`. If this
   * node has not sent this time since its start, it refutes it: HashiCorp's agents list leaving members in this way.
   */
  onOwnStatusTime(lTime: LamportTime): void {
    const { memberClock, table, localName, state } = this.#engine;
    if (state !== "alive" || !memberClock.witness(lTime)) return;
    if (memberClock.isLater(lTime, table.get(localName)!.statusTime)) this.#refute();
  }

  /**
   * Applies and gossips a join message of the local node. Its Lamport time is later than all times that this node has
   * seen.
   */
  announceJoin(): void {
    const { localName, memberClock, broadcasts } = this.#engine;
    const lTime = memberClock.time;
    this.onJoin(lTime, localName);
    encodeJoin(this.#writer.reset(), { lTime, node: localName });
    broadcasts.queue("intent", this.#writer.view());
  }

  /**
   * Applies a leave message about `node`, and gossips it if another member is alive.
   *
   * @param prune true if the members must also erase `node`.
   * @param done called once. It receives false if the message could not be sent within `timeoutMs`. The message is
   *   still applied on this node.
   */
  announceLeave(node: string, prune: boolean, timeoutMs: number, done: (sent: boolean) => void): void {
    const { memberClock, broadcasts, localName } = this.#engine;
    // Look for receivers before the call of onLeave(). It marks `node` as leaving, and leaving members do not count as
    // receivers. But even if `node` is the only other member, `node` must receive the message to refute the leave.
    const hasReceivers = this.#hasReceivers();
    // The leave message of the local node skips one Lamport time. Other members store the time of the latest message
    // about this node, and a push/pull between them can raise the stored time by 1. They would ignore a leave message
    // with the same time, and report the leave as a failure.
    const lTime = node === localName && hasReceivers ? memberClock.increment() : memberClock.time;
    // onLeave() returns false if the local node has refuted the leave. Then there is nothing to send.
    if (!this.onLeave(lTime, node, prune, { kind: "requested", by: localName }) || !hasReceivers) {
      return done(true);
    }
    encodeLeave(this.#writer.reset(), { lTime, node, prune });
    broadcasts.queueAndWait(this.#writer.view(), timeoutMs, done);
  }

  /**
   * Handles a join message about a node that is not a member. An erased node becomes a member again if memberlist still
   * lists it as alive.
   */
  #onJoinOfUnknown(lTime: LamportTime, name: string): boolean {
    if (!this.#remember(lTime, name)) return false;
    const node = this.#engine.memberlist.liveNode(name);
    if (node !== undefined) this.#nodeEvents.onJoin(node);
    return true;
  }

  /**
   * Refutes a leave message about the local node. The message comes from an operator, or from this node before its
   * restart. Without the refutation, the other members would report the next failure of this node as a leave.
   */
  #refute(): void {
    this.#limiter.log(LogLevel.debug, "serf: Refuting an older leave intent");
    this.announceJoin();
  }

  #remember(lTime: LamportTime, node: string): boolean {
    return this.#engine.intentBuffer.upsert(node, lTime, this.#engine.clock.nowMs());
  }

  #hasReceivers(): boolean {
    const { localName, table } = this.#engine;
    const isLocalAlive = table.get(localName)!.status === MemberStatus.alive;
    return table.count(MemberStatus.alive) > (isLocalAlive ? 1 : 0);
  }
}
