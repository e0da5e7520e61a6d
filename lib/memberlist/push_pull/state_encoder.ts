/** Encodes the local node table and Serf's data for a push/pull. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import type { Steps } from "../../base/sliced_work.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import { encodePushPullHeader, encodePushPullNode } from "../messages/push_pull_messages.ts";
import { versionBytes } from "../messages/state_messages.ts";

/** The typical size of a node entry, in bytes. */
const NODE_BYTES = 100;
/**
 * Node tables up to this size (about 10,000 nodes with few tags) are encoded without a pause, so that an overloaded
 * member does not postpone ordinary joins.
 */
const UNSLICED_BYTES_MAX = 1024 * 1024;
/** The number of nodes to encode before yielding, which is about 0.3 ms of work. */
const NODES_PER_STEP = 128;

// Only one node is encoded at a time, so this array can be shared even if the process runs several members.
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
 * Encodes a push/pull message with Serf's data and all nodes, including dead nodes and nodes that left, and updates the
 * related metrics. The first step decides the content, so the message does not include later changes to other members.
 *
 * A small table takes only one step. After a large table, there is a final yield, because compression takes long too.
 * @returns the message, in a new array.
 */
export function* encodeState(
  { table, local, delegate, metrics }: MemberlistEngine,
  { join, isBrief, isSure, to }: StateKind,
): Steps<Uint8Array> {
  // Copy Serf's data, because the next push/pull overwrites it.
  const userState = delegate.states.encode(isBrief).slice();
  const mustRefute = (node: NodeState) => node.status === NodeStatus.suspect && to?.equals(node.address);
  const nodes = table.nodes.filter((node) => isSure || node === local || isGone(node) || mustRefute(node));
  const expectedBytes = NODE_BYTES * nodes.length;
  const writer = new MsgpackWriter(expectedBytes + userState.length);
  const isLarge = () => Math.max(expectedBytes, writer.length) > UNSLICED_BYTES_MAX;
  encodePushPullHeader(writer, { join, isBrief, nodes: nodes.length, userStateLen: userState.length });
  for (let i = 0; i < nodes.length; i++) {
    if (i % NODES_PER_STEP === 0 && isLarge()) yield;
    const { name, ip: addr, port, meta, incarnation, status: state, versions } = nodes[i]!;
    const vsn = versionBytes(versions, vsnBytes);
    encodePushPullNode(writer, { name, addr, port, meta, incarnation, state, vsn });
  }
  if (isLarge()) yield;
  metrics.gauge("memberlist.size.local", writer.raw(userState).length);
  for (const [name, status] of Object.entries(NodeStatus)) {
    metrics.gauge(`memberlist.node.instances.${name}`, table.countOf(status));
  }
  return writer.view();
}
