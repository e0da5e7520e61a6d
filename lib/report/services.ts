/** Lists the cluster's services and their state, based on the gossip that one agent has received. See checks.md. */
import { compareBytewise } from "../base/go_text.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { COPY_STATES, DEFAULT_WEIGHT, portsOf, type ServiceCopy } from "../base/service_copy.ts";
import type { Writable } from "../base/writable.ts";
import { knownMembers } from "./failed_elsewhere.ts";
import type { MemberSummary, Overview } from "./report.ts";
import { AT_WORK } from "./service_checks.ts";
import { hostOf } from "../base/human_text.ts";
import { FAILURE, OUTPUT_LINES } from "../base/guest_view.ts";

const COPY = objectOf({
  member: TEXT,
  address: described(TEXT, "The IP address of the member."),
  value: described(TEXT, "The value of the tag for this copy."),
  port: described(NUMBER, "Omitted if the value is not a port."),
  state: described(oneOf(...COPY_STATES, "down"), "It is 'down' if the member has failed."),
  weight: NUMBER,
  isAtWork: AT_WORK,
  reason: described(
    FAILURE,
    "Why it is failing. Present only if a single service was requested and the member responded.",
  ),
  explanation: described(
    OUTPUT_LINES,
    "The output of its check's 'explain' command. Present only with 'reason'.",
  ),
}, ["port", "isAtWork", "reason", "explanation"]);

const SERVICE = objectOf({ name: TEXT, passing: NUMBER, total: NUMBER, copies: listOf(COPY) });

const ABSENT_MEMBER = objectOf({
  member: TEXT,
  services: listOf(TEXT),
  isRestarting: described(FLAG, "True if a rollout is waiting for it to return. False if it has left."),
});

export const SERVICES = objectOf({
  services: listOf(SERVICE),
  unreported: described(listOf(TEXT), "The live members for which only the passing copies are known."),
  absent: described(
    listOf(ABSENT_MEMBER),
    "Members that had services and are restarting, or that left in the last ten minutes. Omitted if empty.",
  ),
  failedRuns: described(
    listOf(objectOf({ name: TEXT, members: listOf(TEXT) })),
    "Retained events whose last run failed on live members; '' if unknown. Omitted if empty.",
  ),
  failedOmitted: described(
    NUMBER,
    "The number of failed members whose copies are missing from this list. Omitted if none.",
  ),
}, ["absent", "failedRuns", "failedOmitted"]);

export type ListedCopy = Of<typeof COPY>;
export type Service = Of<typeof SERVICE>;
export type Services = Of<typeof SERVICES>;
export type AbsentMember = Of<typeof ABSENT_MEMBER>;
export type FailedRuns = NonNullable<Services["failedRuns"]>[number];
type ServiceMember = Pick<MemberSummary, "name" | "address" | "status" | "tags" | "copies">;

type Gossip = Pick<Overview, "members" | "failedElsewhere" | "failedOmitted" | "writtenAtMs" | "restarting">;

/** How long a member that left is shown as absent. There is no desired copy count, so nothing is missing after that. */
const LEAVE_MS = 600_000;

/** Like {@linkcode servicesOf}, with the absent members and the failed runs. It is the input of `stateOf`. */
export function clusterServices(gossip: Gossip, only = ""): Services {
  const members = knownMembers<MemberSummary>(gossip);
  const found = servicesOf(members, only);
  const absent = absentMembers({ ...gossip, members }, only);
  const failedRuns = failedRunsOf(gossip.members);
  const { failedOmitted } = gossip;
  return {
    ...found,
    ...absent.length > 0 && { absent },
    ...failedRuns.length > 0 && { failedRuns },
    ...failedOmitted !== undefined && { failedOmitted },
  };
}

/**
 * Lists the services and their copies. A member with a service's tag but no health check is in DNS, so it counts as
 * passing. Members that left are ignored.
 * @param only limits the result to this service. Its tag then counts even if no member has a check for it.
 */
export function servicesOf(all: readonly ServiceMember[], only = ""): Services {
  const members = all.filter(isCounted)
    .sort((a, b) => compareBytewise(a.name, b.name));
  const names = only === "" ? checkedServices(members) : new Set([only]);
  const byName = new Map([...names].sort(compareBytewise).map((name) => [name, [] as ListedCopy[]]));
  const ports = new Map<string, number | undefined>();
  for (const member of members) {
    for (const copy of copiesOn(member, names)) {
      if (!ports.has(copy.value)) ports.set(copy.value, portsOf(copy.value)[0]);
      byName.get(copy.service)!.push(listed(member, copy, ports.get(copy.value)));
    }
  }
  const services = Array.from(byName, ([name, copies]) => {
    return {
      name,
      passing: copies.filter(({ state }) => state === "passing").length,
      total: copies.length,
      copies,
    };
  });
  const unreported = members.filter(({ status, copies }) => status === "alive" && copies === undefined);
  return {
    services: services.filter(({ total }) => total > 0),
    unreported: unreported.map(({ name }) => name),
  };
}

/** Counts the copies that {@linkcode clusterServices} would list, by service and state. The services are sorted. */
export function countCopies(gossip: Gossip): Map<string, Map<ListedCopy["state"], number>> {
  const members = knownMembers<MemberSummary>(gossip).filter(isCounted);
  const names = checkedServices(members);
  const counts = new Map(
    [...names].sort(compareBytewise).map((name) => [name, new Map<ListedCopy["state"], number>()]),
  );
  // V8 takes 15 ms to optimize these as nested `for` loops, which is the time of three scrapes among 1,000 members.
  members.forEach((member) =>
    copiesOn(member, names).forEach((copy) => {
      const states = counts.get(copy.service)!;
      const state = stateOn(member, copy);
      states.set(state, 1 + (states.get(state) ?? 0));
    })
  );
  return counts;
}

function absentMembers({ members, writtenAtMs, restarting = [] }: Gossip, only: string): AbsentMember[] {
  const expected = new Set(restarting.map(({ member }) => member));
  const gone = members.filter(({ name, status, statusAtMs }) => {
    const hasLeft = status === "leaving" || status === "left" && writtenAtMs - statusAtMs <= LEAVE_MS;
    return hasLeft || status !== "alive" && expected.has(name);
  });
  if (gone.length === 0) return [];
  const names = only === "" ? checkedServices([...members.filter(isCounted), ...gone]) : new Set([only]);
  return gone.sort((a, b) => compareBytewise(a.name, b.name)).flatMap((member) => {
    const services = [...new Set(copiesOn(member, names).map(({ service }) => service))];
    return services.length === 0
      ? []
      : { member: member.name, services, isRestarting: expected.has(member.name) };
  });
}

export function failedRunsOf(members: readonly MemberSummary[]): FailedRuns[] {
  const runs = members.filter(({ status, failedRuns }) => status === "alive" && failedRuns?.length)
    .flatMap(({ name: member, failedRuns }) => failedRuns!.map((name) => ({ name, member })));
  return Array.from(Map.groupBy(runs, ({ name }) => name), ([name, same]) => {
    return { name, members: same.map(({ member }) => member).sort(compareBytewise) };
  }).sort((a, b) => compareBytewise(a.name, b.name));
}

function isCounted({ status }: ServiceMember): boolean {
  return status === "alive" || status === "failed";
}

/** The names of the services that have a health check on any of these members. */
export function checkedServices(
  members: readonly (Pick<ServiceMember, "copies"> | undefined)[],
): Set<string> {
  const names = new Set<string>();
  for (const member of members) for (const { service } of member?.copies ?? []) names.add(service);
  return names;
}

function copiesOn(
  { tags, copies = [] }: ServiceMember,
  services: ReadonlySet<string>,
): ServiceCopy[] {
  const found = copies.filter(({ service }) => services.has(service));
  for (const service of Object.keys(tags)) {
    if (!services.has(service) || copies.some((copy) => copy.service === service)) continue;
    const ports = portsOf(tags[service]!);
    for (const value of ports.length > 1 ? ports.map(String) : [tags[service]!]) {
      found.push({ service, value, state: "passing", weight: DEFAULT_WEIGHT });
    }
  }
  return found;
}

function stateOn({ status }: ServiceMember, { state }: ServiceCopy): ListedCopy["state"] {
  return status === "failed" ? "down" : state;
}

function listed(member: ServiceMember, copy: ServiceCopy, port: number | undefined): ListedCopy {
  const { value, weight, isAtWork } = copy;
  const [address, state] = [hostOf(member.address), stateOn(member, copy)];
  // Spreading the optional fields would be much slower, and this runs for every copy in the cluster.
  const result: Writable<ListedCopy> = port === undefined
    ? { member: member.name, address, value, state, weight }
    : { member: member.name, address, value, port, state, weight };
  if (isAtWork && member.status === "alive") result.isAtWork = true;
  return result;
}
