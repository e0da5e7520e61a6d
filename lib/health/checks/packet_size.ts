import type { CheckedLink, ReportIndex } from "../report_index.ts";
import { advise } from "../advice.ts";
import { findOneWayCulprits } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { listNames } from "../text.ts";
import { lateMembers } from "./late_answers.ts";

/**
 * Finds members and links that lose large UDP packets. Each ping tests only one direction, because its ack is small.
 */
export function droppedPackets(facts: ReportIndex): Finding[] {
  const answered = facts.steadyChecks((check) => !losesLargePackets(check))
    .filter(({ udpMs }) => udpMs !== undefined);
  // The pings to a busy process fill its socket. Then any of them can be lost.
  const busy = lateMembers(facts, answered.filter(losesLargePackets).map(({ to }) => to));
  const isClear = (name: string) => !busy.has(name) && !facts.limitedMembers.has(name);
  const checks = answered.filter(({ from, to }) => isClear(from) && isClear(to));
  const { inbound, outbound, rest } = findOneWayCulprits(
    checks.map((check) => ({ from: check.from, to: check.to, isOk: !losesLargePackets(check) })),
  );
  const findings = [...new Set([...inbound.keys(), ...outbound.keys()])].map((name) => {
    const host = facts.describe(name);
    const where = !inbound.has(name)
      ? `from ${host}`
      : outbound.has(name)
      ? `to and from ${host}`
      : `to ${host}`;
    const short = checks.filter((check) =>
      losesLargePackets(check) && (check.to === name || check.from === name)
    );
    return finding(name, where, short);
  });
  // One direction can lose a packet by chance. So two members are reported only if both directions lose large packets.
  const pairs = rest.filter(({ from, to }) =>
    from < to && rest.some((other) => other.from === to && other.to === from)
  );
  return [
    ...findings,
    ...pairs.map(({ from, to }) => {
      const short = checks.filter((check) => check.from === from && check.to === to);
      return finding(from, `between ${facts.describe(from)} and ${facts.describe(to)}`, short);
    }),
  ];
}

function losesLargePackets({ udpBytes, udpBytesMax }: CheckedLink): boolean {
  return udpBytes < udpBytesMax;
}

/**
 * Creates the finding about lost packets.
 * @param short the results of pings in which small packets were answered, but large packets were not.
 */
function finding(name: string, where: string, short: readonly CheckedLink[]): Finding {
  const bytes = Math.min(...short.map(({ udpBytes }) => udpBytes));
  const peers = [...new Set(short.map(({ from, to }) => from === name ? to : from))];
  return {
    code: "large-packets-dropped",
    severity: "error",
    text: `Large UDP packets ${where} are lost: ${bytes} bytes pass, ${short[0]!.udpBytesMax} do not.`,
    evidence: [`Measured between ${name} and ${listNames(peers)}.`],
    advice:
      advise`Set the MTU of the network interface on ${name} to what the network carries, or let the firewall pass fragments ` +
      "and ICMP.",
    members: [name],
  };
}
