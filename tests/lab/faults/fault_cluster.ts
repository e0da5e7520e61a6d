/**
 * A cluster of 20 agents of ours and 5 of HashiCorp's, each on its own host, and checks of the whole cluster. A test
 * can choose other members.
 */
import { ok, strictEqual as equal } from "node:assert/strict";
import { eventually, sleep } from "../agents.ts";
import { OURS, THEIRS } from "../binaries.ts";
import { LabAgent, type LabAgentSpec } from "../network/lab_agent.ts";
import { CAN_MAKE_NETWORKS, NetworkLab } from "../network/network_lab.ts";
import { makeUrgent, Priority } from "./priority.ts";

const OWN = 20;
const THEIR = 5;
const PREFIX = "serf-faults-";
/** All names: `o` for our agents and `h` for HashiCorp's. */
export const NAMES: readonly string[] = [...numbered("o", OWN), ...numbered("h", THEIR)];
/** The members that the others contact when they join. */
const SEEDS = ["o01", "o02", "h01"];
/** Time limit for an event to reach all members. It is longer than two push/pull intervals of 30 s. */
export const SPREAD_MS = 90_000;
/** An agent logs this when its own join has succeeded. */
const JOINED = "agent: Join completed.";
/** Time limit for agreement after the end of a fault. */
export const AGREE_MS = 180_000;

function numbered(letter: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${letter}${String(i + 1).padStart(2, "0")}`);
}

/** An agent logs this when another member has failed. */
const MEMBER_FAILED = /^.*EventMemberFailed: (\S+).*$/gm;

/** A log line of one member about another member. By default, the line reports that the other member has failed. */
export interface FailureReport {
  readonly by: string;
  readonly member: string;
  /** The log line. */
  readonly line: string;
}

/** Options of an agent that differ from the options of the others. */
export type LabAgentChanges = Partial<Pick<LabAgentSpec, "binary" | "args" | "env" | "config">>;

export class FaultCluster {
  /** The running agents, by name. Bounded: `names`. */
  readonly agents = new Map<string, LabAgent>();
  #events = 0;

  private constructor(
    readonly lab: NetworkLab,
    readonly names: readonly string[],
    readonly directory: string,
    readonly logDirectory: string,
  ) {}

  /**
   * Creates an empty cluster without network faults.
   * @param seed seed of the network's random numbers.
   * @param names names of the members, as in {@linkcode NAMES}. They include o01, o02 and h01.
   */
  static async create(seed: number, names: readonly string[] = NAMES): Promise<FaultCluster> {
    const lab = await NetworkLab.create(names.length, seed);
    return new FaultCluster(lab, names, await Deno.makeTempDir({ prefix: PREFIX }), await makeLogDirectory());
  }

  agent(name: string): LabAgent {
    return this.agents.get(name)!;
  }

  hostOf(name: string): number {
    return this.names.indexOf(name) + 1;
  }

  /**
   * Starts agents in parallel, and waits until the join of each agent has succeeded. An agent can list all members
   * before its join succeeds, because others have joined it. But it ignores the events from before its own join.
   */
  async start(names: readonly string[] = this.names, changes: LabAgentChanges = {}): Promise<void> {
    await Promise.all(names.map(async (name) => {
      const agent = await this.launch(name, changes);
      await eventually(`${name} joins`, AGREE_MS, async () => (await agent.newLog()).includes(JOINED));
    }));
  }

  /** Starts one agent without waiting for its join. */
  async launch(name: string, changes: LabAgentChanges = {}): Promise<LabAgent> {
    const seeds = SEEDS.filter((seed) => seed !== name).map((seed) => this.lab.addressOf(this.hostOf(seed)));
    const agent = await LabAgent.start(this.lab, {
      binary: name.startsWith("o") ? OURS! : THEIRS!,
      name,
      host: this.hostOf(name),
      directory: this.directory,
      logDirectory: this.logDirectory,
      config: { retry_join: seeds, retry_interval: "5s", reconnect_interval: "10s" },
      ...changes,
    });
    this.agents.set(name, agent);
    return agent;
  }

  /** Kills an agent: it does not leave. */
  async kill(name: string): Promise<void> {
    await this.agent(name).kill();
    this.agents.delete(name);
  }

  /**
   * Waits until all `viewers` list every member with the status that `statusOf` returns.
   * @returns the time until then, in ms.
   */
  async agree(
    limitMs = AGREE_MS,
    viewers: readonly string[] = this.names,
    statusOf: (name: string) => string = () => "alive",
  ): Promise<number> {
    const begin = performance.now();
    const wanted = this.names.map((name) => `${name} ${statusOf(name)}`).join();
    for (const viewer of viewers) {
      let seen = "";
      await eventually(`${viewer} agrees`, Math.max(0, begin + limitMs - performance.now()), async () => {
        const statuses = await this.agent(viewer).statuses();
        seen = this.names.filter((name) => statuses.has(name)).map((n) => `${n} ${statuses.get(n)}`).join();
        if (seen === wanted) return true;
        await sleep(400);
        return false;
      }).catch((error: Error) => {
        throw new Error(`${error.message}: it sees ${seen}, and should see ${wanted}`);
      });
    }
    return performance.now() - begin;
  }

  /**
   * Sends one event from each of `senders`. Waits until all `receivers` have received all events. Other members can
   * miss events.
   * @returns the time until then, in ms.
   */
  async spread(
    senders: readonly string[],
    receivers: readonly string[],
    limitMs = SPREAD_MS,
  ): Promise<number> {
    const names = senders.map(() => `event-${++this.#events}`);
    await Promise.all(senders.map((sender, i) => this.agent(sender).event(names[i]!)));
    const begin = performance.now();
    const missing = () =>
      receivers.flatMap((receiver) => {
        return names.filter((name) => !this.agent(receiver).received.has(name)).map((name) =>
          `${receiver} ${name}`
        );
      });
    await eventually(`all events at all`, limitMs, () => missing().length === 0).catch((error: Error) => {
      throw new Error(
        `${error.message}; missing: ${missing().length}, as ${missing().slice(0, 9).join(", ")}`,
      );
    });
    return performance.now() - begin;
  }

  /** Checks that no agent has delivered an event twice. */
  nothingCameTwice(): void {
    for (const { name, received } of this.agents.values()) {
      for (const [event, count] of received) equal(count, 1, `${name} delivered ${event} ${count} times`);
    }
  }

  /**
   * Finds reports of failures in the log lines that the agents write from now on.
   * @param pattern matches a report. It has the flag `g`, and one group: the name of the reported member.
   * @returns a function that returns all reports since this call.
   */
  async watch(pattern: RegExp = MEMBER_FAILED): Promise<() => Promise<FailureReport[]>> {
    const begins = new Map<string, number>();
    for (const [name, agent] of this.agents) begins.set(name, (await agent.log()).length);
    return async () => {
      const failureReports: FailureReport[] = [];
      for (const [name, agent] of this.agents) {
        const news = (await agent.log()).slice(begins.get(name) ?? 0);
        for (const [line, member] of news.matchAll(pattern)) {
          failureReports.push({ by: name, member: member!, line });
        }
      }
      return failureReports;
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.agents.values()].map((agent) => agent.kill()));
    await this.lab[Symbol.asyncDispose]();
  }
}

/** Creates the directory in memory, if possible. Then an agent that writes its log never waits for a busy disk. */
async function makeLogDirectory(): Promise<string> {
  return await Deno.makeTempDir({ prefix: PREFIX, dir: "/dev/shm" }).catch(() => {
    return Deno.makeTempDir({ prefix: PREFIX });
  });
}

/** Checks that no member of `among` has reported another member of `among` as failed. */
export function noFailureReports(failureReports: readonly FailureReport[], among: readonly string[]): void {
  const wrong = failureReports.filter(({ by, member }) => among.includes(by) && among.includes(member));
  ok(
    wrong.length === 0,
    `${wrong.length} false:\n${wrong.map(({ by, line }) => `${by}: ${line}`).join("\n")}`,
  );
}

/**
 * Checks that at most `fewMax` members reported the same member as failed. Under heavy loss, a refutation can miss a
 * member, because gossip sends each message a limited number of times. That member then corrects its list at its next
 * push/pull.
 */
export function noWidespreadReports(failureReports: readonly FailureReport[], fewMax: number): void {
  for (const member of new Set(failureReports.map((failureReport) => failureReport.member))) {
    const by = failureReports.filter((failureReport) => failureReport.member === member).map((
      failureReport,
    ) => failureReport.by);
    ok(by.length <= fewMax, `${member} was declared failed by ${by}`);
  }
}

/** All members of {@linkcode NAMES} except `names`. */
export function others(names: readonly string[]): string[] {
  return NAMES.filter((name) => !names.includes(name));
}

/**
 * Runs a test with an empty cluster of its own. The agents' logs are kept when the test fails.
 * @param seed as for {@linkcode FaultCluster.create}.
 * @param names as for {@linkcode FaultCluster.create}.
 */
export async function withCluster(
  seed: number,
  run: (cluster: FaultCluster) => Promise<void>,
  names: readonly string[] = NAMES,
): Promise<void> {
  const isLarge = names.length >= NAMES.length;
  using _turn = isLarge ? await turnOfLargeCluster() : undefined;
  // The agents inherit this priority. With normal priority, they would pause while other tests keep the machine busy.
  // The start of a large cluster keeps it busy too, so small clusters come first.
  await using _priority = await makeUrgent(Deno.pid, isLarge ? Priority.raised : Priority.urgent);
  const cluster = await FaultCluster.create(seed, names);
  try {
    await run(cluster);
  } catch (error) {
    console.error(`the agents' logs are in ${cluster.logDirectory}`);
    throw error;
  } finally {
    await cluster[Symbol.asyncDispose]();
    await Deno.remove(cluster.directory, { recursive: true });
  }
  await Deno.remove(cluster.logDirectory, { recursive: true });
}

/** Waits until no other process runs a large cluster, because two cores carry only one. Closing the file ends the turn. */
async function turnOfLargeCluster(): Promise<Deno.FsFile> {
  const file = await Deno.open(`/tmp/${PREFIX}turn`, { create: true, write: true });
  await file.lock(true);
  return file;
}

/** Runs one step of a test, and then removes all faults from the network. After a failure, the next step also runs. */
export type Step = (
  title: string | { name: string; ignore: boolean },
  run: () => Promise<void>,
) => Promise<void>;

/**
 * Registers a test with a cluster of its own.
 * @param isPossible false if this machine does not meet another requirement of the test. The test is then ignored.
 * @param names names of the members.
 */
export function testFaults(
  name: string,
  seed: number,
  run: (cluster: FaultCluster, step: Step) => Promise<void>,
  isPossible = true,
  names: readonly string[] = NAMES,
): void {
  const ignore = OURS === undefined || THEIRS === undefined || !CAN_MAKE_NETWORKS || !isPossible;
  const fn = (t: Deno.TestContext) =>
    withCluster(seed, async (cluster) => {
      let hasFailed = false;
      await run(cluster, async (title, runStep) => {
        const step = typeof title === "string" ? { name: title, ignore: false } : title;
        if (!await t.step({ ...step, fn: runStep }) && !step.ignore) hasFailed = true;
        cluster.lab.setAll({});
      });
      ok(!hasFailed, "a step has failed");
    }, names);
  Deno.test({ name, ignore, fn });
}
