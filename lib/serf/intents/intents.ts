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
 * Handles join and leave messages ("intents"). A message about another member updates that member's status (see
 * transitions.ts). A message about an unknown node is buffered. A message wrongly claiming that the local node is
 * leaving is refuted. If a running member was erased, it can rejoin by sending a newer join message.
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
      // This node is not leaving, so refute the message unless it is older than this node's latest join message. Equal
      // Lamport times also need a refutation, because each member keeps whichever message it received first.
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
   * Handles a push/pull that reports that `node` left. If this node considers the member failed, the leave message was
   * probably lost in a partition. Other nodes may have missed it too, so it is gossiped again.
   *
   * HashiCorp's agents can make an old leave look newer than the member's rejoin (protocol.md D.8). In a cluster with
   * such agents, the report is therefore never gossiped, and is ignored if the member was last known to have rejoined.
   */
  onListedLeft(lTime: LamportTime, node: string): void {
    const { table } = this.#engine;
    const member = table.get(node);
    // The report is reliable only if the cluster has no older agents. Check failed members too, because just after a
    // partition heals, the peer that sent the report may still be marked as failed.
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
   * Handles the Lamport time that a push/pull reports for the local node. If `lTime` is newer than any join or leave
   * message this node has sent since startup, the peer may believe that this node is leaving: HashiCorp's agents report
   * a leaving member that way. This node then sends a new join message to correct the peer.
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
    // Check for receivers before onLeave() marks `node` as leaving, so that `node` still counts as a receiver. It needs
    // the message even if it is the only other member, since it may have to refute the leave.
    const hasReceivers = this.#hasReceivers();
    // A push/pull between two peers can add 1 to the Lamport time that they store for this node. They would ignore a
    // leave message with that same time, and later report this node as failed. To avoid this, advance the clock by one
    // extra step when the local node leaves.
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
   * Tells the cluster that the local node is not leaving, despite a leave message that says so. That message came from
   * an operator, or from this node before it restarted. Without this correction, a later failure of this node would be
   * reported as a graceful leave.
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
