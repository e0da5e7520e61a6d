/** Finds the hosts of a service that are down. They show that the service is meant to have more than one host. */
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { intendedTags } from "../../serf/snapshot/partners.ts";
import type { Tagged } from "../model/tag_filters.ts";
import type { HostFacts } from "./calls.ts";
import type { Cluster } from "./cluster.ts";

/** A member that has been away for longer after a leave is not merely rebooting. */
const REBOOT_MS = 600_000;
/** Enough for a message. */
const REPORTED_MAX = 8;
const FILTERS_MAX = 16;

/** The service's hosts that have failed or recently left. Omits hosts that an operator had drained. */
export function absentHosts({ roster, clock }: Pick<Cluster, "roster" | "clock">, service: string): Tagged[] {
  const isAbsent = ({ status, goneMs }: MemberRecord) =>
    status !== MemberStatus.alive && (status !== MemberStatus.left || clock.nowMs() - goneMs < REBOOT_MS);
  const listed = roster.members().filter(isAbsent).map((each) => ({
    name: each.name,
    tags: intendedTags(each),
  }));
  return [...listed, ...roster.missing?.partners() ?? []].filter(({ tags }) => tags.has(service));
}

/**
 * What a target tells its leader, unless another host is serving that is sure to be selected too. A leader that joined
 * after a host had failed does not know that host.
 * @param filtered the names of the tags that the rollout filters by.
 */
export function absentPartners(
  cluster: Cluster,
  service: string,
  filtered: readonly string[] = [],
): NonNullable<HostFacts["absent"]> {
  const { roster, self } = cluster;
  const absent = absentHosts(cluster, service);
  if (absent.length === 0) return [];
  const [keys, own] = [filtered.slice(0, FILTERS_MAX), intendedTags(roster.localMember())];
  const isAlike = ({ tags }: Tagged) => keys.every((key) => tags.get(key) === own.get(key));
  const serves = (each: MemberRecord) =>
    each.name !== self && each.status === MemberStatus.alive && each.tags.has(service) && isAlike(each);
  if (roster.members().some(serves)) return [];
  return absent.sort((a, b) => Number(isAlike(b)) - Number(isAlike(a))).slice(0, REPORTED_MAX).map((
    { name, tags },
  ) => ({
    service,
    member: name,
    tags: Object.fromEntries([...tags].filter(([key]) => keys.includes(key))),
  }));
}
