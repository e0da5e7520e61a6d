/**
 * Collects the facts for a diagnosis with the help of other agents. The timeline is:
 *
 * ```
 * 0 s     This agent tests its links to other members, and asks other agents to test some of theirs.
 * 1.8 s   This agent requests the results. Agents that answered late or are still testing get extra time.
 *         If all links work and all agents have reported, the diagnosis is complete.
 *         Otherwise, all agents retest their failed links and test the members with the most failures.
 *         Agents that have not reported are asked again.
 * 3.6 s   This agent requests the results of the second round.
 * 4.8 s   This agent gives up on any agent that has let three report requests time out.
 * 8.8 s   This agent stops waiting for other agents.
 * 9.0 s   If this agent's own tests are still running, the diagnosis ends with the reports received so far.
 * ```
 */
import { shuffle } from "../../base/sampling.ts";
import type { Clock, Random } from "../../base/ports.ts";
import type { Facts } from "../../doctor/finding.ts";
import { median } from "../../base/median.ts";
import type { AgentReport, MemberReport } from "../../report/report.ts";
import { isFaulty } from "../../doctor/report_index.ts";
import { troubleOf } from "../../report/trouble.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import { newPartOf, withBestTests } from "./current_results.ts";
import type { Peers } from "./peers.ts";
import { ReportRequests } from "./report_requests.ts";
import { REPEAT_MS } from "./requested_tests.ts";
import { type Assignment, type RoundResult, TestRound } from "./test_round.ts";

/** Maximum number of members whose reachability is tested in one diagnosis. */
const TARGETS_MAX = 32;
/** The maximum number of members that are asked to test links. */
const HELPERS_MAX = 16;
/**
 * Default number of links that each agent tests in the first round. This is enough to test every link in an 11-member
 * cluster. More pings could overflow the socket buffer of a stalled agent.
 */
const LINKS_PER_HELPER = 10;
/**
 * Maximum number of members that every agent retests in the second round. The members with the most failed links are
 * chosen. {@linkcode findAnswerers} uses the same limit.
 */
const SUSPECTS_MAX = 8;
/** How long to wait for link test results, excluding {@linkcode Peers.slackMs}. A test takes at most 1.5 s. */
const TEST_MS = 1_800;
/**
 * Deadlines for the two rounds, measured from the start of the diagnosis. A round takes 4 s on the slowest supported
 * network.
 */
const FIRST_ROUND_END_MS = 4_400;
const SECOND_ROUND_END_MS = 8_800;
/** A TCP ping counts as fast if it takes less than this. On slower links, requests may time out from latency alone. */
const PROMPT_MS = 500;

/** The functions of the local agent that a diagnosis needs. */
export interface DiagnosingAgent {
  report(): AgentReport;
  readonly peers: Pick<Peers, "testLinks" | "askFor" | "whoAnswersFor" | "isOurs" | "slackMs">;
}

export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
}

/** Runs the steps of one diagnosis. */
export class FactCollector {
  readonly #agent: DiagnosingAgent;
  readonly #ports: Ports;
  readonly #all: boolean;
  readonly #requests: ReportRequests;
  readonly #beginMs: number;
  readonly #testMs: number;
  readonly #self: string;
  /** The members whose reachability is tested, keyed by name. */
  readonly #targets: ReadonlyMap<string, MemberReport>;
  readonly #newest = new Map<string, AgentReport>();
  /** How far back to look for successful link tests from before the diagnosis. See {@linkcode newPartOf}. */
  #graceMs = REPEAT_MS;

  /** @param all whether each participating agent should test its links to all targets. */
  constructor(agent: DiagnosingAgent, ports: Ports, all: boolean) {
    this.#agent = agent;
    this.#ports = ports;
    this.#all = all;
    this.#requests = new ReportRequests(agent.peers);
    this.#beginMs = ports.clock.nowMs();
    this.#testMs = TEST_MS + agent.peers.slackMs;
    const known = agent.report();
    this.#self = known.name;
    this.#targets = new Map(chooseTargets(known, ports.random).map((member) => [member.name, member]));
  }

  /** The last report of each agent that has answered so far. */
  get reports(): AgentReport[] {
    return [...this.#newest.values()];
  }

  async collect(): Promise<Facts> {
    const { clock } = this.#ports;
    const alive = [...this.#targets.values()].filter(({ status }) => status === "alive");
    const helpers = alive.slice(0, HELPERS_MAX).map(({ name }) =>
      this.#assign(name, this.#sample(name), false)
    );
    const [round] = await Promise.all([
      this.#runRound(helpers, FIRST_ROUND_END_MS),
      this.#agent.peers.testLinks([...this.#targets.keys()]),
    ]);
    const first = [this.#ownReport(), ...round.reports];
    const testedMs = clock.nowMs() - this.#beginMs;
    const isSettled = failedLinksOf(first).size === 0 && round.unfinished.length === 0;
    const [last, answeredBy] = isSettled ? [round, {}] : await this.#testAgain(first, round.unfinished);
    const [self, ...others] = [this.#ownReport(), ...last.reports]
      .map((report) => withBestTests(report, first, testedMs));
    await waitAtMost(clock, this.#requests.repeatRefused(self!.checks), this.#leftMs(SECOND_ROUND_END_MS));
    const unfinished = last.unfinished.filter((name) => this.#agent.peers.isOurs(name));
    return { self: self!, others, answeredBy, failedRequests: this.#requests.failures, unfinished };
  }

  /**
   * Runs the second round of tests.
   * @param first the first-round reports, starting with this agent's.
   * @param unfinished the agents whose first-round results are missing.
   */
  async #testAgain(
    first: readonly AgentReport[],
    unfinished: readonly string[],
  ): Promise<[RoundResult, Facts["answeredBy"]]> {
    // From now on, ignore tests from before this diagnosis, because they may predate the problem.
    this.#graceMs = 0;
    const [own, ...others] = first;
    const failed = failedLinksOf(first);
    const suspects = suspectsOf(failed);
    const asked = new Set([...others.map(({ name }) => name), ...unfinished]);
    // A member whose UDP traffic is blocked is marked as failed, but can still be queried over TCP.
    const reachable = own!.checks.filter(({ to, tcpMs }) => tcpMs !== undefined && !asked.has(to))
      .map(({ to }) => to).sort((a, b) => Number(suspects.includes(b)) - Number(suspects.includes(a)));
    const again = (name: string) => [this.#self, ...failed.get(name) ?? [], ...suspects];
    // Retry a failed request only if the member answered a TCP ping promptly. Otherwise a retry would waste time, and
    // the link tests will reveal the problem anyway.
    const isPrompt = (name: string) =>
      own!.checks.some(({ to, tcpMs = Infinity }) => to === name && tcpMs < PROMPT_MS);
    const helpers = [...asked, ...reachable.slice(0, SUSPECTS_MAX)].map((name) => {
      const links = [...again(name), ...unfinished.includes(name) ? this.#sample(name) : []];
      return this.#assign(name, links, isPrompt(name));
    });
    const ownTests = this.#agent.peers.testLinks([...new Set(again(this.#self))]);
    return await Promise.all([
      this.#runRound(helpers, SECOND_ROUND_END_MS),
      ownTests.then(() => findAnswerers(this.#agent, this.#ownReport())),
    ]);
  }

  /**
   * Runs one round of link tests. The round always lasts at least `#testMs`, which gives the local agent time to finish
   * checking its own configuration, disk and service ports.
   */
  async #runRound(helpers: readonly Assignment[], endsAfterMs: number): Promise<RoundResult> {
    const { clock } = this.#ports;
    const onReport = (report: AgentReport) => {
      const part = this.#newPart(report);
      this.#newest.set(part.name, part);
      return part;
    };
    const endMs = this.#beginMs + endsAfterMs;
    const round = new TestRound({ clock, requests: this.#requests, testMs: this.#testMs, endMs, onReport });
    const [result] = await Promise.all([round.run(helpers), sleep(clock, this.#testMs)]);
    return result;
  }

  #assign(name: string, links: readonly string[], isRetried: boolean): Assignment {
    // Assume that the member's round-trip time is at least the cluster median. If UDP isn't working, the measured time
    // may be missing or stale.
    const typicalMs = median([...this.#targets.values()].flatMap(({ roundTripMs }) => roundTripMs ?? []));
    const roundTripMs = Math.max(this.#targets.get(name)?.roundTripMs ?? 0, typicalMs);
    return { name, links: [...new Set(links)], roundTripMs, isRetried };
  }

  /** Picks the members that `helper` should test in the first round. */
  #sample(helper: string): string[] {
    const others = [...this.#targets.keys()].filter((name) => name !== helper);
    if (!this.#all) shuffle(others, this.#ports.random);
    return [this.#self, ...others].slice(0, this.#all ? TARGETS_MAX : LINKS_PER_HELPER);
  }

  #ownReport(): AgentReport {
    return this.#newPart(this.#agent.report());
  }

  #newPart(report: AgentReport): AgentReport {
    const names = new Set([this.#self, ...this.#targets.keys()]);
    return newPartOf(report, names, this.#ports.clock.nowMs() - this.#beginMs, this.#graceMs);
  }

  #leftMs(endsAfterMs: number): number {
    return Math.max(0, this.#beginMs + endsAfterMs - this.#ports.clock.nowMs());
  }
}

/**
 * Picks a random sample of members to test, excluding members that left. If possible, at least half of the sample is
 * healthy. The healthy members provide a baseline that shows which end of a broken link is at fault.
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
 * Lists the members that each agent has trouble reaching, keyed by agent name. A member is listed if it failed a link
 * test or missed several routine pings in the last minute. Empty lists are omitted.
 */
function failedLinksOf(reports: readonly AgentReport[]): ReadonlyMap<string, readonly string[]> {
  const links = reports.map(({ name, checks: tests, pings = [] }) => {
    const lossy = pings.filter(({ lostAgoS }) => lostAgoS.filter((ageS) => ageS < 60).length > 1);
    return [name, [...new Set([...tests.filter(isFaulty), ...lossy].map(({ to }) => to))]] as const;
  });
  return new Map(links.filter(([, failed]) => failed.length > 0));
}

/** Returns the members involved in the highest number of link failures. */
function suspectsOf(failed: ReadonlyMap<string, readonly string[]>): string[] {
  const failures = new Map<string, number>();
  for (const [from, members] of failed) {
    for (const name of members.flatMap((to) => [from, to])) failures.set(name, (failures.get(name) ?? 0) + 1);
  }
  return [...failures].sort(([, a], [, b]) => b - a).slice(0, SUSPECTS_MAX).map(([name]) => name);
}

/**
 * Checks whether other agents have taken over the addresses of unreachable members.
 * @returns a map from the unreachable member's name to the name of the agent that answered instead.
 */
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
