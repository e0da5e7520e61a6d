/**
 * Searches for problems in the cluster with the help of other agents. The steps:
 *
 * ```
 * 0 s     This agent tests its links to other members. It asks other agents to test some of their links.
 * 1.8 s   This agent requests the results. If all links work, the diagnosis is complete.
 *         Else all agents test their failed links again, and their links to the members with the most failures.
 * 3.6 s   This agent requests the results of the second test.
 * 4.8 s   By now, a member whose report has timed out was asked twice more.
 * 9.0 s   If slow hosts have delayed these steps until now, the diagnosis ends with the reports that have arrived.
 * ```
 */
import { shuffle } from "../../base/sampling.ts";
import type { Clock, Random } from "../../base/ports.ts";
import type { SurveyedDeployment } from "../../health/causes/surveyed.ts";
import { diagnoseWithoutLinks, examine } from "../../health/diagnose.ts";
import type { Diagnosis, Facts } from "../../health/finding.ts";
import type { AgentReport, LinkTest, MemberReport } from "../../health/report.ts";
import { isFaulty } from "../../health/report_index.ts";
import { troubleOf } from "../../health/trouble.ts";
import { publishedServices, uncheckedAgents } from "../../health/unchecked.ts";
import { RELEASE } from "../../version.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { Peers } from "./peers.ts";
import { ReportRequests } from "./report_requests.ts";
import { REPEAT_MS } from "./requested_tests.ts";

/** The maximum number of members to which links are tested. */
const TARGETS_MAX = 32;
/** The maximum number of members that are asked to test links. */
const HELPERS_MAX = 16;
/**
 * The number of links that each asked member tests in the first test, unless the caller wants all links. So all links
 * of a cluster with up to 11 members are tested. More pings at once would fill the socket of a paused process.
 */
const LINKS_PER_HELPER = 10;
/**
 * The maximum number of members to which all agents test their links in the second test. The search for another agent
 * at the address of an unreachable member has the same limit.
 */
const SUSPECTS_MAX = 8;
/** The time to wait for the results of link tests. A test takes at most 1.5 s. {@linkcode Peers.slackMs} is added. */
const TEST_MS = 1_800;
/** The time limit of a diagnosis. `serf doctor` waits half a second longer. */
const LIMIT_MS = 9_000;

/** Packets that were on their way arrive within this time after the failure of their sender. */
const UNDERWAY_MS = 3_000;

/** The functions of the local agent that a diagnosis needs. */
export interface DiagnosingAgent {
  report(): AgentReport;
  readonly peers: Pick<Peers, "testLinks" | "askFor" | "whoAnswersFor" | "slackMs">;
}

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
}

/** What a diagnosis has collected so far. */
interface Progress {
  /** The last reports of the other agents. */
  others: readonly AgentReport[];
  /** Undefined until all steps have ended. */
  facts: Facts | undefined;
}

/**
 * Searches for problems in the cluster. Chooses some members, and asks several of them to test their links to the
 * other chosen members.
 * @param all true: each asked member tests its links to all chosen members. false: only {@linkcode LINKS_PER_HELPER}
 *   links.
 * @param view removes from a report what the caller may not see. So no rule can quote it.
 * @param surveyed what all members have deployed. They are asked at the same time.
 */
export async function runDiagnosis(
  agent: DiagnosingAgent,
  ports: Ports,
  all: boolean,
  view = (report: AgentReport): AgentReport => report,
  surveyed: Promise<readonly SurveyedDeployment[]> = Promise.resolve([]),
): Promise<Diagnosis> {
  const progress: Progress = { others: [], facts: undefined };
  await waitAtMost(ports.clock, collectFacts(agent, ports, all, progress), LIMIT_MS);
  const { facts } = progress;
  const others = (facts ?? progress).others.map(view);
  const head = { writtenAtMs: ports.clock.wallMs(), version: RELEASE };
  if (facts === undefined) {
    // A link that has failed only once proves nothing, so no link is judged.
    const findings = diagnoseWithoutLinks(view(agent.report()), others);
    const unchecked = "The links between members were not checked, because the agents took too long. " +
      `Their hosts are probably overloaded. ${others.length} of the other agents sent a report in time.`;
    return { ...head, findings, links: {}, unchecked, isIncomplete: true };
  }
  const deployments = await surveyed;
  const { findings, notes, drained, remarks } = examine({
    ...facts,
    self: view(facts.self),
    others,
    deployments,
  });
  const services = publishedServices(facts.self, others);
  const unchecked = uncheckedAgents(facts, findings);
  const links = Object.fromEntries(
    [facts.self, ...progress.others].map(({ name, checks: tests }) => [name, tests]),
  );
  return {
    ...head,
    findings,
    links,
    ...(unchecked !== "" && { unchecked }),
    ...(notes.length > 0 && { notes }),
    ...(drained.length > 0 && { drained }),
    ...(remarks.length > 0 && { remarks }),
    ...(services.length > 0 && { services }),
  };
}

/** Runs the steps of a diagnosis, and stores their results in `progress`. */
async function collectFacts(
  agent: DiagnosingAgent,
  { clock, random }: Ports,
  all: boolean,
  progress: Progress,
): Promise<void> {
  const beginMs = clock.nowMs();
  const testMs = TEST_MS + agent.peers.slackMs;
  const known = agent.report();
  const self = known.name;
  const chosen = chooseTargets(known, random);
  const targets = chosen.map(({ name }) => name);
  const names = new Set([self, ...targets]);
  let graceMs = REPEAT_MS;
  const newPart = (report: AgentReport) => newPartOf(report, names, clock.nowMs() - beginMs, graceMs);
  const ownReport = () => newPart(agent.report());
  const alive = chosen.filter(({ status }) => status === "alive").map(({ name }) => name);
  let helpers = alive.slice(0, HELPERS_MAX);
  const requests = new ReportRequests(agent.peers);
  const askAll = async (test: (helper: string) => readonly string[]) => {
    const reports = await Promise.all(helpers.map((name) => requests.ask(name, test(name))));
    const answers = reports.filter((report) => report !== undefined).map(newPart);
    helpers = answers.map(({ name }) => name);
    progress.others = answers;
    return answers;
  };

  const sample = (helper: string) => {
    const others = targets.filter((name) => name !== helper);
    if (!all) shuffle(others, random);
    return [self, ...others].slice(0, all ? TARGETS_MAX : LINKS_PER_HELPER);
  };
  await Promise.all([sleep(clock, testMs), agent.peers.testLinks(targets), askAll(sample)]);
  let others = await askAll(() => []);
  let answeredBy: Record<string, string> = {};
  const first = [ownReport(), ...others];
  const repeated = requests.repeatStalled(first[0]!.checks);
  const testedMs = clock.nowMs() - beginMs;
  const failed = failedLinksOf(first);
  if (failed.size > 0) {
    // There is a fault. Tests from before this diagnosis no longer count, because they can be older than the fault.
    graceMs = 0;
    const suspects = suspectsOf(failed);
    // A member with blocked UDP counts as failed, but its agent can still be asked over TCP. Other agents may have
    // missed the first request because a packet was lost.
    const reachable = first[0]!.checks.filter(({ to, tcpMs }) => tcpMs !== undefined && !helpers.includes(to))
      .map(({ to }) => to).sort((a, b) => Number(suspects.includes(b)) - Number(suspects.includes(a)));
    helpers = [...helpers, ...reachable.slice(0, SUSPECTS_MAX)];
    const again = (name: string) => [...new Set([self, ...failed.get(name) ?? [], ...suspects])];
    await Promise.all([
      sleep(clock, testMs),
      agent.peers.testLinks(again(self)),
      askAll(again),
    ]);
    [others, answeredBy] = await Promise.all([askAll(() => []), findAnswerers(agent, ownReport())]);
  }
  const [own, ...helped] = [ownReport(), ...others].map((report) => withBestTests(report, first, testedMs));
  await Promise.all([repeated, requests.repeatRefused(own!.checks)]);
  progress.facts = { self: own!, others: helped, answeredBy, failedRequests: requests.failures };
}

/**
 * Removes the data that does not belong to this diagnosis: older link tests and pings, and tests of links to members
 * that are not in `names`. Keeps pings of failed members: a host that hears nobody soon takes all others for failed, and
 * sends them no more pings.
 * @param names the members of this diagnosis.
 * @param elapsedMs the time since the start of this diagnosis.
 * @param graceMs a successful test is kept if it was made at most this time before the diagnosis began.
 */
function newPartOf(
  report: AgentReport,
  names: ReadonlySet<string>,
  elapsedMs: number,
  graceMs: number,
): AgentReport {
  const isNew = (atMs: number) => report.writtenAtMs - atMs <= elapsedMs;
  // An agent does not repeat a test within a second. So a successful test can be up to one second older.
  const isValid = (test: LinkTest) => isNew(isFaulty(test) ? test.atMs : test.atMs + graceMs);
  const isHeard = ({ status, statusAtMs, heardAtMs }: MemberReport) =>
    isNew(heardAtMs) || status === "failed" && heardAtMs - statusAtMs > UNDERWAY_MS;
  return {
    ...report,
    checks: report.checks.filter((test) => names.has(test.to) && isValid(test)),
    members: report.members.map((member) => isHeard(member) ? member : { ...member, heardAtMs: 0 }),
  };
}

/**
 * Combines the two tests of each link into the better result. A link that has passed once is not blocked, because a
 * single failure can be a lost packet.
 * @param earlier the reports after the first test.
 * @param elapsedMs the time from the start of the diagnosis to these reports. Older tests do not count.
 */
function withBestTests(
  report: AgentReport,
  earlier: readonly AgentReport[],
  elapsedMs: number,
): AgentReport {
  const first = earlier.find(({ name }) => name === report.name);
  const before = first?.checks.filter(({ atMs }) => first.writtenAtMs - atMs <= elapsedMs) ?? [];
  const tests = report.checks.map((test) => {
    const other = before.find(({ to, address }) => to === test.to && address === test.address);
    return other === undefined ? test : bestOf(test, other);
  });
  return { ...report, checks: tests };
}

function bestOf(test: LinkTest, earlier: LinkTest): LinkTest {
  const { udpMs = earlier.udpMs, tcpMs = earlier.tcpMs } = test;
  return {
    ...test,
    ...(udpMs !== undefined && { udpMs }),
    ...(tcpMs !== undefined && { tcpMs, tcpError: "" }),
    udpBytes: Math.max(test.udpBytes, earlier.udpBytes),
    udpBytesMax: Math.max(test.udpBytesMax, earlier.udpBytesMax),
  };
}

/**
 * Chooses members with problems and healthy members, both at random. At least half are healthy if there are enough
 * healthy members, because links to failed members alone do not show which end has the problem. Members that left are
 * never chosen.
 */
function chooseTargets({ name, members, writtenAtMs }: AgentReport, random: Random): MemberReport[] {
  const others = members.filter((member) => member.name !== name && member.status !== "left");
  shuffle(others, random);
  const isHealthy = (member: MemberReport) =>
    member.status === "alive" && troubleOf(member, writtenAtMs).length === 0;
  const healthy = others.filter(isHealthy);
  const sick = others.filter((member) => !isHealthy(member));
  const chosen = healthy.slice(0, Math.max(TARGETS_MAX / 2, TARGETS_MAX - sick.length));
  return [...sick.slice(0, TARGETS_MAX - chosen.length), ...chosen];
}

/**
 * Maps the name of each agent to the members to which its link test failed, or regular pings of the last minute were
 * lost. Agents without such members are missing.
 */
function failedLinksOf(reports: readonly AgentReport[]): ReadonlyMap<string, readonly string[]> {
  const links = reports.map(({ name, checks: tests, pings = [] }) => {
    const lossy = pings.filter(({ lostAgoS }) => lostAgoS.filter((ageS) => ageS < 60).length > 1);
    return [name, [...new Set([...tests.filter(isFaulty), ...lossy].map(({ to }) => to))]] as const;
  });
  return new Map(links.filter(([, failed]) => failed.length > 0));
}

/** The members with the most failed links. */
function suspectsOf(failed: ReadonlyMap<string, readonly string[]>): string[] {
  const failures = new Map<string, number>();
  for (const [from, members] of failed) {
    for (const name of members.flatMap((to) => [from, to])) failures.set(name, (failures.get(name) ?? 0) + 1);
  }
  return [...failures].sort(([, a], [, b]) => b - a).slice(0, SUSPECTS_MAX).map(([name]) => name);
}

/** Maps the name of each unreachable member to the name of another agent that answers at its address. */
async function findAnswerers(
  agent: DiagnosingAgent,
  { checks: tests }: AgentReport,
): Promise<Record<string, string>> {
  const silent = tests.filter(({ udpMs, tcpMs }) => udpMs === undefined && tcpMs === undefined);
  const answers = await Promise.all(
    silent.slice(0, SUSPECTS_MAX).map(async ({ to }) => {
      return [to, await agent.peers.whoAnswersFor(to)] as const;
    }),
  );
  return Object.fromEntries(answers.filter((entry): entry is readonly [string, string] => {
    return entry[1] !== undefined && entry[1] !== entry[0];
  }));
}
