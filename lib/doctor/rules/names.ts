/** Finds hosts with conflicting names or addresses, and members that advertise the wrong address. */
import { blaming, type Conclusion, membersOf } from "../conclusion.ts";
import { advise, removalAdvice } from "../advice.ts";
import type { ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { durationText, hostOf } from "../../base/human_text.ts";

const RECENT_MS = 600_000;
/** A conflict seen within this time counts as ongoing. Agents detect it again at least once per push/pull. */
const PRESENT_MS = 90_000;
/** How long messages with a member's old address can still arrive after a restart with a new address. */
const MOVE_MS = 60_000;

export function nameConflicts(facts: ReportIndex): Conclusion {
  const findings = new Map<string, Finding>();
  const conflicts = facts.reports.flatMap(({ name: by, startedAtMs, writtenAtMs, nameConflicts }) =>
    nameConflicts.map((conflict) => ({ ...conflict, by, startedAtMs, agoMs: writtenAtMs - conflict.atMs }))
  ).sort((a, b) => a.agoMs - b.agoMs);
  for (const { name, addresses, atMs, by, startedAtMs, agoMs } of conflicts) {
    if (agoMs > RECENT_MS || findings.has(name)) continue;
    // A member that has restarted with a new address does not conflict with itself. It hears of its old address only
    // from other members, so an agent that knows none has met a real rival.
    const hasMoved = by === name
      ? atMs - startedAtMs < MOVE_MS && facts.self.members.some((other) => other.name !== name)
      : facts.member(name)?.address === addresses[1];
    const isRenamed = facts.self.members.some((other) =>
      other.name !== name && other.status === "alive" && addresses.includes(other.address) &&
      facts.self.writtenAtMs - other.statusAtMs <= agoMs + MOVE_MS
    );
    if (hasMoved || isRenamed) continue;
    const isPresent = agoMs <= PRESENT_MS;
    findings.set(name, {
      code: "name-conflict",
      severity: isPresent ? "error" : "warning",
      text: isPresent
        ? `Two hosts use the name ${name}: ${addresses.join(" and ")}.`
        : `Two hosts used the name ${name} ${durationText(agoMs)} ago: ${addresses.join(" and ")}.`,
      evidence: [`${by} received messages about ${name} with both addresses.`],
      advice: isPresent
        ? "Give one of them a different name: set node_name, restart its agent, and join again."
        : "One of the two agents has probably exited since then. If you need both, give one a different node_name, start it, and join again.",
      members: [name],
    });
  }
  const all = [...findings.values()];
  const present = all.filter(({ severity }) => severity === "error");
  return { findings: all, explains: { faultyMembers: membersOf(present) } };
}

/** Finds members that advertise an address at which they cannot be reached. */
export function wrongAddresses(facts: ReportIndex): Conclusion {
  const testsTo = Map.groupBy(facts.tests, ({ to }) => to);
  const findings = facts.self.members.flatMap((member) => {
    const { name, address } = member;
    if (facts.explained.faultyMembers.has(name)) return [];
    const tests = testsTo.get(name) ?? [];
    const isReached = tests.some(({ udpMs, tcpMs }) => udpMs !== undefined || tcpMs !== undefined);
    if (isReached || tests.length === 0) return [];
    const answeredBy = facts.facts.answeredBy[name] ??
      facts.self.members.find((other) =>
        other.name !== name && other.address === address && other.status === "alive"
      )?.name;
    const seenFrom = sourceOf(facts, name, address);
    if (answeredBy === undefined && seenFrom === undefined) return [];
    return answeredBy !== undefined && seenFrom === undefined && member.status === "failed"
      ? [reusedAddress(name, address, answeredBy)]
      : [addressFinding(facts, name, address, answeredBy, seenFrom)];
  });
  return blaming(findings);
}

/**
 * Returns the source address of a member's packets, if its advertised address is probably wrong.
 *
 * If the IP addresses differ, the advertised address is wrong. If only the ports differ, the cause may be NAT, so the
 * advertised address counts as wrong only if its port refuses connections.
 * @returns undefined if the advertised address may be right.
 */
function sourceOf(facts: ReportIndex, name: string, address: string): string | undefined {
  const isPortUnused = facts.isRefusing(name);
  return facts.reports.flatMap(({ members }) => members)
    .filter((member) => member.name === name && member.seenFrom !== "").map(({ seenFrom }) => seenFrom)
    .find((seenFrom) => isPortUnused || hostOf(seenFrom) !== hostOf(address));
}

/** Reports that a new host has taken over a failed member's address, which is common in the cloud. */
function reusedAddress(name: string, address: string, answeredBy: string): Finding {
  return {
    code: "address-taken",
    severity: "warning",
    text: `${name} has failed, and ${answeredBy} now has its address ${address}.`,
    evidence: [],
    advice: `${removalAdvice(name)} If it is still running, fix its 'advertise' option.`,
    members: [name],
  };
}

function addressFinding(
  facts: ReportIndex,
  name: string,
  address: string,
  answeredBy: string | undefined,
  seenFrom: string | undefined,
): Finding {
  return {
    code: answeredBy === undefined ? "address-unreachable" : "address-taken",
    severity: "error",
    text: answeredBy === undefined
      ? `${name} advertises ${address}, but nothing answers there.`
      : `${name} advertises ${address}, but ${answeredBy} answers there.`,
    evidence: seenFrom === undefined ? [] : [`Packets from ${name} have the source address ${seenFrom}.`],
    advice: addressAdvice(facts, name, address, seenFrom),
    members: [name],
  };
}

/** An agent resolves a host name in `advertise` only at startup, so a restart is enough after the address has changed. */
function addressAdvice(
  facts: ReportIndex,
  name: string,
  address: string,
  seenFrom: string | undefined,
): string {
  const setTo = (real: string) => advise`Set 'advertise' to ${real} on ${name}, and restart its agent.`;
  if (seenFrom !== undefined && hostOf(seenFrom) === hostOf(address)) return setTo(seenFrom);
  const real = seenFrom === undefined ? "the host's own address" : hostOf(seenFrom);
  const report = facts.reportOf(name);
  // Other agents cannot fetch a report from a wrong address.
  if (report === undefined) {
    return advise`If 'advertise' on ${name} is a host name that now resolves to ${real}, just restart its agent. ` +
      advise`Otherwise, set 'advertise' to ${real}, and restart it.`;
  }
  if (report.advertisedName === undefined) return setTo(real);
  return advise`Make sure that ${report.advertisedName} resolves to ${real}, and restart the agent on ${name}. ` +
    "It looks up the name in 'advertise' only at startup.";
}
