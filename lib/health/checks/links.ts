/** Finds members that cannot be reached, or that can be reached only over one protocol or in one direction. */
import { advise, removalAdvice } from "../advice.ts";
import { type CheckedLink, isRefused, type ReportIndex } from "../report_index.ts";
import { type Culprits, findCulprits, findOneWayCulprits } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { FILES_ADVICE } from "./local_faults.ts";
import { silentByChance } from "./silence.ts";
import { median } from "../median.ts";
import { durationText, listNames, portOf } from "../text.ts";

const overUdp = ({ udpMs }: CheckedLink) => udpMs !== undefined;
/**
 * A ping over TCP has 1.5 s for two round trips, because the connection needs one. If a round trip over UDP takes about
 * half of this time, a timeout over TCP does not prove that TCP is blocked.
 */
const TCP_ROUND_TRIP_MS_MAX = 700;
/** The round trips of links that are equally long differ by less than this factor. */
const EVENNESS = 1.2;
const overTcp = ({ tcpMs }: CheckedLink) => tcpMs !== undefined;
/** A process that answers a ping so soon is not stuck. */
const PROMPT_MS = 100;
/** The members of a group are declared failed within this time after a cut. */
const TOGETHER_MS = 30_000;
const overAny = (check: CheckedLink) => overUdp(check) || overTcp(check);
/** True if the host has accepted the TCP connection, but the agent has not answered. */
const isUnanswered = ({ tcpError }: CheckedLink) => /^(read|EOF|i\/o)/.test(tcpError);

/** Finds members that answered no ping of any agent. The agents send pings over UDP and over TCP. */
export function unreachable(facts: ReportIndex): Finding[] {
  const { self } = facts;
  const checks = facts.unexplainedChecks();
  const targets = [...new Set(checks.map(({ to }) => to))];
  const silent = targets.filter((name) => !checks.some((check) => check.to === name && overAny(check)));
  const ended = silent.filter((name) => checks.some((check) => check.to === name && isRefused(check)));
  const reached = targets.filter((name) => !silent.includes(name) && name !== self.name);
  // If this host reaches nobody, the others are innocent.
  const known = reached.length === 0
    ? []
    : silent.filter((name) => !ended.includes(name) && hasOwnCause(facts, name));
  const lost = silent.filter((name) => !ended.includes(name) && !known.includes(name));
  for (const name of ended) facts.skippedMembers.add(name);
  for (const name of known) facts.skippedMembers.add(name);
  const findings = [
    ...ended.map((name) => endedProcess(facts, name)),
    ...known.map((name) => lostHost(facts, name)),
  ];
  // True if this host receives packets, but its own packets do not arrive. Later checks of UDP and TCP report this
  // problem.
  const isMute = lost.length > 1 && reached.length === 0 && facts.heardFrom(self.name)!.length > 0;
  if (lost.length === 0 || isMute) return findings;
  for (const name of lost) facts.skippedMembers.add(name);
  if (reached.length === 0 && ended.length === 0 && lost.length > 1) {
    facts.skippedMembers.add(self.name);
    return [isolated(facts, lost)];
  }
  if (lost.length > 1 && haveFailedTogether(facts, lost)) {
    return [...findings, partition(facts, lost, [self.name, ...reached])];
  }
  return [...findings, ...lost.map((name) => lostHost(facts, name))];
}

/** True if the host has accepted connections, or if its own pings arrive. Then the network to it is not cut. */
function hasOwnCause(facts: ReportIndex, name: string): boolean {
  return facts.hearersOf(name).length > 0 ||
    facts.checks.some((check) => check.to === name && isUnanswered(check));
}

/** A cut separates all members at once. Members that failed at different times have different causes. */
function haveFailedTogether(facts: ReportIndex, names: readonly string[]): boolean {
  const times = names.map((name) => facts.member(name)!).filter(({ status }) => status === "failed")
    .map(({ statusAtMs }) => statusAtMs);
  return times.length < names.length || Math.max(...times) - Math.min(...times) <= TOGETHER_MS;
}

function endedProcess(facts: ReportIndex, name: string): Finding {
  return {
    code: "process-ended",
    severity: "error",
    text: `The agent on ${facts.describe(name)} does not run: its host refuses connections.`,
    evidence: [...statusEvidence(facts, name), ...checkEvidence(facts, name)],
    advice: `Start it. ${removalAdvice(name)}`,
    members: [name],
  };
}

function isolated(facts: ReportIndex, lost: readonly string[]): Finding {
  return {
    code: "isolated",
    severity: "error",
    text: `${
      facts.describe(facts.self.name)
    } reaches none of the ${lost.length} other members that it knows.`,
    evidence: lost.slice(0, 3).flatMap((name) => checkEvidence(facts, name)),
    advice: advise`Check the network of this host, and that UDP and TCP port ${
      portOf(facts.self.address)
    } are open in both directions.`,
    members: [facts.self.name],
  };
}

function partition(facts: ReportIndex, lost: readonly string[], reached: readonly string[]): Finding {
  return {
    code: "partition",
    severity: "error",
    text: `${listNames(reached)} cannot reach ${
      listNames(lost)
    }: the network between them is cut, or these hosts are down.`,
    evidence: lost.slice(0, 8).flatMap((name) => statusEvidence(facts, name)),
    advice: "Check the network between the two groups. Run `serf doctor` on a member of the other group too.",
    members: lost,
  };
}

function lostHost(facts: ReportIndex, name: string): Finding {
  const hearers = facts.hearersOf(name);
  const evidence = [...statusEvidence(facts, name), ...checkEvidence(facts, name)];
  const host = facts.describe(name), port = portOf(facts.addressOf(name));
  // Who accepts connections does receive something.
  const isStuck = facts.checks.some((check) => check.to === name && isUnanswered(check));
  if (hearers.length > 0 && !isStuck) {
    return {
      code: "inbound-blocked",
      severity: "error",
      text:
        `${host} receives nothing on port ${port}, neither over UDP nor over TCP, but its own packets arrive.`,
      evidence: [`${listNames(hearers)} received pings of ${name}.`, ...evidence],
      advice: advise`Open port ${port} for inbound UDP and TCP in the firewall of ${name}.`,
      members: [name],
    };
  }
  if (isStuck) return stuckProcess(facts, name, evidence);
  return {
    code: "host-unreachable",
    severity: "error",
    text: `${host} cannot be reached: neither over UDP nor over TCP.`,
    evidence,
    advice:
      advise`Check that the host runs, that it has this address and the right netmask, and that UDP and TCP port ${port} are open.`,
    members: [name],
  };
}

function stuckProcess(facts: ReportIndex, name: string, evidence: readonly string[]): Finding {
  return {
    code: "process-stuck",
    severity: "error",
    text: `The agent on ${
      facts.describe(name)
    } does not respond in time: its host accepts connections, but the process does not answer them.`,
    evidence,
    advice: "Look whether the process is stopped, or has too little processor time.",
    members: [name],
  };
}

function noFiles(facts: ReportIndex, name: string): Finding {
  return {
    code: "files-exhausted",
    severity: "error",
    text: `The agent on ${
      facts.describe(name)
    } answers over UDP, but takes no TCP connections: it probably has no file descriptors left.`,
    evidence: checkEvidence(facts, name),
    advice: FILES_ADVICE,
    members: [name],
  };
}

/** Finds members that cannot send or receive over UDP, and pairs of members that cannot reach each other over UDP. */
export function blockedUdp(facts: ReportIndex): Finding[] {
  const unproven = silentByChance(facts);
  const isLimited = (name: string) => facts.limitedMembers.has(name);
  const links = facts.unexplainedChecks()
    .filter((check) =>
      overUdp(check) || !unproven.has(check) && !isLimited(check.from) && !isLimited(check.to)
    )
    .map((check) => ({ from: check.from, to: check.to, isOk: overUdp(check) }));
  const { culprits } = findCulprits(links);
  // A host with a good link is not blocked. Then only its failed links are reported.
  const blocked = [...culprits].filter(([name]) =>
    !links.some(({ from, to, isOk }) => isOk && (from === name || to === name))
  );
  const names = new Set(blocked.map(([name]) => name));
  const isExplained = (name: string) => names.has(name) || receivesOnlyReplies(facts, name);
  return [
    ...blocked.map(([name, peers]) => blockedHost(facts, name, peers)),
    ...blockedLinks(
      facts,
      "UDP",
      links.filter(({ from, to, isOk }) => !isOk && !names.has(from) && !isExplained(to)),
    ),
  ];
}

/**
 * True if a host accepts no connections, and gets datagrams from some members only. Its firewall lets those pass to whom
 * the host has sent one shortly before. {@linkcode blockedTcp} reports it.
 */
function receivesOnlyReplies(facts: ReportIndex, name: string): boolean {
  const checks = facts.unexplainedChecks().filter(({ to }) => to === name);
  // The request for its own report may not have arrived.
  const own = facts.checks.filter(({ from }) => from === name);
  return !facts.lossyMembers.has(name) && checks.some(overUdp) && !checks.every(overUdp) &&
    checks.every(({ tcpMs, tcpError }) => tcpMs === undefined && tcpError.includes("i/o timeout")) &&
    (own.length === 0 || own.some(({ tcpMs }) => tcpMs !== undefined));
}

function blockedHost(facts: ReportIndex, name: string, peers: readonly string[]): Finding {
  const host = facts.describe(name), port = portOf(facts.addressOf(name));
  const sends = facts.hearersOf(name), receives = facts.heardFrom(name);
  const evidence = [`No ping over UDP between ${name} and ${listNames(peers)} was answered.`];
  if (sends.length > 0) evidence.push(`${listNames(sends)} received pings of ${name}.`);
  if (receives !== undefined) {
    const received = receives.length === 0 ? "no pings" : `pings of ${listNames(receives)}`;
    evidence.push(`${name} received ${received}.`);
  }
  // A packet can have been on its way when the fault began. So the direction in which more members were heard works.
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
    advice: advise`Open UDP port ${port} for ${direction} packets in the firewall of ${name}.`,
    members: [name],
  };
}

/** Finds members that cannot open or accept TCP connections, and pairs of members that cannot connect to each other. */
export function blockedTcp(facts: ReportIndex): Finding[] {
  const slow = slowestAnswers(facts.checks);
  // There, one lost packet is enough for a timeout. So a single link proves nothing.
  const isHalfAsSlow = (name: string) => (slow.get(name) ?? 0) >= TCP_ROUND_TRIP_MS_MAX / 2;
  // If the whole network is slow, agents give TCP more time. Then most of them reach others that are as slow.
  const connectedMs = median(facts.checks.filter(overTcp).map(({ roundTripMs }) => roundTripMs));
  const isTooSlow = ({ to, udpMs = slow.get(to) ?? 0 }: CheckedLink) =>
    udpMs >= Math.max(TCP_ROUND_TRIP_MS_MAX, EVENNESS * connectedMs);
  const isOk = (check: CheckedLink) =>
    overTcp(check) || check.tcpError.includes("i/o timeout") && isTooSlow(check);
  const links = facts.steadyChecks(isOk).map((check) => ({
    from: check.from,
    to: check.to,
    isOk: isOk(check),
  }));
  const culprits = findOneWayCulprits(links);
  // As over UDP, a host that has connected in this direction is not blocked. Who waits for an answer has connected.
  const checks = facts.unexplainedChecks();
  const accepting = new Set(checks.filter(overTcp).map(({ to }) => to));
  const opening = new Set(
    checks.filter((check) => overTcp(check) || isUnanswered(check)).map(({ from }) => from),
  );
  const without = (names: Culprits, good: ReadonlySet<string>) =>
    new Map([...names].filter(([name]) => !good.has(name)));
  const inbound = without(culprits.inbound, accepting), outbound = without(culprits.outbound, opening);
  const rest = links.filter(({ from, to, isOk }) => !isOk && !inbound.has(to) && !outbound.has(from));
  return [
    ...Array.from(inbound.keys(), (name) => {
      const own = facts.checks.filter(({ to }) => to === name);
      // If most agents get an answer over UDP at once, the process runs.
      const prompt = own.filter(({ udpMs = Infinity }) => udpMs < PROMPT_MS);
      if (own.every(isUnanswered) && prompt.length > own.length / 2) return noFiles(facts, name);
      return own.some(isUnanswered)
        ? stuckProcess(facts, name, checkEvidence(facts, name))
        : closedForTcp(facts, name, !outbound.has(name));
    }),
    ...Array.from(outbound, ([name, peers]) => cannotConnect(facts, name, peers)),
    // If a host accepted the connection, its port is open. So such a link is not reported as blocked.
    ...blockedLinks(
      facts,
      "TCP",
      rest.filter((link) => {
        return !isHalfAsSlow(link.to) &&
          !facts.checks.some((check) =>
            check.from === link.from && check.to === link.to && isUnanswered(check)
          );
      }),
    ),
  ];
}

/** The longest round trip over UDP to each member, in milliseconds. */
function slowestAnswers(checks: readonly CheckedLink[]): ReadonlyMap<string, number> {
  const slowest = new Map<string, number>();
  for (const { to, udpMs = 0 } of checks) slowest.set(to, Math.max(slowest.get(to) ?? 0, udpMs));
  return slowest;
}

function closedForTcp(facts: ReportIndex, name: string, canConnect: boolean): Finding {
  const host = facts.describe(name), port = portOf(facts.addressOf(name));
  // Regular pings keep a firewall that passes only replies open for UDP. Then both causes look alike.
  const cause = receivesOnlyReplies(facts, name)
    ? "its firewall passes only replies"
    : "a firewall blocks them, or passes only replies to this host";
  return {
    code: "tcp-inbound-blocked",
    severity: "error",
    text: canConnect
      ? `${host} accepts no TCP connections on port ${port}: ${cause}.`
      : `${host} accepts no TCP connections on port ${port}.`,
    evidence: checkEvidence(facts, name),
    advice: canConnect
      ? advise`Open port ${port} for inbound TCP and UDP in the firewall of ${name}. If it passes only replies, UDP works only ` +
        "with members that this host has just pinged."
      : advise`Open port ${port} for inbound TCP in the firewall of ${name}.`,
    members: [name],
  };
}

function cannotConnect(facts: ReportIndex, name: string, peers: readonly string[]): Finding {
  const port = portOf(facts.addressOf(name));
  return {
    code: "tcp-outbound-blocked",
    severity: "error",
    text: `${facts.describe(name)} cannot open TCP connections to port ${port} of other members.`,
    evidence: peers.slice(0, 3).flatMap((to) => checkEvidence(facts, to, name)),
    advice: advise`Open TCP port ${port} for outbound connections in the firewall of ${name}.`,
    members: [name],
  };
}

/** Reports the failed links for which no single member is the cause. */
function blockedLinks(
  facts: ReportIndex,
  protocol: "UDP" | "TCP",
  links: readonly { from: string; to: string }[],
): Finding[] {
  if (links.length === 0) return [];
  const pairs = [...new Set(links.map(({ from, to }) => `${from} to ${to}`))];
  const members = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
  return [{
    code: "link-blocked",
    severity: "error",
    text: `Some members do not reach each other over ${protocol}: ${listNames(pairs)}.`,
    evidence: links.slice(0, 4).flatMap(({ from, to }) => checkEvidence(facts, to, from)),
    advice: advise`Open ${protocol} port ${
      portOf(facts.addressOf(links[0]!.to))
    } between these hosts in both directions.`,
    members,
  }];
}

function statusEvidence(facts: ReportIndex, name: string): string[] {
  const member = facts.member(name);
  if (member === undefined || member.status === "alive" || member.statusAtMs === 0) return [];
  const ago = durationText(facts.self.writtenAtMs - member.statusAtMs);
  return [`The status of ${name} changed to ${member.status} ${ago} ago.`];
}

/**
 * Describes the results of pings to the member `name`. One sentence names all agents that had the same result.
 * @param by the agent that sent the pings; undefined for all agents.
 */
function checkEvidence(facts: ReportIndex, name: string, by?: string): string[] {
  const checks = facts.checks.filter(({ from, to }) => to === name && (by === undefined || from === by));
  const byResult = Map.groupBy(checks, ({ address, udpMs, tcpMs, tcpError }) => {
    const udp = udpMs === undefined ? "no answer" : `answer in ${durationText(udpMs)}`;
    const tcp = tcpMs === undefined ? tcpError : `answer in ${durationText(tcpMs)}`;
    return `pinged ${name} at ${address}: over UDP ${udp}, over TCP ${tcp}.`;
  });
  return Array.from(byResult, ([result, checks]) => `${listNames(checks.map(({ from }) => from))} ${result}`)
    .slice(0, 3);
}
