/** Searches the reports of all agents for data that the files in `checks/` need. */
import type { Facts } from "./finding.ts";
import type { LinkState } from "./culprits.ts";
import { median } from "./median.ts";
import { type PingedLink, pingedLinksOf } from "./pinged_links.ts";
import type { AgentReport, LinkCheck, MemberReport } from "./report.ts";

/** With this many checks in each direction, random loss makes only one direction fail in at most one of 8 000 diagnoses. */
const ONE_WAY_CHECKS_MIN = 7;
/** The shortest time after which Linux sends a lost packet of a TCP connection again. */
const RESEND_MS = 180;

/** The result of pings from the agent `from` to another member. */
export interface CheckedLink extends LinkCheck {
  readonly from: string;
  /** The round-trip time of the ping over UDP. If that got no answer, the median round-trip time of all links. */
  readonly roundTripMs: number;
}

export function isRefused({ tcpError }: LinkCheck): boolean {
  return /refused/.test(tcpError);
}

/** True if the ping over TCP, or the pings of some size over UDP, got no answer. */
export function isFaulty(check: LinkCheck): boolean {
  return check.tcpMs === undefined || losesUdp(check);
}

/** True if the pings of some size over UDP got no answer. */
export function losesUdp({ udpMs, udpBytes, udpBytesMax }: LinkCheck): boolean {
  return udpMs === undefined || udpBytes < udpBytesMax;
}

/** True if the ping over TCP got no answer, or got it only after a packet was sent again. */
export function losesTcp(check: CheckedLink): boolean {
  return check.tcpMs === undefined || hasResent(check);
}

/**
 * True if a TCP connection took much longer than its two round trips. Either one of its packets was lost and sent again,
 * or one of its hosts is busy.
 */
export function hasResent({ roundTripMs, tcpMs = 0 }: CheckedLink): boolean {
  return tcpMs > 2 * roundTripMs + RESEND_MS;
}

export class ReportIndex {
  /** The reports of all agents. The first one is from the agent that runs the diagnosis. */
  readonly reports: readonly AgentReport[];
  /** The results of all pings between members, from all reports. */
  readonly checks: readonly CheckedLink[];
  /** The pings of the regular probes of the last 3 minutes. */
  readonly pingedLinks: readonly PingedLink[];
  /** Members with a known problem that can explain failed pings. Some functions in `checks/` ignore these members. */
  readonly skippedMembers = new Set<string>();
  /**
   * Members that lose packets. The loss explains a failed check of their links, so that does not prove a blocked port.
   */
  readonly lossyMembers = new Set<string>();
  /** Members whose firewall limits UDP. The limit explains their lost UDP packets, so other checks ignore these. */
  readonly limitedMembers = new Set<string>();
  /** Failed checks whose cause is a fault of the checking host. {@linkcode unexplainedChecks} leaves them out. */
  readonly explainedChecks = new Set<CheckedLink>();
  /** Links that are certainly broken, although both ends reach other members. A link can be listed once for each protocol. */
  readonly brokenLinks: LinkState[] = [];
  readonly #members: ReadonlyMap<string, MemberReport>;
  readonly #reportsByName: ReadonlyMap<string, AgentReport>;

  constructor(readonly facts: Facts) {
    this.reports = [facts.self, ...facts.others];
    this.#members = new Map(facts.self.members.map((member) => [member.name, member]));
    this.#reportsByName = new Map(this.reports.map((report) => [report.name, report]));
    this.pingedLinks = pingedLinksOf(this.reports);
    const typicalMs = median(this.reports.flatMap(({ checks }) => checks.flatMap(({ udpMs = [] }) => udpMs)));
    this.checks = this.reports.flatMap(({ name, checks }) =>
      checks.filter(({ to }) => to !== name).map((check) => {
        return { ...check, from: name, roundTripMs: check.udpMs ?? typicalMs };
      })
    );
  }

  get self(): AgentReport {
    return this.facts.self;
  }

  member(name: string): MemberReport | undefined {
    return this.#members.get(name);
  }

  reportOf(name: string): AgentReport | undefined {
    return this.#reportsByName.get(name);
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
    return this.checks.some((check) => check.to === name && isRefused(check));
  }

  /** Returns the results of pings, except those from or to members in {@linkcode skippedMembers}. */
  unexplainedChecks(): readonly CheckedLink[] {
    return this.checks.filter((check) =>
      !this.skippedMembers.has(check.from) && !this.skippedMembers.has(check.to) &&
      !this.explainedChecks.has(check)
    );
  }

  /** Like {@linkcode unexplainedChecks}, but also leaves out the failed checks from or to members that lose packets. */
  steadyChecks(isOk: (check: CheckedLink) => boolean): readonly CheckedLink[] {
    const checks = this.unexplainedChecks();
    const lossy = new Set([...this.lossyMembers].filter((name) => !failsOneWay(checks, name, isOk)));
    return checks.filter((check) => isOk(check) || !lossy.has(check.from) && !lossy.has(check.to));
  }

  /** Returns the result of {@linkcode unexplainedChecks} as links. @param isOk decides whether a link is good. */
  links(isOk: (check: CheckedLink) => boolean): readonly LinkState[] {
    return this.unexplainedChecks().map((check) => ({ from: check.from, to: check.to, isOk: isOk(check) }));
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
 * True if all checks of a member fail in one direction and pass in the other. Random loss cannot explain that, because
 * each check needs packets in both directions.
 */
function failsOneWay(
  checks: readonly CheckedLink[],
  name: string,
  isOk: (check: CheckedLink) => boolean,
): boolean {
  const inbound = checks.filter(({ to }) => to === name);
  const outbound = checks.filter(({ from }) => from === name);
  return Math.min(inbound.length, outbound.length) >= ONE_WAY_CHECKS_MIN &&
    (inbound.every(isOk) && !outbound.some(isOk) || outbound.every(isOk) && !inbound.some(isOk));
}

function hasHeard(report: AgentReport, name: string): boolean {
  return report.members.some((member) => member.name === name && member.heardAtMs > 0);
}
