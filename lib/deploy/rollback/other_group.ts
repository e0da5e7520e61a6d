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
  const owners = once(() => {
    const told = live.keys().filter((member) =>
      own.some((each) => wasTarget(member, live.get(member)!, each))
    );
    return Map.groupBy(
      [...new Set([...targetsOf(own), ...told])].flatMap(deliveriesTo),
      ({ payload }) => payload,
    );
  });
  return (member) => {
    const shared = deliveriesTo(member).filter(({ payload }) => owners().has(payload));
    const last = shared.filter(({ payload }) => payload === shared.at(-1)!.payload);
    return last.length > 0 &&
      !last.some(({ payload, set }) => owners().get(payload)!.some((each) => each.set === set));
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
    release.isSelection === false || release.away?.includes(member) ||
    (host ? wasTarget(member, host, release) : release.targets?.includes(member));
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
