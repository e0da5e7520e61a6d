/**
 * The events that the membership code reports to the detector and to the repairs. memberlist.ts connects each event to
 * the method of the same name. Status changes go up to Serf instead, through delegate.ts.
 */
import type { Accusation, Alive } from "../messages/messages.ts";
import type { NodeState } from "../state/node_state.ts";

export interface MembershipListener {
  /** Called after each UDP ping to a suspected node that has not answered yet. */
  onSuspectPinged(node: NodeState): void;
  /** Called when a suspected node answers pings but has not refuted the suspicion. */
  onRefutationMissing(node: NodeState): void;
  /** Called when another member reports a node as suspect or dead even though the node left gracefully. */
  onLeaveMissed(node: NodeState): void;
  /**
   * Called when another member reports that a node's process exited.
   * - If the listener returns true, it must verify the report. If it confirms the exit, it calls
   *   `Membership.onProcessEnded`. Otherwise, it calls `Membership.onDead` to treat the report as an ordinary `dead`
   *   message, which the node can refute.
   * - If the listener returns false, the node is marked as suspect, with a short timeout.
   */
  onProcessEndReported(accusation: Readonly<Accusation>): boolean;
  /**
   * Called when an `alive` message lists a known node (possibly the local node) at a different address. The listener
   * checks whether the node moved, then calls `Membership.onMoved` or `Membership.onConflict`.
   */
  onAddressClaimed(node: NodeState, alive: Readonly<Alive>, port: number): void;
}
