/**
 * Decides how a membership message affects the node table. See SWIM section 4.2 and protocol.md C.3 to C.5.
 *
 * SWIM's rules, for incarnation `i` in the message and `j` in the node table:
 *
 * ```
 * message                  overrides in the node table
 * alive                    alive if i > j      suspect if i > j
 * suspect                  alive if i >= j     suspect if i > j
 * confirm (here: dead)     alive               suspect
 * ```
 * This implementation differs from SWIM in four ways. HashiCorp's agents share the first three:
 * - An `alive` message with a higher incarnation revives a dead node.
 * - A `dead` message with i < j is ignored.
 * - If a node is already suspected, another `suspect` message confirms the suspicion and shortens its timeout
 *   (Lifeguard IV-B).
 * - A `dead` message from the node itself means that the node left. Any other `dead` message only starts a short
 *   suspicion that the node can refute, unless death_watch.ts confirms that its process exited. HashiCorp's agents
 *   declare the node dead immediately, so one host with a bad connection can make every member flap between dead and
 *   alive.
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
 * - `confirm`: add a confirmation to the current suspicion.
 * - `suspectBriefly`: mark the node as suspect with a short timeout, or shorten its current timeout.
 * - `raise`: update only the incarnation. The node rejoined and left again, so a delayed `alive` message from that
 *   rejoin must be ignored.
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
