/** Checks whether other nodes have compatible protocol versions. See protocol.md C.9. */
import { sharedVersions } from "../messages/messages.ts";
import { type NodeState, NodeStatus, type NodeVersions } from "../state/node_state.ts";
import type { PushPullMessage } from "../messages/push_pull_messages.ts";

/**
 * True if this node and another node support each other's current protocol versions.
 *
 * This implementation simply ignores incompatible nodes. HashiCorp's agents are stricter: a single incompatible live
 * node makes them reject all push/pulls, including joins.
 * @param vsn the other node's versions.
 */
export function isCompatible(vsn: Uint8Array, local: Readonly<NodeVersions>): boolean {
  const node = sharedVersions(vsn);
  return node.pMin > 0 && supports(node, node) && supports(node, local) && supports(local, node);
}

/** True if the current versions in `b` fall within the ranges that `a` supports. */
function supports(a: Readonly<NodeVersions>, b: Readonly<NodeVersions>): boolean {
  return a.pMin <= b.pCur && b.pCur <= a.pMax && a.dMin <= b.dCur && b.dCur <= a.dMax;
}

/**
 * The maximum number of push/pull entries to scan when looking for a node with compatible protocol versions. Members
 * only store compatible nodes, so a valid push/pull will have a match near the start.
 */
const CHECKED_MAX = 1_000;

/**
 * Checks the protocol versions in an incoming push/pull. One compatible live node is enough, because the merge skips
 * incompatible nodes.
 * @returns an error message if the push/pull lists other live nodes but none is compatible, otherwise undefined.
 */
export function findIncompatibility(
  remote: PushPullMessage,
  local: Readonly<Pick<NodeState, "name" | "versions">>,
): string | undefined {
  let fault: string | undefined;
  let hasCompatible = false;
  const nodes = remote.visitNodes(({ name, state, vsn }) => {
    if (state !== NodeStatus.alive || name === local.name) return;
    if (isCompatible(vsn, local.versions)) hasCompatible = true;
    else fault ??= `Node '${name}' has incompatible protocol versions (${vsn.subarray(0, 6).join(" ")})`;
  });
  for (let i = 0; i < CHECKED_MAX && !hasCompatible; i++) nodes.next();
  return hasCompatible ? undefined : fault;
}
