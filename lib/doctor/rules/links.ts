/** Finds members that can be reached over only one protocol, or in only one direction. */
import type { Conclusion } from "../conclusion.ts";
import { advise } from "../advice.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { type Culprits, findCulprits, findOneWayCulprits, type LinkState } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { overTcp, overUdp, stuckProcess, testEvidence } from "./link_results.ts";
import { FILES_ADVICE } from "./local_faults.ts";
import { silentByChance, timedOutByChance } from "./silence.ts";
import { isTimeout, isUnanswered } from "../../base/error_kinds.ts";
import { median } from "../../base/median.ts";
import { listNames, portOf } from "../../base/human_text.ts";

/**
 * A TCP ping must complete two round trips, including the handshake, within 1.5 s. If a UDP round trip takes about half
 * that long, a TCP timeout does not prove that TCP is blocked.
 */
const TCP_ROUND_TRIP_MS_MAX = 700;
/** A member that answers over UDP within this time has ample time to answer over TCP. */
const PROMPT_MS = TCP_ROUND_TRIP_MS_MAX / 2;
/** Round-trip times over the same distance differ by less than this factor. */
const EVENNESS = 1.2;

function noFiles(facts: ReportIndex, name: string): Finding {
  return {
    code: "files-exhausted",
    severity: "error",
    text: `The agent on ${
      facts.describe(name)
    } answers over UDP, but does not answer TCP connections: it probably has no file descriptors left.`,
    evidence: testEvidence(facts, name),
    advice: FILES_ADVICE,
    members: [name],
  };
}

/** Finds members that cannot send or receive over UDP. Marks the remaining failed links as broken. */
export function blockedUdp(facts: ReportIndex): Conclusion {
  const unproven = silentByChance(facts);
  const isLimited = (name: string) => facts.explained.limitedMembers.has(name);
  const links = facts.unexplainedTests()
    .filter((test) => overUdp(test) || !unproven.has(test) && !isLimited(test.from) && !isLimited(test.to))
    .map((test) => ({ from: test.from, to: test.to, isOk: overUdp(test) }));
  const { culprits } = findCulprits(links);
  // A host with any working link is not blocked, so only its failed links are reported.
  const blocked = [...culprits].filter(([name]) =>
    !links.some(({ from, to, isOk }) => isOk && (from === name || to === name))
  );
  const names = new Set(blocked.map(([name]) => name));
  const isExplained = (name: string) => names.has(name) || receivesOnlyReplies(facts, name);
  const brokenLinks = links.filter(({ from, to, isOk }) => !isOk && !names.has(from) && !isExplained(to));
  return {
    findings: blocked.map(([name, peers]) => blockedHost(facts, name, peers)),
    explains: { brokenLinks },
  };
}

/**
 * True if a host accepts no connections, and receives datagrams from only some members. This indicates a stateful
 * firewall, which admits a datagram only if the host has just sent one to that member. {@linkcode blockedTcp} reports
 * these hosts.
 */
function receivesOnlyReplies(facts: ReportIndex, name: string): boolean {
  const tests = facts.unexplainedTests().filter(({ to }) => to === name);
  // Empty if the host never received the request for its report.
  const own = facts.tests.filter(({ from }) => from === name);
  return !facts.explained.lossyMembers.has(name) && tests.some(overUdp) && !tests.every(overUdp) &&
    tests.every((test) => !overTcp(test) && isTimeout(test.tcpError)) &&
    (own.length === 0 || own.some(({ tcpMs }) => tcpMs !== undefined));
}

function blockedHost(facts: ReportIndex, name: string, peers: readonly string[]): Finding {
  const host = facts.describe(name);
  const port = portOf(facts.addressOf(name));
  const sends = facts.hearersOf(name);
  const receives = facts.heardFrom(name);
  const evidence = [`No UDP ping between ${name} and ${listNames(peers)} was answered.`];
  if (sends.length > 0) evidence.push(`${listNames(sends)} received pings from ${name}.`);
  if (receives !== undefined) {
    const received = receives.length === 0 ? "no pings" : `pings from ${listNames(receives)}`;
    evidence.push(`${name} received ${received}.`);
  }
  // A single ping proves nothing, because it may have been in flight when the problem began. Assume that the working
  // direction is the one in which more pings arrived.
  const heard = receives?.length ?? 0;
  const [code, direction, text] = sends.length > 0 && sends.length >= heard
    ? ["udp-inbound-blocked", "inbound", `${host} receives no UDP packets on port ${port}.`] as const
    : heard > 0
    ? ["udp-outbound-blocked", "outbound", `The UDP packets that ${host} sends do not arrive.`] as const
    : [
      "udp-blocked",
      "inbound and outbound",
      `No UDP packets pass between ${host} and the other members.`,
    ] as const;
  return {
    code,
    severity: "error",
    text,
    evidence,
    advice: advise`Open UDP port ${port} for ${direction} packets in the firewall on ${name}.`,
    members: [name],
  };
}

/** Finds members that cannot open or accept connections. Marks the remaining failed links as broken. */
export function blockedTcp(facts: ReportIndex): Conclusion {
  const slow = slowestAnswers(facts.tests);
  // With a member this slow, one lost packet is enough to cause a timeout, so a single failed link proves nothing.
  const answersLate = (name: string) => (slow.get(name) ?? 0) >= PROMPT_MS;
  // If the whole network is slow, agents allow more time for TCP. Latency therefore excuses a timeout only if the link
  // is slower than the links where connections succeed.
  const connectedMs = median(facts.tests.filter(overTcp).map(({ roundTripMs }) => roundTripMs));
  const isTooSlow = ({ to, udpMs = slow.get(to) ?? 0 }: TestedLink) =>
    udpMs >= Math.max(TCP_ROUND_TRIP_MS_MAX, EVENNESS * connectedMs);
  const isOk = (test: TestedLink) => overTcp(test) || isTimeout(test.tcpError) && isTooSlow(test);
  const links = facts.steadyTests(isOk).map((test) => ({
    from: test.from,
    to: test.to,
    isOk: isOk(test),
  }));
  const culprits = findOneWayCulprits(links);
  // A single established connection proves that a host is not blocked in that direction. For the host that opened it,
  // the connection counts even if it was never answered.
  const tests = facts.unexplainedTests();
  const accepting = new Set(tests.filter(overTcp).map(({ to }) => to));
  const opening = new Set(
    tests.filter((test) => overTcp(test) || isUnanswered(test.tcpError)).map(({ from }) => from),
  );
  const without = (names: Culprits, good: ReadonlySet<string>) =>
    new Map([...names].filter(([name]) => !good.has(name)));
  const inbound = without(culprits.inbound, accepting);
  const outbound = without(culprits.outbound, opening);
  const rest = links.filter(({ from, to, isOk }) => !isOk && !inbound.has(to) && !outbound.has(from));
  // A link is not reported as blocked if the host accepted the connection, or if packet loss can explain the timeout.
  const mayBeOpen = ({ from, to }: LinkState) =>
    facts.tests.some((test) =>
      test.from === from && test.to === to && (isUnanswered(test.tcpError) || timedOutByChance(facts, test))
    );
  return {
    findings: [
      ...Array.from(inbound.keys(), (name) => acceptsNoTcp(facts, name, !outbound.has(name))),
      ...Array.from(outbound, ([name, peers]) => cannotConnect(facts, name, peers)),
    ],
    explains: { brokenLinks: rest.filter((link) => !answersLate(link.to) && !mayBeOpen(link)) },
  };
}

/** Works out why none of the TCP connections to a member are answered. */
function acceptsNoTcp(facts: ReportIndex, name: string, canConnect: boolean): Finding {
  const tests = facts.tests.filter(({ to }) => to === name);
  // If most agents get a prompt answer over UDP, the process is running.
  const prompt = tests.filter(({ udpMs = Infinity }) => udpMs < PROMPT_MS);
  if (tests.every((test) => isUnanswered(test.tcpError)) && prompt.length > tests.length / 2) {
    return noFiles(facts, name);
  }
  return tests.some((test) => isUnanswered(test.tcpError))
    ? stuckProcess(facts, name, testEvidence(facts, name))
    : closedForTcp(facts, name, canConnect);
}

/** The longest round trip over UDP to each member, in milliseconds. */
function slowestAnswers(tests: readonly TestedLink[]): ReadonlyMap<string, number> {
  const slowest = new Map<string, number>();
  for (const { to, udpMs = 0 } of tests) slowest.set(to, Math.max(slowest.get(to) ?? 0, udpMs));
  return slowest;
}

function closedForTcp(facts: ReportIndex, name: string, canConnect: boolean): Finding {
  const host = facts.describe(name);
  const port = portOf(facts.addressOf(name));
  // A firewall that admits only replies stays open for UDP as long as the host keeps pinging the others. It then looks
  // like a firewall that blocks only TCP.
  const cause = receivesOnlyReplies(facts, name)
    ? "its firewall allows only replies"
    : "a firewall blocks them, or allows only replies to this host's own packets";
  return {
    code: "tcp-inbound-blocked",
    severity: "error",
    text: canConnect
      ? `${host} accepts no TCP connections on port ${port}: ${cause}.`
      : `${host} accepts no TCP connections on port ${port}.`,
    evidence: testEvidence(facts, name),
    advice: canConnect
      ? advise`Open port ${port} for inbound TCP and UDP in the firewall on ${name}. If it allows only replies, UDP works only ` +
        "with members that this host has just pinged."
      : advise`Open port ${port} for inbound TCP in the firewall on ${name}.`,
    members: [name],
  };
}

export function cannotConnect(facts: ReportIndex, name: string, peers: readonly string[]): Finding {
  const port = portOf(facts.addressOf(name));
  return {
    code: "tcp-outbound-blocked",
    severity: "error",
    text: `${facts.describe(name)} cannot open TCP connections to port ${port} of other members.`,
    evidence: peers.slice(0, 3).flatMap((to) => testEvidence(facts, to, name)),
    advice: advise`Open TCP port ${port} for outbound connections in the firewall on ${name}.`,
    members: [name],
  };
}
