/** Indexes all agents' reports, so that the rules in `rules/` can look up the data they need. */
import { type Explanation, NOTHING_EXPLAINED, withExplanation } from "./conclusion.ts";
import type { Facts } from "./finding.ts";
import type { LinkState } from "./culprits.ts";
import { median } from "../base/median.ts";
import { type PingedLink, pingedLinksOf } from "./pinged_links.ts";
import type { AgentReport, LinkTest, MemberReport } from "../report/report.ts";
import { withoutPingsBeforeStart } from "./restart_losses.ts";

/** With this many tests in each direction, random loss makes only one direction fail in at most one of 8 000 diagnoses. */
const ONE_WAY_TESTS_MIN = 7;
/** The shortest time after which Linux sends a lost packet of a TCP connection again. */
const RESEND_MS = 180;

/** The result of pings from the agent `from` to another member. */
export interface TestedLink extends LinkTest {
  readonly from: string;
  /** The round-trip time of the ping over UDP. If that got no answer, the median round-trip time of all links. */
  readonly roundTripMs: number;
}

export function isRefused({ tcpError }: LinkTest): boolean {
  return /refused/.test(tcpError);
}

/** True if the ping over TCP, or the pings of some size over UDP, got no answer. */
export function isFaulty(test: LinkTest): boolean {
  return test.tcpMs === undefined || losesUdp(test);
}

/** True if the pings of some size over UDP got no answer. */
export function losesUdp({ udpMs, udpBytes, udpBytesMax }: LinkTest): boolean {
  return udpMs === undefined || udpBytes < udpBytesMax;
}

/** True if the ping over TCP got no answer, or got it only after a packet was sent again. */
export function losesTcp(test: TestedLink): boolean {
  return test.tcpMs === undefined || hasResent(test);
}

/**
 * True if a TCP connection took much longer than its two round trips. Either one of its packets was lost and sent again,
 * or one of its hosts is busy.
 */
export function hasResent({ roundTripMs, tcpMs = 0 }: TestedLink): boolean {
  return tcpMs > 2 * roundTripMs + RESEND_MS;
}

/** The data of all reports in the forms in which the rules search it. */
function tablesOf(facts: Facts) {
  const reports = [facts.self, ...facts.others];
  const probeTimeoutMs = median(reports.map(({ probeTimeoutMs }) => probeTimeoutMs).filter((ms) => ms > 0));
  const typicalMs = median(reports.flatMap(({ checks: tests }) => tests.flatMap(({ udpMs = [] }) => udpMs)));
  const tests = reports.flatMap(({ name, checks: tests }) =>
    tests.filter(({ to }) => to !== name).map((test): TestedLink => {
      return { ...test, from: name, roundTripMs: test.udpMs ?? typicalMs };
    })
  );
  // An agent with a shorter timeout counts answers as lost that are in time for the others.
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

/** It never changes. {@linkcode after} returns the index for the next rule. */
export class ReportIndex {
  /** The reports of all agents. The first one is from the agent that runs the diagnosis. */
  readonly reports: readonly AgentReport[];
  /** The results of all pings between members, from all reports. */
  readonly tests: readonly TestedLink[];
  /** The pings of the regular probes of the last 3 minutes. */
  readonly pingedLinks: readonly PingedLink[];
  /** The median, because the timeout of the local agent can be the mistake. 0 if no agent reports one. */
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

  /** The same reports, with more of them explained. */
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

  /** True if the host of a member refuses connections to the member's port: the host runs, but not the agent. */
  isRefusing(name: string): boolean {
    return this.tests.some((test) => test.to === name && isRefused(test));
  }

  /** Returns the results of pings, except the explained ones, and those from or to faulty members. */
  unexplainedTests(): readonly TestedLink[] {
    const { faultyMembers, tests } = this.explained;
    return this.tests.filter((test) =>
      !faultyMembers.has(test.from) && !faultyMembers.has(test.to) && !tests.has(test)
    );
  }

  /** Like {@linkcode unexplainedTests}, but also leaves out the failed tests from or to members that lose packets. */
  steadyTests(isOk: (test: TestedLink) => boolean): readonly TestedLink[] {
    const tests = this.unexplainedTests();
    const lossy = new Set([...this.explained.lossyMembers].filter((name) => !failsOneWay(tests, name, isOk)));
    return tests.filter((test) => isOk(test) || !lossy.has(test.from) && !lossy.has(test.to));
  }

  /** Returns the result of {@linkcode unexplainedTests} as links. @param isOk decides whether a link is good. */
  links(isOk: (test: TestedLink) => boolean): readonly LinkState[] {
    return this.unexplainedTests().map((test) => ({ from: test.from, to: test.to, isOk: isOk(test) }));
  }

  /** The agents that have received a UDP ping from the member `name` during the diagnosis, or since it has failed. */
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
