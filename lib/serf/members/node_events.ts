/** How a member changes when memberlist reports a change of the node. See protocol.md D.2. */
import { type NodeState, NodeStatus } from "../../memberlist/state/node_state.ts";
import { NODES_MAX } from "../../memberlist/state/node_table.ts";
import { eraseMember, type SerfEngine } from "../engine.ts";
import { type LamportTime, nextTime } from "../lamport/lamport_clock.ts";
import { LeaveClaims } from "./leave_claims.ts";
import { MemberStatus } from "./member.ts";
import type { MemberRecord } from "./member_table.ts";
import { hasSameTags } from "./tags.ts";

/** Maximum number of members. If the table is full, a new node replaces a member that failed or left. */
const MEMBERS_MAX = NODES_MAX;

/** The time after a failure in which the return of the member counts as "flapping" in the metrics. */
const FLAP_MS = 60_000;

/**
 * Changes the members when memberlist reports a change of a node:
 * ```
 * node is        member before   member after
 * alive          any status      alive
 * dead           alive           failed
 *                leaving         left
 * left           alive, leaving  left
 * updated        unknown         the same as for "alive"
 *                any status      the same status, with new tags, address and versions
 * evicted        any status      erased
 * ```
 * A node is left if it has announced its end itself. This announcement follows Serf's leave message. Either of the two
 * is enough for the status left, because a member can miss one of them.
 */
export class NodeEvents {
  readonly #engine: SerfEngine;
  readonly #leaveClaims: LeaveClaims;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#leaveClaims = new LeaveClaims(engine.clock, engine.memberClock);
  }

  /** A push/pull says that a member has left at the Lamport time `lTime`. This node lists the member as alive. */
  onLeaveClaimed(member: MemberRecord, lTime: LamportTime): void {
    this.#leaveClaims.add(member, lTime);
  }

  /** Handles a node that became alive. Adds a new member, or changes the status of the existing member to alive. */
  onJoin(node: NodeState): void {
    const { clock, table, intentBuffer, memberEvents } = this.#engine;
    const known = table.get(node.name);
    if (known !== undefined) {
      const hasFlapped = known.status === MemberStatus.failed && clock.nowMs() - known.goneMs < FLAP_MS;
      table.refresh(known, node);
      memberEvents.joined(table.setStatus(known, MemberStatus.alive), hasFlapped);
      return;
    }
    if (table.size >= MEMBERS_MAX) this.#eraseGone();
    const statusTime = intentBuffer.take(node.name)?.lTime ?? 0n;
    memberEvents.joined(table.add(node, MemberStatus.alive, statusTime), false);
  }

  /**
   * Changes the status of a member after its node became dead or left.
   * @param hasEnded true if the process of the node has certainly ended.
   */
  onLeave(node: NodeState, hasEnded = false): void {
    const { table, memberEvents } = this.#engine;
    const member = table.get(node.name);
    if (member === undefined) return;
    const claimedTime = this.#leaveClaims.take(member);
    const isMessageMissing = member.status === MemberStatus.alive &&
      (node.status === NodeStatus.left || claimedTime !== undefined);
    if (isMessageMissing) this.#assumeLeaveMessage(member, claimedTime);
    if (isMessageMissing || member.status === MemberStatus.leaving) {
      memberEvents.left(table.setStatus(member, MemberStatus.left), false);
    } else if (member.status === MemberStatus.alive) {
      memberEvents.failed(table.setStatus(member, MemberStatus.failed), hasEnded);
    }
  }

  /**
   * Takes over the Lamport time of the missed leave message, or the earliest possible one. This time lets push/pulls
   * correct other members that have missed both messages, and list the member as failed.
   */
  #assumeLeaveMessage(member: MemberRecord, lTime: LamportTime = nextTime(member.statusTime)): void {
    const { table, memberClock } = this.#engine;
    memberClock.witness(lTime);
    table.setStatusTime(member, lTime);
  }

  /** Updates the tags, the address and the versions of a member. */
  onUpdate(node: NodeState): void {
    const { table, memberEvents } = this.#engine;
    const member = table.get(node.name);
    if (member === undefined) return this.onJoin(node);
    const updated = table.refresh(member, node);
    // An upgrade or a rollback changes nothing that users see.
    const isOnlyMark = updated.isCurrent !== member.isCurrent && hasSameTags(member.meta, updated.meta);
    if (!isOnlyMark) memberEvents.updated(updated);
  }

  /**
   * Erases a member. Memberlist has removed its node, because the node never answered and memberlist's table was full.
   */
  onEvicted(node: NodeState): void {
    const member = this.#engine.table.get(node.name);
    if (member !== undefined) eraseMember(this.#engine, member, false);
  }

  /**
   * Makes room for a new member: erases a member that failed or left recently. An attacker can fill the table with
   * invented members. Then the members that failed or left earlier are more probably real.
   */
  #eraseGone(): void {
    const { failed, left } = this.#engine.table;
    const gone = failed.at(-1) ?? left.at(-1);
    if (gone !== undefined) eraseMember(this.#engine, gone, false);
  }
}
