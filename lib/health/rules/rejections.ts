/** Finds members that close connections or reply with errors, when no agent has told the reason. */
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { listNames } from "../text.ts";
import { isRejected, overAny, overTcp, overUdp, testEvidence } from "./link_results.ts";

/** A close is an answer. So later rules, which look for firewalls and stopped processes, ignore these tests. */
export function rejections(facts: ReportIndex): Finding[] {
  const tests = facts.unexplainedTests();
  const rejected = tests.filter(isRejected);
  for (const test of rejected) facts.explainedTests.add(test);
  // An agent with too many connections closes some. That is a fault only if it accepts none.
  const lasting = rejected.filter((test) =>
    !overUdp(test) || !tests.some((other) => other.to === test.to && overTcp(other))
  );
  const byMember = Map.groupBy(lasting, ({ to }) => to);
  if (byMember.size > 1 && !tests.some(overAny)) return [rejectedByAll(facts, [...byMember.keys()].sort())];
  return Array.from(byMember, ([name, own]) => rejecting(facts, name, own));
}

function rejecting(facts: ReportIndex, name: string, tests: readonly TestedLink[]): Finding {
  facts.skippedMembers.add(name);
  const causes = tests.some(overUdp)
    ? "UDP works, so the agent may have too many connections, or a proxy may be in front of it"
    : "The cause can be its label, its key, its allowed_networks, or another program at that address";
  return {
    code: "connection-rejected",
    severity: "error",
    text: `${facts.describe(name)} accepts the connections of ${
      listNames(tests.map(({ from }) => from).sort())
    }, but rejects the pings on them. ${causes}.`,
    evidence: tests.slice(0, 3).flatMap(({ from }) => testEvidence(facts, name, from)),
    advice: advise`Run \`serf doctor\` on ${name}, or read its log. An agent knows why it refuses.`,
    members: [name],
  };
}

function rejectedByAll(facts: ReportIndex, others: readonly string[]): Finding {
  const { name } = facts.self;
  facts.skippedMembers.add(name);
  return {
    code: "connection-rejected",
    severity: "error",
    text: `${listNames(others)} accept the connections of ${
      facts.describe(name)
    }, but reject its pings. The cause can be its label, its key, or their allowed_networks.`,
    evidence: others.slice(0, 3).flatMap((other) => testEvidence(facts, other)),
    advice: advise`Run \`serf doctor\` on ${others[0]!}, or read its log. An agent knows why it refuses.`,
    members: [name],
  };
}
