/** Finds members that close connections or reply with errors for no known reason. */
import { type Conclusion, membersOf } from "../conclusion.ts";
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { isRejectedByPeer } from "../../base/error_kinds.ts";
import { listNames } from "../../base/human_text.ts";
import { overAny, overTcp, overUdp, testEvidence } from "./link_results.ts";

/**
 * Closing a connection is a form of reply, so later rules, which look for firewalls and stopped processes, ignore these
 * tests.
 */
export function rejections(facts: ReportIndex): Conclusion {
  const tests = facts.unexplainedTests();
  const rejected = tests.filter((test) => isRejectedByPeer(test.tcpError));
  // An agent with too many connections closes some of them. That is a problem only if it accepts none.
  const lasting = rejected.filter((test) =>
    !overUdp(test) || !tests.some((other) => other.to === test.to && overTcp(other))
  );
  const byMember = Map.groupBy(lasting, ({ to }) => to);
  const findings = byMember.size > 1 && !tests.some(overAny)
    ? [rejectedByAll(facts, [...byMember.keys()].sort())]
    : Array.from(byMember, ([name, own]) => rejecting(facts, name, own));
  return { findings, explains: { tests: rejected, faultyMembers: membersOf(findings) } };
}

function rejecting(facts: ReportIndex, name: string, tests: readonly TestedLink[]): Finding {
  const causes = tests.some(overUdp)
    ? "UDP works, so the agent may have too many connections, or a proxy may be in front of it"
    : "The cause may be its label, its key, its allowed_networks, or another program at that address";
  return {
    code: "connection-rejected",
    severity: "error",
    text: `${facts.describe(name)} accepts connections from ${
      listNames(tests.map(({ from }) => from).sort())
    }, but rejects their pings. ${causes}.`,
    evidence: tests.slice(0, 3).flatMap(({ from }) => testEvidence(facts, name, from)),
    advice: advise`Run \`serf doctor\` on ${name}, or read its log, to see why it rejects them.`,
    members: [name],
  };
}

function rejectedByAll(facts: ReportIndex, others: readonly string[]): Finding {
  const { name } = facts.self;
  return {
    code: "connection-rejected",
    severity: "error",
    text: `${listNames(others)} accept connections from ${
      facts.describe(name)
    }, but reject its pings. The cause may be its label, its key, or their allowed_networks.`,
    evidence: others.slice(0, 3).flatMap((other) => testEvidence(facts, other)),
    advice: advise`Run \`serf doctor\` on ${others[0]!}, or read its log, to see why it rejects them.`,
    members: [name],
  };
}
