/** Checks whether other nodes have compatible protocol versions. See protocol.md C.9. */
import { sharedVersions } from "../messages/messages.ts";
import { type NodeState, NodeStatus, type NodeVersions } from "../state/node_state.ts";
import type { PushPullMessage } from "../messages/push_pull_messages.ts";

/**
 * True if a node with the version bytes `vsn` and the local node can work together: each supports the current versions
 * of the other. The callers ignore incompatible nodes. In HashiCorp's agents, one incompatible alive node blocks every
 * push/pull, and so every join.
 */
export function isCompatible(vsn: Uint8Array, local: Readonly<NodeVersions>): boolean {
  const node = sharedVersions(vsn);
  return node.pMin > 0 && supports(node, node) && supports(node, local) && supports(local, node);
}

/** True if a node with the versions `a` supports the current versions of `b`. */
function supports(a: Readonly<NodeVersions>, b: Readonly<NodeVersions>): boolean {
  return a.pMin <= b.pCur && b.pCur <= a.pMax && a.dMin <= b.dCur && b.dCur <= a.dMax;
}

/**
 * The maximum number of nodes that are read for the check of a push/pull. Members do not store incompatible nodes, so a
 * valid push/pull does not begin with many of them.
 */
const CHECKED_MAX = 1_000;

/**
 * Checks the protocol versions in a received push/pull. One compatible alive node is enough: the merge ignores others.
 * @returns an error text if alive nodes were found besides the local node, but none is compatible; else undefined.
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
