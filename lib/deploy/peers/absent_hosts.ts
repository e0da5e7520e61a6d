/** Finds the hosts of a service that are down. They show that the service is meant to have more than one host. */
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import type { Cluster } from "./cluster.ts";

/** A member that has been away for longer after a leave is not merely rebooting. */
const REBOOT_MS = 600_000;
/** Enough for a message. */
const REPORTED_MAX = 8;

/** The service's hosts that have failed or recently left. Omits hosts that an operator had drained. */
export function absentHosts({ roster, clock }: Pick<Cluster, "roster" | "clock">, service: string): string[] {
  const isAbsent = ({ status, goneMs }: MemberRecord) =>
    status !== MemberStatus.alive && (status !== MemberStatus.left || clock.nowMs() - goneMs < REBOOT_MS);
  const isHost = ({ tags, copies = [] }: MemberRecord) =>
    tags.has(service) ||
    copies.some((copy) => copy.service === service && (copy.state !== "drained" || copy.isAtWork));
  return roster.members().filter((member) => isAbsent(member) && isHost(member)).map(({ name }) => name);
}

/**
 * What a target tells its leader, unless another host is serving. A leader that joined after a host had failed does not
 * know that host.
 */
export function absentPartners(cluster: Cluster, service: string): { service: string; member: string }[] {
  const { roster, self } = cluster;
  const absent = absentHosts(cluster, service);
  const serves = ({ name, status, tags }: MemberRecord) =>
    name !== self && status === MemberStatus.alive && tags.has(service);
  if (absent.length === 0 || roster.members().some(serves)) return [];
  return absent.slice(0, REPORTED_MAX).map((member) => ({ service, member }));
}
