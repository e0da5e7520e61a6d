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

/** Rate limit for log lines triggered by join and leave messages. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

const REJOINED: StatusReason = { kind: "rejoined" };
const LEAVE_MESSAGE: StatusReason = { kind: "leaveMessage" };
const LISTED_LEFT: StatusReason = { kind: "listedLeft" };

/**
 * Applies intents about other members (see transitions.ts), buffers intents about unknown nodes, and refutes leave
 * intents about the local node. A member that is erased while still alive rejoins by sending a newer join message.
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

  /** Handles a join message about `node`. @returns true if the message is new and should be rebroadcast. */
  onJoin(lTime: LamportTime, node: string): boolean {
    const { memberClock, table } = this.#engine;
    if (!memberClock.witness(lTime)) return false;
    const member = table.get(node);
    if (member === undefined) return this.#onJoinOfUnknown(lTime, node);
    return applyNews(this.#engine, member, "joinIntent", REJOINED, lTime);
  }

  /**
   * Handles a leave message about `node`.
   * @param prune true to erase the member immediately.
   * @returns true if the message is new and should be rebroadcast.
   */
  onLeave(lTime: LamportTime, node: string, prune: boolean, reason: StatusReason = LEAVE_MESSAGE): boolean {
    const { memberClock, table, localName, state } = this.#engine;
    if (!memberClock.witness(lTime)) return false;
    const member = table.get(node);
    if (member === undefined) return this.#remember(lTime, node);
    if (node === localName && state === "alive") {
      // Refute the leave even if its Lamport time equals that of the latest join, because some members may have
      // received the leave first.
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
   * Handles a push/pull that lists `node` as left. If the member is marked failed locally, a partition probably kept
   * the leave message from reaching this side of the cluster, so the message is gossiped again.
   *
   * HashiCorp's agents can report an old leave with a Lamport time later than the member's rejoin (protocol.md D.8). If
   * the cluster contains such agents, the leave is not gossiped. It is also ignored if the member has rejoined and is
   * not known to have left again.
   */
  onListedLeft(lTime: LamportTime, node: string): void {
    const { table } = this.#engine;
    const member = table.get(node);
    // Count failed members too: just after a partition heals, the sender may still be marked failed.
    const isExact = table.isAllModern && table.countOlder(MemberStatus.failed) === 0;
    if (member === undefined || member.returnIncarnation > 0 && !isExact) return;
    const isMissed = member.status === MemberStatus.failed && isExact;
    if (this.onLeave(lTime, node, false, LISTED_LEFT) && isMissed) this.#gossipLeave(lTime, node);
  }

  /** Rebroadcasts a member's leave message for a peer that missed it. */
  repeatLeave(name: string): void {
    const member = this.#engine.table.get(name);
    if (member?.lastIntent === "leave") this.#gossipLeave(member.statusTime, name);
  }

  #gossipLeave(lTime: LamportTime, node: string): void {
    encodeLeave(this.#writer.reset(), { lTime, node, prune: false });
    this.#engine.broadcasts.queue("intent", this.#writer.view());
  }

  /**
   * Handles a push/pull that lists the local node as alive with status time `lTime`. If `lTime` is newer than any
   * intent this node has sent since startup, the node refutes it, because that is how HashiCorp's agents list a leaving
   * member.
   */
  onOwnStatusTime(lTime: LamportTime): void {
    const { memberClock, table, localName, state } = this.#engine;
    if (state !== "alive" || !memberClock.witness(lTime)) return;
    if (memberClock.isLater(lTime, table.get(localName)!.statusTime)) this.#refute();
  }

  /** Applies and gossips a join message for the local node, using a Lamport time later than any seen so far. */
  announceJoin(): void {
    const { localName, memberClock, broadcasts } = this.#engine;
    const lTime = memberClock.time;
    this.onJoin(lTime, localName);
    encodeJoin(this.#writer.reset(), { lTime, node: localName });
    broadcasts.queue("intent", this.#writer.view());
  }

  /**
   * Applies a leave message about `node`, and gossips it if another member is alive.
   * @param prune true if the members must also erase `node`.
   * @param done called once. Receives false if the message could not be sent within `timeoutMs`, in which case it still
   *   takes effect locally.
   */
  announceLeave(node: string, prune: boolean, timeoutMs: number, done: (sent: boolean) => void): void {
    const { memberClock, broadcasts, localName } = this.#engine;
    // Check for receivers first, because onLeave() marks `node` as leaving, and leaving members do not count. Even if
    // `node` is the only other member, it must receive the message so that it can refute the leave.
    const hasReceivers = this.#hasReceivers();
    // Skip one Lamport time when the local node leaves. A push/pull between two peers can increase the time they store
    // for this node by 1. They would then ignore a leave message with that time, and report a failure instead.
    const lTime = node === localName && hasReceivers ? memberClock.increment() : memberClock.time;
    // onLeave() returns false if the local node refuted the leave, in which case there is nothing to send.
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
   * Refutes a leave message about the local node, sent either by an operator or by this node before it restarted.
   * Otherwise, other members would report this node's next failure as a leave.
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
