/** Adds, updates and erases members in response to memberlist's node events. See protocol.md D.2. */
import { bytesEqual } from "../../base/bytes.ts";
import { type NodeState, NodeStatus } from "../../memberlist/state/node_state.ts";
import { NODES_MAX } from "../../memberlist/state/node_table.ts";
import { eraseMember, type SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import { hasSameTags } from "./tags.ts";
import { applyNews } from "./transitions.ts";

/** Maximum number of members. If the table is full, a new node replaces a member that failed or left. */
const MEMBERS_MAX = NODES_MAX;

export class NodeEvents {
  readonly #engine: SerfEngine;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  /** Handles a node that is now alive: either a new member or a returning one. */
  onJoin(node: NodeState): void {
    const { clock, table, intentBuffer, memberEvents } = this.#engine;
    this.#engine.departures.onAlive(node);
    const known = table.get(node.name);
    if (known !== undefined) {
      if (known.status === MemberStatus.left) table.note(known, { returnIncarnation: node.incarnation });
      applyNews(this.#engine, table.refresh(known, node), "nodeAlive", node.reason);
      return;
    }
    if (table.size >= MEMBERS_MAX) this.#eraseGone();
    const statusTime = intentBuffer.take(node.name, clock.nowMs()) ?? 0n;
    memberEvents.joined(table.add(node, MemberStatus.alive, statusTime), false);
  }

  /** Handles a node that died or left. */
  onLeave({ name, status, reason }: NodeState): void {
    const member = this.#engine.table.get(name);
    if (member === undefined) return;
    this.#engine.departures.onGone(member, status === NodeStatus.left);
    applyNews(this.#engine, member, status === NodeStatus.left ? "nodeLeft" : "nodeDead", reason);
  }

  /**
   * Handles a node that a push/pull lists as having left. The entry is ignored as stale if the node has since rejoined
   * with a higher incarnation number.
   */
  onListedLeft(name: string, incarnation: number): void {
    const { table } = this.#engine;
    const member = table.get(name);
    if (member === undefined) return this.#engine.onUnknownLeft(name);
    if (member.returnIncarnation === 0) return;
    if (incarnation >= member.returnIncarnation) table.note(member, { returnIncarnation: 0 });
  }

  /** Updates a member's tags, address and versions. */
  onUpdate(node: NodeState): void {
    const { table, memberEvents } = this.#engine;
    const member = table.get(node.name);
    if (member === undefined) return this.onJoin(node);
    const updated = table.refresh(member, node);
    if (!member.address.equals(updated.address)) this.#engine.departures.onAlive(node);
    // Member events do not include the extension level or service state, so skip the event if nothing else changed.
    const hasChangedRest = updated.isExtended !== member.isExtended || !bytesEqual(member.meta, updated.meta);
    const isHidden = hasChangedRest && hasSameTags(member.meta, updated.meta) &&
      member.address.equals(updated.address);
    if (!isHidden) memberEvents.updated(updated);
  }

  /**
   * Erases a member that memberlist evicted. When the node table is full, memberlist evicts nodes that never answered a
   * ping.
   */
  onEvicted(node: NodeState): void {
    const member = this.#engine.table.get(node.name);
    if (member !== undefined) eraseMember(this.#engine, member, false);
  }

  /**
   * Frees a slot in the member table by erasing a member that failed or left. The most recent such entries are erased
   * first, because they are the most likely to be fake if an attacker is flooding the table.
   */
  #eraseGone(): void {
    const { failed, left } = this.#engine.table;
    const gone = failed.at(-1) ?? left.at(-1);
    if (gone !== undefined) eraseMember(this.#engine, gone, false);
  }
}
