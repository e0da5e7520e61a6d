/**
 * Decides how a membership message affects the node table. See SWIM section 4.2 and protocol.md C.3 to C.5.
 *
 * These are SWIM's rules, where `i` is the incarnation in the message and `j` is the incarnation in the table:
 *
 * ```
 * message                   overrides an alive entry   overrides a suspect entry
 * alive                     if i > j                   if i > j
 * suspect                   if i >= j                  if i > j
 * dead (SWIM's "confirm")   always                     always
 * ```
 * Like HashiCorp's agents, this implementation differs from SWIM in these ways:
 * - An `alive` message with a higher incarnation revives a dead node.
 * - A `dead` message with i < j is ignored.
 * - A `dead` message from the node itself means that the node left.
 * - Additional `suspect` messages confirm a suspicion and shorten the timeout (Lifeguard IV-B).
 *
 * Unlike HashiCorp's agents, this implementation gives a node a short time to refute another member's `dead` message.
 * Otherwise, one host with a bad connection could make every member flap between dead and alive. The wait is skipped if
 * death_watch.ts confirms that the node's process exited.
 */
import type { NodeState } from "../state/node_state.ts";

/**
 * What a message says about a node.
 * - `reportedDead`: a member declared the node dead, but the node can still refute this.
 * - `dead`: the node's process exited, or a member declared the node dead and refutation is disabled.
 * - `left`: the node announced that it is leaving.
 */
export type Claim = "alive" | "suspect" | "reportedDead" | "dead" | "left";
/**
 * The effect of a message on a node.
 * - `confirm`: record that another member also suspects the node.
 * - `suspectBriefly`: mark the node as suspect with a short timeout, or shorten the current timeout.
 * - `raise`: update only the incarnation. Used when a node rejoined and then left again. The higher incarnation stops a
 *   delayed `alive` message from reviving the node.
 * - `none`: do nothing.
 *
 * Any other value is the node's new status.
 */
export type Change = "alive" | "suspect" | "confirm" | "suspectBriefly" | "dead" | "left" | "raise" | "none";

/** The effect of each kind of message (rows) for each current node status (columns). */
// deno-fmt-ignore
const CHANGES: Readonly<Record<Claim, readonly [Change, Change, Change, Change]>> = {
  // known status: alive             suspect           dead     left
  alive:          ["alive",          "alive",          "alive", "alive"],
  suspect:        ["suspect",        "confirm",        "none",  "none"],
  reportedDead:   ["suspectBriefly", "suspectBriefly", "none",  "none"],
  dead:           ["dead",           "dead",           "none",  "none"],
  left:           ["left",           "left",           "raise", "raise"],
};

/** @returns the effect that a message with this claim and incarnation has on `node`. */
export function changeBy(claim: Claim, incarnation: number, node: Readonly<NodeState>): Change {
  const incarnationMin = claim === "alive" ? node.incarnation + 1 : node.incarnation;
  return incarnation >= incarnationMin ? CHANGES[claim][node.status] : "none";
}
