/** Encodes the local node table and Serf's data for a push/pull. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import { encodePushPullHeader, encodePushPullNode } from "../messages/push_pull_messages.ts";
import { versionBytes } from "../messages/state_messages.ts";

// Only one message is encoded at a time, so these objects can be shared even if the process runs several members.
const writer = new MsgpackWriter(1024);
const vsnBytes = new Uint8Array(6);

export interface StateKind {
  readonly join: boolean;
  readonly isBrief: boolean;
  /**
   * True if the node table can be trusted. If false, the message omits peers that are listed as live, because those
   * entries may be stale.
   */
  readonly isSure: boolean;
  /**
   * The recipient's address. If the recipient is suspected of having failed, the message always includes its entry, so
   * that it can refute the suspicion.
   */
  readonly to?: Address;
}

/**
 * Encodes a push/pull message with Serf's data and all nodes, including dead nodes and nodes that left.
 * @returns the message. The next call overwrites it.
 */
export function encodeState(
  { table, local, delegate }: MemberlistEngine,
  { join, isBrief, isSure, to }: StateKind,
): Uint8Array {
  const userState = delegate.states.encode(isBrief);
  const mustRefute = (node: NodeState) => node.status === NodeStatus.suspect && to?.equals(node.address);
  const nodes = table.nodes.filter((node) => isSure || node === local || isGone(node) || mustRefute(node));
  encodePushPullHeader(writer.reset(), {
    join,
    isBrief,
    nodes: nodes.length,
    userStateLen: userState.length,
  });
  for (const { name, ip: addr, port, meta, incarnation, status: state, versions } of nodes) {
    const vsn = versionBytes(versions, vsnBytes);
    encodePushPullNode(writer, { name, addr, port, meta, incarnation, state, vsn });
  }
  return writer.raw(userState).view();
}
