/** The services of a cluster, from the member list of one agent. See checks.md. */
import { compareBytewise } from "../base/go_text.ts";
import { described, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { COPY_STATES, DEFAULT_WEIGHT, portsOf, type ServiceCopy } from "../base/service_copy.ts";
import type { MemberReport } from "./report.ts";
import { hostOf, listNames } from "./text.ts";
import { FAILURE, OUTPUT_LINES } from "../base/guest_view.ts";

const COPY = objectOf({
  member: TEXT,
  address: described(TEXT, "The IP address of the member."),
  value: described(TEXT, "The value of the tag for this copy."),
  port: described(NUMBER, "Missing if the value is no port."),
  state: described(oneOf(...COPY_STATES, "down"), "It is 'down' if the member has failed."),
  weight: NUMBER,
  reason: described(FAILURE, "Why it fails. Only if one service was asked for, and the member has answered."),
  explanation: described(
    OUTPUT_LINES,
    "What the command 'explain' of its check has printed. Only with 'reason'.",
  ),
}, ["port", "reason", "explanation"]);

const SERVICE = objectOf({ name: TEXT, passing: NUMBER, total: NUMBER, copies: listOf(COPY) });

export const SERVICES = objectOf({
  services: listOf(SERVICE),
  unreported: described(listOf(TEXT), "The live members of which only the passing copies are known."),
});

export type ListedCopy = Of<typeof COPY>;
export type Service = Of<typeof SERVICE>;
export type Services = Of<typeof SERVICES>;
type ServiceMember = Pick<MemberReport, "name" | "address" | "status" | "tags" | "copies">;

/** For one member, and for several. */
const STATE_TEXTS: Readonly<Record<Exclude<ListedCopy["state"], "passing">, readonly [string, string]>> = {
  failing: ["fails", "fail"],
  down: ["is down", "are down"],
  drained: ["is drained", "are drained"],
  unknown: ["has no result yet", "have no result yet"],
  standby: ["stands by", "stand by"],
};

/**
 * A member that has the tag of a service without a check is in DNS, so it counts as passing. One that left does not count.
 * @param only the name of a service. With it, the tag counts even if no member has a check for it.
 */
export function servicesOf(all: readonly ServiceMember[], only = ""): Services {
  const members = all.filter(({ status }) => status === "alive" || status === "failed")
    .sort((a, b) => compareBytewise(a.name, b.name));
  const names = only === ""
    ? members.flatMap(({ copies = [] }) => copies.map(({ service }) => service))
    : [only];
  const byName = new Map(names.sort(compareBytewise).map((name) => [name, [] as ListedCopy[]]));
  for (const member of members) {
    for (const copy of copiesOn(member)) byName.get(copy.service)?.push(listed(member, copy));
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

/** True if no copy passes, and that is neither maintenance nor the start of the agents. */
export function isDown({ passing, copies }: Service): boolean {
  return passing === 0 && copies.some(({ state }) => state !== "drained" && state !== "unknown");
}

/** Such as `web1 fails, web2 is drained`. A copy has its value if its member has several. */
export function troubleText({ copies }: Service): string {
  const byMember = Map.groupBy(copies, ({ member }) => member);
  return Object.entries(STATE_TEXTS).flatMap(([state, [one, several]]) => {
    const names = copies.filter((copy) => copy.state === state).map(({ member, value }) => {
      return byMember.get(member)!.every((copy) => copy.state === state) ? member : `${member}:${value}`;
    });
    const unique = [...new Set(names)];
    return unique.length === 0 ? [] : `${listNames(unique)} ${unique.length === 1 ? one : several}`;
  }).join(", ");
}

function copiesOn({ tags, copies = [] }: ServiceMember): ServiceCopy[] {
  const checked = new Set(copies.map(({ service }) => service));
  const plain = Object.entries(tags).filter(([key]) => !checked.has(key)).flatMap(([service, text]) => {
    const ports = portsOf(text);
    const values = ports.length > 1 ? ports.map(String) : [text];
    return values.map((value) => ({ service, value, state: "passing", weight: DEFAULT_WEIGHT } as const));
  });
  return [...copies, ...plain];
}

function listed({ name, address, status }: ServiceMember, { value, state, weight }: ServiceCopy): ListedCopy {
  const [port] = portsOf(value);
  return {
    member: name,
    address: hostOf(address),
    value,
    ...port !== undefined && { port },
    state: status === "failed" ? "down" : state,
    weight,
  };
}
