/**
 * Keeps a cluster busy with events, queries, and members that are killed, leave and return. Meanwhile it
 * samples the memory and files of our agents, and fits a line to the samples. A leak has a positive slope.
 */
import { ok, strictEqual as equal } from "node:assert/strict";
import { sleep } from "../agents.ts";
import { type FaultCluster, NAMES, noFailureReports, others, SPREAD_MS } from "./fault_cluster.ts";
import { readUsage, type Usage } from "./usage.ts";

/** The members that are killed or leave, and then return. One of them runs HashiCorp's program. */
const CHURNING = ["o18", "o19", "o20", "h05"];
const STEADY = others(CHURNING);
const SAMPLE_MS = 2_000;
const EVENT_MS = 1_000;
const QUERY_MS = 5_000;
/**
 * A member is down for `AWAY_MS`, which is longer than the detection of its death. The next member goes down
 * `BACK_MS` after its return.
 */
const AWAY_MS = 10_000;
const BACK_MS = 5_000;

/** The durations of a soak. */
export interface SoakOptions {
  readonly durationMs: number;
  /** Time before the first sample. Within this time, caches fill and code is compiled. */
  readonly warmUpMs: number;
}

/**
 * The growth of one of our agents that runs all the time. The growth is per minute. It is the slope of a line that is
 * fitted to all samples.
 */
export interface AgentTrend {
  readonly name: string;
  readonly samples: number;
  readonly residentKib: number;
  readonly anonymousKib: number;
  /** The growth in the first and in the second half. A cache that fills grows more slowly in the second half. */
  readonly anonymousHalvesKib: readonly [number, number];
  readonly filesSlope: number;
  readonly threadsSlope: number;
  /** Wake-ups per second, which timers cause, in the first and in the last third. */
  readonly wakeUps: readonly [number, number];
  /**
   * The minimum number of open files in the first and in the last third. The minimum does not count files that are
   * open only for a moment.
   */
  readonly files: readonly [number, number];
  /** The minimum number of threads in the first and in the last third. */
  readonly threads: readonly [number, number];
  /** Resident memory in the first and in the last sample, in KiB. */
  readonly resident: readonly [number, number];
}

/** The result of a soak. */
export interface SoakReport {
  readonly events: number;
  readonly queries: number;
  /** Number of acknowledgements that arrived for all queries, and the number without any loss. */
  readonly acks: readonly [number, number];
  readonly deaths: number;
  /** Number of reports that a killed member has failed, from members that ran all the time. */
  readonly failureReports: number;
  readonly leaves: number;
  readonly trends: readonly AgentTrend[];
}

/**
 * Runs a soak in a formed cluster.
 * @throws when an event was lost or delivered twice, or a running member was reported as failed.
 */
export async function soak(cluster: FaultCluster, options: SoakOptions): Promise<SoakReport> {
  const end = performance.now() + options.durationMs;
  const failureReports = await cluster.watch();
  const receivedBefore = new Map(STEADY.map((name) => [name, cluster.agent(name).received.size]));
  const sampling = sampleUntil(cluster, options.warmUpMs, end);
  const asking = askUntil(cluster, end);
  const churning = churnUntil(cluster, end);
  const events = await sendUntil(cluster, end);
  const [usages, { queries, acks }, { deaths, leaves }] = await Promise.all([sampling, asking, churning]);
  await cluster.agree();
  for (const name of STEADY) {
    equal(cluster.agent(name).received.size - receivedBefore.get(name)!, events, name);
  }
  cluster.nothingCameTwice();
  const given = await failureReports();
  noFailureReports(given, STEADY);
  ok(events > 0 && queries > 0 && deaths > 0, `${events} events, ${queries} queries, ${deaths} deaths`);
  const found = given.filter(({ by }) => STEADY.includes(by)).length;
  ok(found > 0, "no death was found out");
  const trends = [...usages].map(([name, samples]) => trendOf(name, samples));
  return {
    events,
    queries,
    acks: [acks, queries * STEADY.length],
    deaths,
    failureReports: found,
    leaves,
    trends,
  };
}

/** Sends events until `end`. @returns their number. All members that ran all the time have received all events. */
async function sendUntil(cluster: FaultCluster, end: number): Promise<number> {
  const spreads: Promise<unknown>[] = [];
  for (let i = 0; performance.now() < end; i++) {
    spreads.push(cluster.spread([STEADY[(7 * i) % STEADY.length]!], STEADY, SPREAD_MS));
    await sleep(EVENT_MS);
  }
  await Promise.all(spreads);
  return spreads.length;
}

async function askUntil(cluster: FaultCluster, end: number): Promise<{ queries: number; acks: number }> {
  let queries = 0;
  let acks = 0;
  const finished: Promise<void>[] = [];
  const steady = new Set(STEADY);
  for (; performance.now() < end; queries++) {
    const { promise, resolve } = Promise.withResolvers<void>();
    finished.push(promise);
    const query = { name: "soak", payload: new Uint8Array(16), requestAck: true, relayFactor: 1 };
    const filters = { filterNodes: [], filterTags: new Map<string, string>() };
    const { client } = cluster.agent(STEADY[(5 * queries) % STEADY.length]!);
    await client.query({ ...query, ...filters }, 0n, ({ type, from }) => {
      if (type === "ack" && steady.has(from)) acks++;
      if (type === "done") resolve();
    });
    await sleep(QUERY_MS);
  }
  await Promise.all(finished);
  return { queries, acks };
}

/** Kills members or makes them leave, one after the other, and starts them again. */
async function churnUntil(cluster: FaultCluster, end: number): Promise<{ deaths: number; leaves: number }> {
  let deaths = 0;
  let leaves = 0;
  for (let i = 0; performance.now() + AWAY_MS + BACK_MS < end; i++) {
    const name = CHURNING[i % CHURNING.length]!;
    if (i % 3 === 2) {
      await cluster.agent(name).leave();
      cluster.agents.delete(name);
      leaves++;
    } else {
      await cluster.kill(name);
      deaths++;
    }
    await sleep(AWAY_MS);
    await cluster.start([name]);
    await sleep(BACK_MS);
  }
  return { deaths, leaves };
}

async function sampleUntil(
  cluster: FaultCluster,
  warmUpMs: number,
  end: number,
): Promise<Map<string, Usage[]>> {
  const names = STEADY.filter((name) => name.startsWith("o"));
  // Bounded: the duration of the soak.
  const usages = new Map<string, Usage[]>(names.map((name) => [name, []]));
  await sleep(warmUpMs);
  while (performance.now() < end) {
    for (const [name, samples] of usages) samples.push(readUsage(cluster.agent(name).pid));
    await sleep(SAMPLE_MS);
  }
  return usages;
}

function trendOf(name: string, samples: readonly Usage[]): AgentTrend {
  const half = Math.floor(samples.length / 2);
  const third = Math.floor(samples.length / 3);
  const [early, late] = [samples.slice(0, third), samples.slice(-third)];
  const least = (of: readonly Usage[], field: "files" | "threads") => Math.min(...of.map((s) => s[field]));
  const wakeUps = (of: readonly Usage[]) => {
    const [first, last] = [of[0]!, of.at(-1)!];
    return 1000 * (last.wakeUps - first.wakeUps) / (last.atMs - first.atMs);
  };
  return {
    name,
    samples: samples.length,
    residentKib: slopePerMinute(samples, "residentKib"),
    anonymousKib: slopePerMinute(samples, "anonymousKib"),
    anonymousHalvesKib: [
      slopePerMinute(samples.slice(0, half), "anonymousKib"),
      slopePerMinute(samples.slice(half), "anonymousKib"),
    ],
    filesSlope: slopePerMinute(samples, "files"),
    threadsSlope: slopePerMinute(samples, "threads"),
    wakeUps: [wakeUps(early), wakeUps(late)],
    files: [least(early, "files"), least(late, "files")],
    threads: [least(early, "threads"), least(late, "threads")],
    resident: [samples[0]!.residentKib, samples.at(-1)!.residentKib],
  };
}

/** The slope of the least-squares line. */
export function slopePerMinute(samples: readonly Usage[], field: Exclude<keyof Usage, "atMs">): number {
  const mean = (values: readonly number[]) => values.reduce((a, b) => a + b, 0) / values.length;
  const atMs = mean(samples.map((sample) => sample.atMs));
  const value = mean(samples.map((sample) => sample[field]));
  const covariance = mean(samples.map((sample) => (sample.atMs - atMs) * (sample[field] - value)));
  const variance = mean(samples.map((sample) => (sample.atMs - atMs) ** 2));
  return 60_000 * covariance / variance;
}

/** A description of the cluster's size. */
export const SIZE: string = `${NAMES.length} agents, ${CHURNING.length} of them come and go`;
