/** The measurements with real agents. They are the same for this program and for Consul. */
import { sleep } from "../../../tests/lab/agents.ts";
import { CLUSTER_SIZE, DNS_PORT, type DnsCluster } from "./dns_cluster.ts";

/** For each fault, the functions that inject it and clear it on the agent with the given index. */
const FAULTS = {
  refused: [(cluster, index) => cluster.stopService(index), (cluster, index) => cluster.startService(index)],
  killed: [(cluster, index) => cluster.killAgent(index), (cluster, index) => cluster.startAgent(index)],
  silent: [(cluster, index) => cluster.setLoss(index, 1), (cluster, index) => cluster.setLoss(index, 0)],
} satisfies Record<string, ((cluster: DnsCluster, index: number) => unknown)[]>;

/** The agents to kill. They include two of Consul's three servers. */
const LOST_HALF = [0, 1, 3, 4, 5];
/** Both programs notice a failure well within this time. */
const NOTICE_MS = 15_000;
const QUERIES_PER_AGENT = 20;

/** @returns for each trial, the milliseconds from the fault until another agent's answer lacks the member. */
export async function timeToOmit(
  cluster: DnsCluster,
  fault: keyof typeof FAULTS,
  trials: number,
): Promise<number[]> {
  const [begin, end] = FAULTS[fault];
  const timesMs = [];
  for (let trial = 0; trial < trials; trial++) {
    // Never take down Consul's servers, only their services, because a leader election would inflate Consul's time.
    const index = fault === "refused" ? trial : 3 + trial % (cluster.observer - 3);
    // Inject the fault at a random point in the health check and probe intervals.
    await sleep(1_000 * Math.random());
    const startMs = performance.now();
    await begin!(cluster, index);
    await cluster.untilOmitted(index);
    timesMs.push(performance.now() - startMs);
    end!(cluster, index);
    await cluster.untilWhole();
  }
  return timesMs;
}

/** Runs dnsperf on the host of an agent. Each answer has ten addresses. Only replies without an error count. */
export async function queriesPerSecond(cluster: DnsCluster): Promise<number> {
  const file = `${cluster.directory}/queries`;
  await Deno.writeTextFile(file, `${cluster.product.serviceName} A\n`);
  const command = `dnsperf -s 127.0.0.1 -p ${DNS_PORT} -d ${file} -e -l 5 -t 1`;
  const report = await cluster.lab.run(cluster.firstHost + cluster.observer, command);
  await cluster.untilWhole();
  return Number(/NOERROR (\d+)/.exec(report)?.[1] ?? 0) / Number(/Run time \(s\): +(\S+)/.exec(report)![1]);
}

/** Kills half of the agents, and asks the others. @returns percentages of the queries. */
export async function answersWithHalfDown(cluster: DnsCluster): Promise<{ answered: number; right: number }> {
  await Promise.all(LOST_HALF.map((index) => cluster.killAgent(index)));
  await sleep(NOTICE_MS);
  const running = [...Array(CLUSTER_SIZE).keys()].filter((index) => !LOST_HALF.includes(index));
  const expected = running.map((index) => cluster.addressOf(index)).sort().join();
  const answers = await Promise.all(
    running.flatMap((index) => Array.from({ length: QUERIES_PER_AGENT }, () => cluster.answerAt(index))),
  );
  const percentOf = (isMeant: (answer: string[]) => boolean) =>
    Math.round(100 * answers.filter(isMeant).length / answers.length);
  return {
    answered: percentOf(({ length }) => length > 0),
    right: percentOf((answer) => answer.join() === expected),
  };
}
