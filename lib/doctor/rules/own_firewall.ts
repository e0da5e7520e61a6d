/**
 * Finds hosts whose own firewall refuses the agent's packets. The sender's system reports that as an error, so this rule
 * can name the host even in a cluster of two, where the pings alone would point to the other end.
 */
import { isSendForbidden, isUnanswered } from "../../base/error_kinds.ts";
import { listNames, portOf } from "../../base/human_text.ts";
import { advise } from "../advice.ts";
import type { Conclusion } from "../conclusion.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { overAny, overTcp, overUdp } from "./link_results.ts";
import { cannotConnect } from "./links.ts";
import { adviceIfFailed } from "./unreachable.ts";

export function ownFirewalls(facts: ReportIndex): Conclusion {
  const tests = facts.unexplainedTests();
  const refused = tests.filter((test) => !overUdp(test) && isSendForbidden(test.udpError ?? ""));
  const hosts = [...Map.groupBy(refused, ({ from }) => from)];
  // The firewall also refuses the answers to pings from the blocked peers, even if the host has not tested them all.
  const isAffected = (name: string, peer: string) =>
    refused.some(({ from }) => from === name) &&
    (refused.some(({ from, to }) => from === name && to === peer) ||
      !tests.some((test) => test.from === name && overUdp(test)));
  const unanswered = tests.filter((test) => !overUdp(test) && isAffected(test.to, test.from));
  return {
    findings: hosts.flatMap((
      [name, own],
    ) => [udpFinding(facts, name, own), ...tcpFindings(facts, name, own)]),
    explains: { tests: [...refused, ...unanswered] },
  };
}

function udpFinding(facts: ReportIndex, name: string, refused: readonly TestedLink[]): Finding {
  const peers = refused.map(({ to }) => to).sort();
  return {
    code: "udp-outbound-blocked",
    severity: "error",
    text: `${facts.describe(name)} cannot send UDP packets to ${
      listNames(peers)
    }: its own firewall refuses them.`,
    evidence: refused.slice(0, 3).map(({ to, udpError }) => `${name} pinged ${to}: ${udpError}.`),
    advice:
      advise`Allow outbound UDP and TCP to port ${
        portOf(refused[0]!.address)
      } in the firewall on ${name}. Check its inbound rules too. If no rule blocks the packets, check \`dmesg\` for a full conntrack table.` +
      adviceIfFailed(facts, peers),
    members: [name],
  };
}

/** The later rules judge the host's connections, unless this rule has explained all of its tests. */
function tcpFindings(facts: ReportIndex, name: string, refused: readonly TestedLink[]): Finding[] {
  const own = facts.unexplainedTests().filter(({ from }) => from === name);
  if (own.some((test) => !refused.includes(test) || overTcp(test) || isUnanswered(test.tcpError))) return [];
  // A connection that the firewall blocks looks like one to a dead peer.
  const running = refused.map(({ to }) => to).filter((peer) =>
    facts.hearersOf(peer).length > 0 || facts.tests.some((test) => test.to === peer && overAny(test))
  );
  return running.length === 0 ? [] : [cannotConnect(facts, name, running)];
}
