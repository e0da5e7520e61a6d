/**
 * Helpers for interpreting and describing connectivity tests between members. Used by the rules that look for blocked
 * links.
 */
import type { Finding } from "../finding.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { durationText, listNames } from "../../base/human_text.ts";

export const overUdp = ({ udpMs }: TestedLink): boolean => udpMs !== undefined;
export const overTcp = ({ tcpMs }: TestedLink): boolean => tcpMs !== undefined;
export const overAny = (test: TestedLink): boolean => overUdp(test) || overTcp(test);

export function stuckProcess(facts: ReportIndex, name: string, evidence: readonly string[]): Finding {
  return {
    code: "process-stuck",
    severity: "error",
    text: `The agent on ${
      facts.describe(name)
    } is not responding in time: its host accepts connections, but the process does not answer them.`,
    evidence,
    advice: "Check whether the process is suspended, or is starved of CPU time.",
    members: [name],
  };
}

/**
 * Describes the results of pings to the member `name`. One sentence names all agents that had the same result.
 * @param by the agent that sent the pings; undefined for all agents.
 */
export function testEvidence(facts: ReportIndex, name: string, by?: string): string[] {
  const tests = facts.tests.filter(({ from, to }) => to === name && (by === undefined || from === by));
  const byResult = Map.groupBy(tests, ({ address, udpMs, tcpMs, tcpError }) => {
    const udp = udpMs === undefined ? "no answer" : `answer in ${durationText(udpMs)}`;
    const tcp = tcpMs === undefined ? tcpError : `answer in ${durationText(tcpMs)}`;
    return `pinged ${name} at ${address}. UDP: ${udp}. TCP: ${tcp}.`;
  });
  return Array.from(byResult, ([result, tests]) => `${listNames(tests.map(({ from }) => from))} ${result}`)
    .slice(0, 3);
}
