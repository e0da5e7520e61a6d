/** Reports pairs of members that cannot reach each other, even though both can reach other members. */
import type { Conclusion } from "../conclusion.ts";
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { listNames, portOf } from "../../base/human_text.ts";
import { overTcp, overUdp, testEvidence } from "./link_results.ts";

const NEITHER = "UDP or TCP";
/** The protocols that do not work on some links. */
type Protocols = "UDP" | "TCP" | typeof NEITHER;

/** Returns one finding if all broken links have the same host at one end. Otherwise, returns one for each protocol. */
export function brokenLinks(facts: ReportIndex): Conclusion {
  const links = [...facts.explained.brokenLinks];
  const broken = facts.tests.filter((test) =>
    links.some(({ from, to }) => test.from === from && test.to === to)
  );
  const names = endsOf(broken);
  // With only two members involved, there is no way to tell which one is at fault.
  const shared = names.length > 2
    ? names.find((name) => broken.every(({ from, to }) => from === name || to === name))
    : undefined;
  if (shared !== undefined) return { findings: [aboutHost(facts, shared, broken)] };
  const groups = Map.groupBy(broken, (test) => protocolsOf([test]));
  return { findings: Array.from(groups.values(), (tests) => aboutPairs(facts, tests)) };
}

function aboutHost(facts: ReportIndex, name: string, tests: readonly TestedLink[]): Finding {
  const protocols = protocolsOf(tests);
  const peers = endsOf(tests).filter((end) => end !== name);
  return {
    code: "link-blocked",
    severity: "error",
    text:
      `The links between ${facts.describe(name)} and ${listNames(peers)} do not work over ${protocols}. ` +
      `All broken links have ${name} at one end.`,
    evidence: evidenceOf(facts, tests),
    // A firewall may block just one protocol. If both fail, misrouted packets are the more likely cause.
    advice: protocols === NEITHER
      ? advise`Run \`serf doctor\` on ${name}. Check its netmask, routes and firewall, and whether another host has its IP address.`
      : advise`Run \`serf doctor\` on ${name}. Check that its firewall allows ${protocols} port ${
        portOf(facts.addressOf(name))
      } for these members, in both directions.`,
    members: [name],
  };
}

function aboutPairs(facts: ReportIndex, tests: readonly TestedLink[]): Finding {
  const protocols = protocolsOf(tests);
  const port = portOf(facts.addressOf(tests[0]!.to));
  const pairs = tests.map(({ from, to }) => `${from} to ${to}`);
  return {
    code: "link-blocked",
    severity: "error",
    text: `Some members cannot reach each other over ${protocols}: ${listNames(pairs)}.`,
    evidence: evidenceOf(facts, tests),
    advice: protocols === NEITHER
      ? "Run `serf doctor` on these hosts. Check their netmasks and routes, the firewalls between them, and whether " +
        "another host has one of their IP addresses."
      : advise`Open ${protocols} port ${port} between these hosts in both directions. If it is already open, the link may have heavy packet loss: check again in two minutes.`,
    members: endsOf(tests),
  };
}

function protocolsOf(tests: readonly TestedLink[]): Protocols {
  return tests.every(overTcp) ? "UDP" : tests.every(overUdp) ? "TCP" : NEITHER;
}

function endsOf(tests: readonly TestedLink[]): string[] {
  return [...new Set(tests.flatMap(({ from, to }) => [from, to]))];
}

function evidenceOf(facts: ReportIndex, tests: readonly TestedLink[]): string[] {
  return tests.slice(0, 4).flatMap(({ from, to }) => testEvidence(facts, to, from));
}
