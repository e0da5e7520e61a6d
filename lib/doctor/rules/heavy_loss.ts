/**
 * Finds hosts with heavy packet loss. These hosts are often marked as failed, which erases their ping history. This
 * rule therefore relies on connectivity tests instead of past pings.
 */
import { blaming, type Conclusion, membersOf } from "../conclusion.ts";
import { losesTcp, losesUdp, type ReportIndex, type TestedLink } from "../report_index.ts";
import { findCulprits } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { answersLate } from "./late_answers.ts";
import { lossAdvice } from "./loss.ts";

/**
 * Each test records the largest packet that got through. Loss counts as random only if the tests show at least this
 * many different sizes. With a firewall or a wrong MTU, the size is always the same.
 */
const LIMITS_MIN = 2;

/** Later rules ignore the hosts found here, because the loss explains all of their failed links. */
export function heavyLoss(facts: ReportIndex): Conclusion {
  const links = facts.links((test) => !losesUdp(test) && !losesTcp(test));
  // If most links lose packets, the cause is the network as a whole.
  if (links.filter(({ isOk }) => isOk).length < links.length / 2) return { findings: [] };
  const findings: Finding[] = [];
  for (const name of findCulprits(links).culprits.keys()) {
    // Links to hosts that are already blamed say nothing about this host.
    const tests = facts.after({ faultyMembers: membersOf(findings) }).unexplainedTests()
      .filter(({ from, to }) => from === name || to === name);
    if (isErratic(tests, name) && !answersLate(facts, name)) findings.push(finding(facts, name, tests));
  }
  return blaming(findings);
}

function finding(facts: ReportIndex, name: string, tests: readonly TestedLink[]): Finding {
  const [overUdp, overTcp] = [losesUdp, losesTcp].map((loses) => tests.filter(loses).length);
  return {
    code: "packet-loss",
    severity: "warning",
    text: `Many packets to and from ${facts.describe(name)} are being lost.`,
    evidence: [
      `Of ${tests.length} tests between ${name} and other members, ${overUdp} lost packets over UDP, and ${overTcp} over TCP.`,
    ],
    advice: lossAdvice([name]),
    members: [name],
  };
}

/** True if packets are lost at random, both over UDP and over TCP. */
function isErratic(tests: readonly TestedLink[], name: string): boolean {
  const partial = tests.filter((test) => losesUdp(test) && test.udpBytes > 0);
  const limits = new Set(partial.map(({ udpBytes }) => udpBytes));
  const directions = [tests.filter(({ to }) => to === name), tests.filter(({ from }) => from === name)];
  return limits.size >= LIMITS_MIN && directions.some((oneWay) => {
    // A firewall stops all connections at the same step: either when they connect ("dial"), or when they read.
    const steps = new Set(oneWay.filter(losesTcp).map(({ tcpError }) => tcpError.split(" ")[0]));
    return steps.size > 1;
  });
}
