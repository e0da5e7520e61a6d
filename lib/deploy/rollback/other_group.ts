/**
 * Tells whether a host is in a different group, such as production, than the hosts that a version went to. Serf does not
 * know the groups, but hosts that were sent different files for the same payload are evidently not interchangeable.
 */
import { once } from "../../base/once.ts";
import type { KnownRelease } from "../model/release.ts";
import { type DeploymentHistory, type MemberHistory, targetsOf, wasTarget } from "./history.ts";
import { hasNotBegun, rollbacksOf } from "./outcomes.ts";

/** The set that a host got for a payload. */
interface Delivery {
  readonly payload: string;
  readonly set: string;
}

/**
 * Returns a predicate that takes the last payload that a host shares with the targets of `own`. It is true if none of
 * those targets was last sent the same files for that payload.
 * @param all all releases, oldest first.
 */
export function otherGroupTest(
  history: DeploymentHistory,
  own: readonly KnownRelease[],
  all: readonly KnownRelease[],
): (member: string) => boolean {
  const live = new Map([...history.hosts.values(), ...history.others].map((host) => [host.member, host]));
  const deliveriesTo = (member: string) => lastDeliveries(history, all, member, live.get(member));
  const recipientsOf = (releases: readonly KnownRelease[]) => {
    const told = live.keys().filter((member) =>
      releases.some((each) => wasTarget(member, live.get(member)!, each))
    );
    return new Set([...targetsOf(releases), ...told]);
  };
  const owners = once(() => recipientsOf(own));
  const byPayload = once(() => Map.groupBy([...owners()].flatMap(deliveriesTo), ({ payload }) => payload));
  // A new host catches up with the retained files, even if the owners have since rotated a secret without retaining it.
  const wentOnlyToOwners = (set: string) => {
    const recipients = recipientsOf(all.filter(({ files }) => files === set));
    return recipients.size > 0 && recipients.isSubsetOf(owners());
  };
  return (member) => {
    const shared = deliveriesTo(member).filter(({ payload }) => byPayload().has(payload));
    const last = shared.filter(({ payload }) => payload === shared.at(-1)!.payload);
    const isOwners = ({ payload, set }: Delivery) =>
      byPayload().get(payload)!.some((each) => each.set === set) || wentOnlyToOwners(set);
    return last.length > 0 && !last.some(isOwners);
  };
}

/**
 * The host's last release of each payload, followed by its last run of each. Both are needed, because a release may
 * stop before it reaches the host, and a repair has no release.
 */
function lastDeliveries(
  history: DeploymentHistory,
  all: readonly KnownRelease[],
  member: string,
  host: MemberHistory | undefined,
): Delivery[] {
  const isMeant = (release: KnownRelease) =>
    release.away?.includes(member) ||
    (host
      ? wasTarget(member, host, release)
      : release.isSelection === false || release.targets?.includes(member));
  const sent = all.filter((release) => isMeant(release) && !hasNotBegun(history, release));
  // A rollback of the whole payload, such as the one being planned, says nothing about which files the host should have.
  const isReverted = (release: KnownRelease) => {
    const first = sent.find(({ version }) => version === release.version)!;
    return rollbacksOf(history, release).some((rollback) =>
      rollback.hasSelected(member) && !rollbacksOf(history, first).includes(rollback)
    );
  };
  return [sent.filter((release) => !isReverted(release)), host?.runs ?? []].flatMap((records) =>
    records.flatMap(({ version, files }, index) => {
      const isLast = index === records.findLastIndex((each) => each.version === version);
      return isLast && version !== undefined && files ? { payload: version, set: files } : [];
    })
  );
}
