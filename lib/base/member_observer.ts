/**
 * Defines the interface for recording what a node observes about other members, such as lost pings. `serf status` and
 * `serf doctor` use this information.
 */
import type { Address } from "./address.ts";

export type MemberStatusName = "none" | "alive" | "leaving" | "left" | "failed";

/**
 * Reasons for deliberately refusing a message or member: a different label, an address outside the allowed networks,
 * another host's loopback address, or incompatible protocol versions.
 */
export const REFUSAL_REASONS = ["label", "network", "loopback", "version"] as const;
export type RefusalReason = typeof REFUSAL_REASONS[number];

/**
 * Receives what a node observes about other members. Except in `onStatus` and `onErased`, the parameter `member` can be
 * a name that is not in the member list. The methods never throw and never call the core.
 */
export interface MemberObserver {
  /** Called for a new member, and when the status of a member has changed. */
  onStatus(member: string, status: MemberStatusName): void;
  /** The member was removed from the member list. */
  onErased(member: string): void;
  /**
   * A UDP ping arrived from the address `from`.
   * @param isAdvertised false if `from` differs from the member's address in the ping.
   */
  onPing(member: string, from: Address, isAdvertised: boolean): void;
  /** The member acknowledged a UDP ping that this node sent to it. */
  onRoundTrip(member: string, roundTripMs: number): void;
  /**
   * The member itself did not acknowledge the UDP ping of a probe. Other members may have reached it. Not called if its
   * host refused connections at that time.
   */
  onPingLost(member: string): void;
  /** A probe got no answer over UDP, neither directly nor through other members. */
  onUdpFailure(member: string): void;
  onTcpFailure(member: string, error: string): void;
  /** `accuser` suspects that `member` is dead, or confirms an earlier suspicion. It can be this node. */
  onSuspicion(member: string, accuser: string): void;
  /** The member proved that it is alive, after this node or another member had suspected it. */
  onRefutation(member: string): void;
  /** A message could not be decrypted. @param isUnencrypted true if the message was certainly not encrypted. */
  onUndecryptable(from: Address, isUnencrypted: boolean): void;
  /** This node has refused a message from `ip`, or the member that advertises `ip`. @param member "" for a message. */
  onRefusal(reason: RefusalReason, ip: Uint8Array, member: string): void;
  /** A second host uses the name of a member that is alive. */
  onNameConflict(member: string, known: Address, other: Address): void;
}
