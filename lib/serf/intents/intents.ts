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
 * Handles join and leave messages ("intents"). The effect depends on which node the message is about:
 * - Another member: the member's status is updated (see transitions.ts).
 * - An unknown node: the message is buffered.
 * - An erased member that is still running: a newer join message restores the member.
 * - The local node: a false leave message is refuted.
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
    if (member === undefined) {
      const isNew = this.#remember(lTime, node);
      if (isNew) this.#engine.onUnknownLeft(node);
      return isNew;
    }
    if (node === localName && state === "alive") {
      // The message wrongly says that this node is leaving. Refute it, unless a newer join was already sent. A join
      // with the same Lamport time is not enough, because members keep whichever message arrived first.
      if (!memberClock.isLater(member.statusTime, lTime)) this.#refute();
      return false;
    }
    const stands = prune || reason.kind === "requested" || isCertainEnd(member.reason);
    if (!applyNews(this.#engine, member, stands ? "leaveStands" : "leaveIntent", reason, lTime)) return false;
    if (member.status === MemberStatus.failed && !stands) this.#pendingLeaves.add(node, reason);
    // A live member that is forced out counts as lost once it fails. After a prune, that failure is not reported.
    const isForcedOut = member.status === MemberStatus.failed || prune && member.status !== MemberStatus.left;
    if (isForcedOut) this.#engine.departures.onLost();
    if (member.status === MemberStatus.alive) this.#repairs.onLeaving();
    // A node never erases itself.
    if (prune && node !== localName) {
      // Finish a leave that is still in progress, because many listeners ignore `member-reap`.
      applyNews(this.#engine, table.get(node)!, "nodeDead", reason);
      eraseMember(this.#engine, member, true);
      this.#remember(lTime, node);
    }
    return true;
  }

  /**
   * Handles a member that a push/pull lists as having left. If the member is marked as failed here, the leave message
   * was probably lost in a partition. This node then gossips the leave again for others that missed it.
   *
   * HashiCorp's agents can make a stale leave look recent (protocol.md D.8). If the cluster contains such agents:
   * - The leave is not gossiped.
   * - The leave is ignored if the member is known to have rejoined.
   */
  onListedLeft(lTime: LamportTime, node: string): void {
    const { table } = this.#engine;
    const member = table.get(node);
    if (member === undefined) return this.#engine.onUnknownLeft(node);
    // Trust the push/pull only if the cluster has no standard members. Check failed members too: just after a partition
    // heals, the peer that sent the push/pull may itself still be marked as failed.
    const isExact = table.isAllExtended && table.countStandard(MemberStatus.failed) === 0;
    if (member.returnIncarnation > 0 && !isExact) return;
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
   * Sends a new join message if a peer seems to think that this node is leaving.
   *
   * HashiCorp's agents do not say in a push/pull which members are leaving, so this node has to infer that from the
   * Lamport time. For example, if this node last joined at time 5 and the peer reports time 7, the peer presumably saw
   * a leave message.
   * @param lTime the Lamport time that the peer reported for this node.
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
   * Applies a leave message about `node`, and gossips the message if another member is alive.
   * @param prune true if the members must also erase `node`.
   * @param done called once, with false if the broadcast timed out. The leave takes effect locally either way.
   */
  announceLeave(node: string, prune: boolean, timeoutMs: number, done: (sent: boolean) => void): void {
    const { memberClock, broadcasts, localName } = this.#engine;
    // Check for receivers before onLeave() marks the node as leaving, which would exclude it from the check. The node
    // needs to receive the message in order to refute it.
    const hasReceivers = this.#hasReceivers();
    // When the local node leaves, advance the clock by one extra tick. During a push/pull, peers may have added 1 to
    // the Lamport time that they store for this node. Without the extra tick, those peers would ignore the leave as
    // stale and later report this node as failed.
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
   * Tells the cluster that the local node is not leaving. The message overrides a force-leave, or a leave from before a
   * restart. Without this message, a later crash of this node would be reported as a graceful leave.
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
