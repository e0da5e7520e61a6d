/**
 * Decides what a message about a node changes in the node table. See SWIM section 4.2 and protocol.md C.3 to C.5.
 *
 * SWIM's rules, for incarnation `i` in the message and `j` in the node table:
 *
 * ```
 * message                  overrides in the node table
 * alive                    alive if i > j      suspect if i > j
 * suspect                  alive if i >= j     suspect if i > j
 * confirm (here: dead)     alive               suspect
 * ```
 * Four rules are different here. The first three are the same in HashiCorp's agents:
 * - An alive message with a higher incarnation makes a dead node alive again.
 * - A dead message with i < j is ignored.
 * - A suspect message about a suspect node confirms the suspicion and shortens its timeout (Lifeguard IV-B).
 * - A dead message from the node itself means that the node has left. Any other dead message only begins a short
 *   suspicion, so that the node can refute it, unless death_watch.ts finds that the process of the node has ended.
 *   HashiCorp's agents do not have this suspicion: they declare the node dead at once. There, one host with a bad
 *   connection can make all members change between dead and alive.
 */
import type { NodeState } from "../state/node_state.ts";

/**
 * What a message says about a node.
 * - `reportedDead`: a member has declared the node dead, and the node can still refute this.
 * - `dead`: the process of the node has ended, or a member has declared the node dead and refuting is disabled.
 * - `left`: the node itself has announced that it leaves.
 */
export type Claim = "alive" | "suspect" | "reportedDead" | "dead" | "left";
/**
 * The effect of a message on a node. `confirm` adds a confirmation to the suspicion. `suspectBriefly` begins a short
 * suspicion, or shortens the existing one. `raise` only takes over the incarnation: the node has returned and left again,
 * and its alive message must not count if it arrives later. `none` means no effect. The other values are the new status.
 */
export type Change = "alive" | "suspect" | "confirm" | "suspectBriefly" | "dead" | "left" | "raise" | "none";

/**
 * The effect of each claim, by the current status of the node. With a lower incarnation, the message has no effect.
 */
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
