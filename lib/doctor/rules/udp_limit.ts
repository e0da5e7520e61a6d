/** Finds hosts whose firewall limits the UDP packet rate. Such a firewall drops some UDP packets, but passes TCP. */
import { type Conclusion, membersOf } from "../conclusion.ts";
import { advise } from "../advice.ts";
import { hasResent, losesUdp, type ReportIndex, type TestedLink } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { listNames } from "../../base/human_text.ts";
import { answersLate } from "./late_answers.ts";

/** A host is reported only if it has lost UDP packets on its links to at least this many members. */
const PEERS_MIN = 3;
/** Every network can carry packets of this size, so losing one cannot be an MTU problem. */
const SMALL_BYTES = 576;
/** Small packets must have been lost on the links to at least this many members. */
const SMALL_PEERS_MIN = 2;

/**
 * A test sends all its pings at once, so a rate limit drops some of them, on different links each time. The
 * rate-limited host is the one that all these links have in common.
 */
export function limitedUdp(facts: ReportIndex): Conclusion {
  const tests = facts.unexplainedTests();
  const names = [...new Set(tests.flatMap(({ from, to }) => [from, to]))];
  const shortCount = tests.filter(losesUdp).length;
  const findings = names.flatMap((name) => {
    const own = tests.filter(({ from, to }) => from === name || to === name);
    const peerOf = ({ from, to }: TestedLink) => from === name ? to : from;
    const short = own.filter(losesUdp);
    const peers = [...new Set(short.map(peerOf))];
    const fast = own.filter((test) => !hasResent(test)).length;
    // Tolerate some slow connections, because the host may be busy. Tolerate none if other links also lose packets,
    // because the peers may then be the cause.
    const fastMin = short.length === shortCount ? own.length / 2 : own.length;
    const isTcpGood = own.every(({ tcpMs }) => tcpMs !== undefined) && fast >= fastMin;
    // A wrong MTU can also produce different size limits on different links, but it never drops small packets.
    const sizes = new Set(short.map(({ udpBytes }) => udpBytes));
    // Losing small packets on just one link proves nothing, because the peer may be the cause.
    const smallPeers = new Set(short.filter(({ udpBytes }) => udpBytes < SMALL_BYTES).map(peerOf));
    const isBlocked = own.every(({ udpMs }) => udpMs === undefined);
    const isCommon = peers.every((peer) =>
      tests.every((test) =>
        test.udpMs !== undefined || ![test.from, test.to].includes(peer) || own.includes(test)
      )
    );
    if (
      peers.length < PEERS_MIN || sizes.size < 2 && !isErratic(name, own) ||
      smallPeers.size < SMALL_PEERS_MIN || !isTcpGood ||
      isBlocked || !isCommon
    ) {
      return [];
    }
    // A rate limit doesn't delay the packets that it lets through.
    if (answersLate(facts, name)) return [];
    return [limitFinding(facts, name, [
      `${short.length} of ${own.length} tests between ${name} and other members lost UDP packets, including small ones.`,
      `All ${own.length} TCP connections ${fast === own.length ? "were fast" : "worked"}.`,
      `The lost packets were between ${name} and ${listNames(peers)}.`,
    ])];
  });
  return { findings, explains: { limitedMembers: membersOf(findings) } };
}

/**
 * True if no static firewall rule explains the unanswered tests: some are outbound, some are inbound, and at least one
 * is on a link that worked in the opposite direction. This happens when a single test exhausts the rate limit.
 */
function isErratic(name: string, tests: readonly TestedLink[]): boolean {
  const silent = tests.filter(({ udpMs }) => udpMs === undefined);
  const worksBack = ({ from, to }: TestedLink) =>
    tests.some((back) => back.from === to && back.to === from && back.udpMs !== undefined);
  return silent.some(({ from }) => from === name) && silent.some(({ to }) => to === name) &&
    silent.some(worksBack);
}

export function limitFinding(facts: ReportIndex, name: string, evidence: readonly string[]): Finding {
  return {
    code: "udp-limited",
    severity: "error",
    text: `Only some of the UDP packets to and from ${facts.describe(name)} arrive, but TCP works.`,
    evidence,
    advice:
      advise`Check the firewall on ${name} for a UDP rate limit, and for rules that apply to individual hosts.`,
    members: [name],
  };
}
