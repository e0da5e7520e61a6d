/** Indexes all agents' reports, so that the rules in `rules/` can look up the data they need. */
import { type Explanation, NOTHING_EXPLAINED, withExplanation } from "./conclusion.ts";
import type { Facts } from "./finding.ts";
import type { LinkState } from "./culprits.ts";
import { isConnectionRefused } from "../base/error_kinds.ts";
import { median } from "../base/median.ts";
import { type PingedLink, pingedLinksOf } from "./pinged_links.ts";
import type { AgentReport, LinkTest, MemberReport } from "../report/report.ts";
import { withoutPingsBeforeStart } from "./restart_losses.ts";

/** With this many tests each way, random loss looks like a one-way failure in at most 1 in 8,000 diagnoses. */
const ONE_WAY_TESTS_MIN = 7;
/** A lower bound on the time that Linux waits before retransmitting a lost TCP packet. */
const RESEND_MS = 180;

/** The result of pings from the agent `from` to another member. */
export interface TestedLink extends LinkTest {
  readonly from: string;
  /** The UDP ping's round-trip time or, if the ping was not answered, the median across all links. */
  readonly roundTripMs: number;
}

/** True if the TCP ping went unanswered, or the UDP pings of at least one size did. */
export function isFaulty(test: LinkTest): boolean {
  return test.tcpMs === undefined || losesUdp(test);
}

/** True if the UDP pings of at least one size went unanswered. */
export function losesUdp({ udpMs, udpBytes, udpBytesMax }: LinkTest): boolean {
  return udpMs === undefined || udpBytes < udpBytesMax;
}

/** True if the TCP ping went unanswered, or needed a retransmission. */
export function losesTcp(test: TestedLink): boolean {
  return test.tcpMs === undefined || hasResent(test);
}

/**
 * True if a TCP ping took much longer than the two round trips it needs. Either a packet was retransmitted, or one of
 * the hosts is busy.
 */
export function hasResent({ roundTripMs, tcpMs = 0 }: TestedLink): boolean {
  return tcpMs > 2 * roundTripMs + RESEND_MS;
}

/** Builds the lookup tables that the rules use. */
function tablesOf(facts: Facts) {
  const reports = [facts.self, ...facts.others];
  const probeTimeoutMs = median(reports.map(({ probeTimeoutMs }) => probeTimeoutMs).filter((ms) => ms > 0));
  const typicalMs = median(reports.flatMap(({ checks: tests }) => tests.flatMap(({ udpMs = [] }) => udpMs)));
  const tests = reports.flatMap(({ name, checks: tests }) =>
    tests.filter(({ to }) => to !== name).map((test): TestedLink => {
      return { ...test, from: name, roundTripMs: test.udpMs ?? typicalMs };
    })
  );
  // Ignore pings from agents with a shorter timeout. They count answers as lost that other agents would accept.
  const patient = new Set(
    reports.filter((report) => report.probeTimeoutMs >= probeTimeoutMs).map(({ name }) => name),
  );
  return {
    reports,
    probeTimeoutMs,
    tests,
    pingedLinks: pingedLinksOf(withoutPingsBeforeStart(reports).filter(({ name }) => patient.has(name))),
    members: new Map(facts.self.members.map((member) => [member.name, member])),
    reportsByName: new Map(reports.map((report) => [report.name, report])),
  };
}

/** Immutable. {@linkcode after} returns the index for the next rule. */
export class ReportIndex {
  /** The reports of all agents. The first one is from the agent that runs the diagnosis. */
  readonly reports: readonly AgentReport[];
  /** The results of all pings between members, from all reports. */
  readonly tests: readonly TestedLink[];
  /** The failure detector's pings from the last 3 minutes. */
  readonly pingedLinks: readonly PingedLink[];
  /** The median across agents, because the local agent's timeout may be misconfigured. 0 if no agent reports one. */
  readonly probeTimeoutMs: number;
  readonly #tables: ReturnType<typeof tablesOf>;

  /** @param explained what earlier rules have established. */
  constructor(readonly facts: Facts, readonly explained = NOTHING_EXPLAINED, tables = tablesOf(facts)) {
    this.#tables = tables;
    this.reports = tables.reports;
    this.tests = tables.tests;
    this.pingedLinks = tables.pingedLinks;
    this.probeTimeoutMs = tables.probeTimeoutMs;
  }

  /** Returns an index of the same reports, with this explanation added. */
  after(explanation: Explanation): ReportIndex {
    return new ReportIndex(this.facts, withExplanation(this.explained, explanation), this.#tables);
  }

  get self(): AgentReport {
    return this.facts.self;
  }

  member(name: string): MemberReport | undefined {
    return this.#tables.members.get(name);
  }

  reportOf(name: string): AgentReport | undefined {
    return this.#tables.reportsByName.get(name);
  }

  /** The advertised address of a member, such as `10.0.0.5:7946`. */
  addressOf(name: string): string {
    return this.reportOf(name)?.address ?? this.member(name)?.address ?? "";
  }

  /** Returns a member's name and address, such as `web-1 (10.0.0.5:7946)`. */
  describe(name: string): string {
    const address = this.addressOf(name);
    return address === "" ? name : `${name} (${address})`;
  }

  /** True if connections to the member's port are refused, meaning that the host is up but the agent is not running. */
  isRefusing(name: string): boolean {
    return this.tests.some((test) => test.to === name && isConnectionRefused(test.tcpError));
  }

  /** Returns the tests that are not yet explained and don't involve a faulty member. */
  unexplainedTests(): readonly TestedLink[] {
    const { faultyMembers, tests } = this.explained;
    return this.tests.filter((test) =>
      !faultyMembers.has(test.from) && !faultyMembers.has(test.to) && !tests.has(test)
    );
  }

  /** Like {@linkcode unexplainedTests}, but also omits failed tests that involve members with packet loss. */
  steadyTests(isOk: (test: TestedLink) => boolean): readonly TestedLink[] {
    const tests = this.unexplainedTests();
    const lossy = new Set([...this.explained.lossyMembers].filter((name) => !failsOneWay(tests, name, isOk)));
    return tests.filter((test) => isOk(test) || !lossy.has(test.from) && !lossy.has(test.to));
  }

  /** Returns the result of {@linkcode unexplainedTests} as links. @param isOk decides whether a link is good. */
  links(isOk: (test: TestedLink) => boolean): readonly LinkState[] {
    return this.unexplainedTests().map((test) => ({ from: test.from, to: test.to, isOk: isOk(test) }));
  }

  /** The agents that received a UDP ping from `name` during the diagnosis or, for a failed member, since it failed. */
  hearersOf(name: string): string[] {
    return this.reports.filter((report) => report.name !== name && hasHeard(report, name)).map((one) =>
      one.name
    );
  }

  /** The members from which `name` has received UDP pings during the diagnosis; undefined if `name` sent no report. */
  heardFrom(name: string): string[] | undefined {
    const report = this.reportOf(name);
    if (report === undefined) return undefined;
    return report.members.filter((member) => member.name !== name && hasHeard(report, member.name))
      .map((member) => member.name);
  }
}

/**
 * True if all tests of a member fail in one direction and pass in the other. Random loss cannot explain that, because
 * each test needs packets in both directions.
 */
function failsOneWay(
  tests: readonly TestedLink[],
  name: string,
  isOk: (test: TestedLink) => boolean,
): boolean {
  const inbound = tests.filter(({ to }) => to === name);
  const outbound = tests.filter(({ from }) => from === name);
  return Math.min(inbound.length, outbound.length) >= ONE_WAY_TESTS_MIN &&
    (inbound.every(isOk) && !outbound.some(isOk) || outbound.every(isOk) && !inbound.some(isOk));
}

function hasHeard(report: AgentReport, name: string): boolean {
  return report.members.some((member) => member.name === name && member.heardAtMs > 0);
}
