/**
 * Network coordinates of agents of both programs, on a link with a round-trip time of 20 ms. All results of `rtt`
 * differ from HashiCorp's own result by at most a quarter.
 */
import { ok } from "../support/assert.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { type Implementation, type MixedCluster, testMixed } from "../support/mixed_cluster.ts";
import { makeUrgent } from "../lab/faults/priority.ts";
import { SlowLink } from "../support/slow_link.ts";
import { distanceSeconds } from "../../lib/coordinate/coordinate.ts";
import { createPlatform } from "../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../lib/rpc/rpc_client.ts";
import { withAttempts } from "../support/attempts.ts";

const ONE_WAY_MS = 10;
const NAMES = ["h1", "h2", "o1", "o2"];
const PAIRS = [["h1", "h2"], ["o1", "o2"], ["o1", "h1"], ["h2", "o2"]] as const;
/** Coordinates need about ten probes, one per second, to converge. */
const SETTLE_MS = 60_000;
/** Number of clusters. A probe that takes seconds on a busy machine spoils the coordinates of a cluster for minutes. */
const ATTEMPTS = 4;
const PROGRAMS: readonly Implementation[] = ["ours", "theirs"];
/** The maximum relative difference to HashiCorp's result. */
const TOLERANCE = 0.25;

/** The results of all commands, by agent and pair. The start of so many processes disturbs the measurement. */
async function figures(cluster: MixedCluster): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  for (const at of NAMES) {
    for (const by of PROGRAMS) {
      for (const [a, b] of PAIRS) {
        const { stdout } = await cluster.by(by, at, "rtt", a, b);
        const [, ms] = new RegExp(`^Estimated ${a} <-> ${b} rtt: ([0-9]+\\.[0-9]{3}) ms\n$`).exec(stdout) ??
          [];
        ok(ms !== undefined, stdout);
        found.set(`${a} <-> ${b} at ${at} by ${by}`, Number(ms));
      }
    }
  }
  return found;
}

/** The same results over open connections, without new processes. Empty if a coordinate is missing. */
async function quietFigures(clients: ReadonlyMap<string, RpcClient>): Promise<number[]> {
  const found: number[] = [];
  for (const client of clients.values()) {
    for (const [a, b] of PAIRS) {
      const [from, to] = [await client.coordinate(a), await client.coordinate(b)];
      if (from === undefined || to === undefined) return [];
      found.push(1000 * distanceSeconds(from, to));
    }
  }
  return found;
}

/** HashiCorp's own result: its command, with its agent, about two of its agents. */
function referenceOf(found: ReadonlyMap<string, number>): number {
  return found.get("h1 <-> h2 at h1 by theirs")!;
}

function isSettled(figures: readonly number[], reference: number): boolean {
  if (reference < 2 * ONE_WAY_MS * (1 - TOLERANCE)) return false;
  return figures.every((ms) => Math.abs(ms - reference) <= TOLERANCE * reference);
}

/** Starts one cluster. @returns the results as soon as all are within a quarter of HashiCorp's. */
async function settles(cluster: MixedCluster, limitMs: number): Promise<Map<string, number>> {
  await using link = new SlowLink(ONE_WAY_MS);
  const farSideOf = (name: string) => `${cluster.hostOf(name)}0`;
  for (const name of NAMES) link.attach(cluster.hostOf(name), farSideOf(name));
  await Promise.all(NAMES.map(async (name) => {
    await makeUrgent((await cluster.run(name, `-advertise=${farSideOf(name)}`)).pid);
  }));
  await cluster.meet(NAMES);
  const clients = new Map<string, RpcClient>();
  try {
    for (const [name, { rpc }] of cluster.agents) {
      clients.set(name, await RpcClient.connect(createPlatform(), rpc, ""));
    }
    let found = new Map<string, number>();
    let quiet: number[] = [];
    return await eventually("the coordinates settle", limitMs, async () => {
      await sleep(1_000);
      quiet = await quietFigures(clients);
      if (quiet.length === 0 || !isSettled(quiet, quiet[0]!)) return undefined;
      found = await figures(cluster);
      return isSettled([...found.values()], referenceOf(found)) ? found : undefined;
    }).catch((error: Error) => {
      const text = JSON.stringify(Object.fromEntries(found));
      throw new Error(`${error.message}; the figures are ${quiet} and ${text}`);
    });
  } finally {
    for (const client of clients.values()) client.close();
    await Promise.all([...cluster.agents.keys()].map((name) => cluster.kill(name)));
  }
}

testMixed(
  "interop: all results of rtt on a link of 20 ms differ from HashiCorp's by at most a quarter",
  { network: "127.0.59" },
  async (cluster) => {
    await using _priority = await makeUrgent(Deno.pid);
    await withAttempts(
      async () => ok(referenceOf(await settles(cluster, SETTLE_MS)) < 10 * ONE_WAY_MS),
      ATTEMPTS,
    );
  },
);
