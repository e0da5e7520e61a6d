/** Reports links that are broken although both of their ends reach other members. */
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { CheckedLink, ReportIndex } from "../report_index.ts";
import { listNames, portOf } from "../text.ts";
import { checkEvidence, overTcp, overUdp } from "./link_results.ts";

const NEITHER = "UDP or TCP";
/** The protocols that do not work on some links. */
type Protocols = "UDP" | "TCP" | typeof NEITHER;

/** Returns one finding if all broken links have the same host at one end. Otherwise, returns one for each protocol. */
export function brokenLinks(facts: ReportIndex): Finding[] {
  const broken = facts.checks.filter((check) =>
    facts.brokenLinks.some(({ from, to }) => check.from === from && check.to === to)
  );
  const names = endsOf(broken);
  // With only two members, nothing tells which of them is the cause.
  const shared = names.length > 2
    ? names.find((name) => broken.every(({ from, to }) => from === name || to === name))
    : undefined;
  if (shared !== undefined) return [aboutHost(facts, shared, broken)];
  const groups = Map.groupBy(broken, (check) => protocolsOf([check]));
  return Array.from(groups.values(), (checks) => aboutPairs(facts, checks));
}

function aboutHost(facts: ReportIndex, name: string, checks: readonly CheckedLink[]): Finding {
  const protocols = protocolsOf(checks);
  const peers = endsOf(checks).filter((end) => end !== name);
  return {
    code: "link-blocked",
    severity: "error",
    text: `The links of ${facts.describe(name)} with ${listNames(peers)} do not work over ${protocols}. ` +
      `All broken links have ${name} at one end.`,
    evidence: evidenceOf(facts, checks),
    // A firewall can block one protocol alone. If both fail, the packets more often go to the wrong place.
    advice: protocols === NEITHER
      ? advise`Run \`serf doctor\` on ${name}. Check its netmask, routes and firewall, and whether another host has its IP address.`
      : advise`Run \`serf doctor\` on ${name}. Check that its firewall opens ${protocols} port ${
        portOf(facts.addressOf(name))
      } for these members, in both directions.`,
    members: [name],
  };
}

function aboutPairs(facts: ReportIndex, checks: readonly CheckedLink[]): Finding {
  const protocols = protocolsOf(checks);
  const port = portOf(facts.addressOf(checks[0]!.to));
  const pairs = checks.map(({ from, to }) => `${from} to ${to}`);
  return {
    code: "link-blocked",
    severity: "error",
    text: `Some members do not reach each other over ${protocols}: ${listNames(pairs)}.`,
    evidence: evidenceOf(facts, checks),
    advice: protocols === NEITHER
      ? "Run `serf doctor` on these hosts. Check their netmasks and routes, the firewalls between them, and whether " +
        "another host has one of their IP addresses."
      : advise`Open ${protocols} port ${port} between these hosts in both directions.`,
    members: endsOf(checks),
  };
}

function protocolsOf(checks: readonly CheckedLink[]): Protocols {
  return checks.every(overTcp) ? "UDP" : checks.every(overUdp) ? "TCP" : NEITHER;
}

function endsOf(checks: readonly CheckedLink[]): string[] {
  return [...new Set(checks.flatMap(({ from, to }) => [from, to]))];
}

function evidenceOf(facts: ReportIndex, checks: readonly CheckedLink[]): string[] {
  return checks.slice(0, 4).flatMap(({ from, to }) => checkEvidence(facts, to, from));
}
