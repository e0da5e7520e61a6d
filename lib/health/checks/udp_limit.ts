/** Finds hosts with a limit for UDP: a part of the packets is lost, but TCP loses nothing. */
import { advise } from "../advice.ts";
import type { CheckedLink, ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { listNames } from "../text.ts";
import { answersLate } from "./late_answers.ts";

/** The number of members to which a host must have lost UDP packets. */
const PEERS_MIN = 3;
/** All networks carry packets of this size. So a lost one was not too large. */
const SMALL_BYTES = 576;
const SMALL_PEERS_MIN = 2;
/** The shortest time after which Linux sends a lost packet of a TCP connection again. */
export const RESEND_MS = 180;

/** True if the connection took longer than the network explains. Then a packet of it was lost. */
export function hasResent({ roundTripMs, tcpMs = 0 }: CheckedLink): boolean {
  return tcpMs > 2 * roundTripMs + RESEND_MS;
}

/**
 * The pings of a check are sent at once. A limit drops some of them, to different members each time. The host is the one
 * that all these links have in common.
 */
export function limitedUdp(facts: ReportIndex): Finding[] {
  const checks = facts.unexplainedChecks();
  const names = [...new Set(checks.flatMap(({ from, to }) => [from, to]))];
  return names.flatMap((name) => {
    const own = checks.filter(({ from, to }) => from === name || to === name);
    const peerOf = ({ from, to }: CheckedLink) => from === name ? to : from;
    const short = own.filter((check) => check.udpBytes < check.udpBytesMax || check.udpMs === undefined);
    const peers = [...new Set(short.map(peerOf))];
    const isTcpGood = own.every((check) => check.tcpMs !== undefined && !hasResent(check));
    // A wrong MTU has the same limit on each link, or another one on each path. But all small packets pass.
    const sizes = new Set(short.map(({ udpBytes }) => udpBytes));
    // A peer that loses packets itself explains its own small ones, but not those of others.
    const smallPeers = new Set(short.filter(({ udpBytes }) => udpBytes < SMALL_BYTES).map(peerOf));
    const isBlocked = own.every(({ udpMs }) => udpMs === undefined);
    const isCommon = peers.every((peer) =>
      checks.every((check) =>
        check.udpMs !== undefined || ![check.from, check.to].includes(peer) || own.includes(check)
      )
    );
    if (
      peers.length < PEERS_MIN || sizes.size < 2 && !isErratic(name, own) ||
      smallPeers.size < SMALL_PEERS_MIN || !isTcpGood ||
      isBlocked || !isCommon
    ) {
      return [];
    }
    // A limit does not delay the packets that it passes.
    if (answersLate(facts, name)) return [];
    facts.limitedMembers.add(name);
    return [limitFinding(facts, name, [
      `${short.length} of ${own.length} checks between ${name} and others lost UDP packets, also small ones.`,
      `All ${own.length} connections over TCP were fast.`,
      `The lost packets were between ${name} and ${listNames(peers)}.`,
    ])];
  });
}

/**
 * True if no rule explains which checks got no answer at all: some from the host, some to it, and one on a link that
 * worked for the check from the other side. This happens if one check uses up the limit.
 */
function isErratic(name: string, checks: readonly CheckedLink[]): boolean {
  const silent = checks.filter(({ udpMs }) => udpMs === undefined);
  const worksBack = ({ from, to }: CheckedLink) =>
    checks.some((back) => back.from === to && back.to === from && back.udpMs !== undefined);
  return silent.some(({ from }) => from === name) && silent.some(({ to }) => to === name) &&
    silent.some(worksBack);
}

export function limitFinding(facts: ReportIndex, name: string, evidence: readonly string[]): Finding {
  return {
    code: "udp-limited",
    severity: "error",
    text: `Only a part of the UDP packets to and from ${facts.describe(name)} arrives, but TCP works.`,
    evidence,
    advice:
      advise`Look for a limit of UDP packets per second, or rules for single hosts, in the firewall of ${name}.`,
    members: [name],
  };
}
