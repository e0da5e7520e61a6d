/** For a `Membership` that runs without the repairs and the death watch. */
import type { MembershipListener } from "../../../lib/memberlist/membership/listener.ts";

export const NO_LISTENER: MembershipListener = {
  onSuspectPinged: () => {},
  onRefutationMissing: () => {},
  onLeaveMissed: () => {},
  onProcessEndReported: () => false,
  onAddressClaimed: () => {},
};
