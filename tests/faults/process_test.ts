/**
 * Tests a cluster of both programs in which agents are stopped, have too little CPU time, cannot write to their
 * disk, or have a wrong wall clock.
 */
import { equal, ok } from "../support/assert.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { CpuQuota } from "../support/cpu_quota.ts";
import { FakeTime, needingFakeTime } from "../support/fake_time.ts";
import { CAN_MOUNT, SmallDisk } from "../support/namespaces.ts";
import {
  AGREE_MS,
  type FaultCluster,
  NAMES,
  noFailureReports,
  others,
  testFaults,
} from "../lab/faults/fault_cluster.ts";

const STOPPED = ["o05", "o17", "h03"];
/** The members with too little CPU time: a third of the cluster. */
const STARVED = ["o11", "o12", "o13", "o14", "o15", "o16", "h04", "h05"];
/**
 * The share of one processor that {@linkcode STARVED} and an endless loop have together. These members have to wait
 * for most of each second.
 */
const STARVED_RATIO = 0.02;
const STARVED_MS = 20_000;
/** The member that writes its snapshot to a full disk. */
const FULL = "o20";
/** Number of comment lines at the beginning of the snapshot. Each line has 60 bytes. */
const PADDING_LINES = 50;
const WAVE = Array.from({ length: 10 }, () => "o01");
/** The member with a wrong wall clock. */
const WRONG_CLOCK = "o19";
const HOUR_S = 3600;

/** Stops the processes of {@linkcode STOPPED} while `wait` runs. */
async function stop(cluster: FaultCluster, wait: () => Promise<unknown>): Promise<void> {
  for (const name of STOPPED) cluster.agent(name).signal("SIGSTOP");
  await wait();
  for (const name of STOPPED) {
    const stat = await Deno.readTextFile(`/proc/${cluster.agent(name).pid}/stat`);
    ok(/^\d+ \([^)]*\) T /.test(stat), `${name} stands still: ${stat}`);
    cluster.agent(name).signal("SIGCONT");
  }
}

/**
 * Limits the CPU time of {@linkcode STARVED} for a while.
 * @returns the number of seconds, and the number of seconds in which these members used up their quota.
 */
async function starve(cluster: FaultCluster): Promise<{ all: number; throttled: number }> {
  using quota = new CpuQuota(`serf-faults-${Deno.pid}`);
  const busyLoop = new Deno.Command("/bin/sh", { args: ["-c", "while :; do :; done"] }).spawn();
  try {
    quota.limit(STARVED_RATIO);
    for (const name of STARVED) quota.add(cluster.agent(name).pid);
    quota.add(busyLoop.pid);
    await sleep(STARVED_MS);
    return quota.periods();
  } finally {
    busyLoop.kill("SIGKILL");
    await busyLoop.status;
  }
}

testFaults("faults: a fault of some members does not harm the others", 3, async (cluster, step) => {
  await cluster.start();
  await cluster.agree();

  await step("three members are stopped for 5 s: no other member is declared failed", async () => {
    const healthy = others(STOPPED);
    const failureReports = await cluster.watch();
    const stopped = stop(cluster, () => sleep(5_000));
    await cluster.spread(["o01", "h01"], healthy);
    await stopped;
    await cluster.agree();
    await cluster.spread(STOPPED, NAMES);
    noFailureReports(await failureReports(), healthy);
  });

  await step(
    "three members are stopped until all others list them as failed: no other member is, and they rejoin",
    async () => {
      const healthy = others(STOPPED);
      const failureReports = await cluster.watch();
      await stop(
        cluster,
        () => cluster.agree(AGREE_MS, healthy, (name) => STOPPED.includes(name) ? "failed" : "alive"),
      );
      await cluster.agree();
      await cluster.spread(STOPPED, NAMES);
      noFailureReports(await failureReports(), healthy);
    },
  );

  await step(
    "a third of the members has too little CPU time: no other member is declared failed",
    async () => {
      const healthy = others(STARVED);
      const failureReports = await cluster.watch();
      const starving = starve(cluster);
      await cluster.spread(["o01", "h01"], healthy);
      const { all, throttled } = await starving;
      ok(all > 15 && throttled > 0.8 * all, `starved in ${throttled} of ${all} seconds`);
      await cluster.agree();
      const wrong = await failureReports();
      console.log(
        `starved in ${throttled} of ${all} seconds; ${wrong.length} failure reports, ${
          wrong.filter(({ member }) => healthy.includes(member)).length
        } of them about the healthy`,
      );
      noFailureReports(wrong, healthy);
      await cluster.spread(["o12", "h05"], NAMES);
    },
  );

  await step("a full disk has space again: the snapshot is rewritten and works", () => fillDisk(cluster));
  await step(
    needingFakeTime("the wall clock changes: the cluster is not affected"),
    () => stepClock(cluster),
  );
  cluster.nothingCameTwice();
}, CAN_MOUNT);

/** Restarts a member with other options. */
async function restart(
  cluster: FaultCluster,
  name: string,
  changes: Parameters<FaultCluster["start"]>[1],
): Promise<void> {
  await cluster.kill(name);
  await cluster.start([name], changes);
}

async function fillDisk(cluster: FaultCluster): Promise<void> {
  const directory = `${cluster.directory}/disk`;
  await Deno.mkdir(directory);
  await using disk = await SmallDisk.mount(directory);
  const binary = await disk.executable(`${cluster.directory}/agent`, OURS!);
  const changes = { binary, args: [`-snapshot=${directory}/snapshot`] };
  // The comments fill most of the file's first page. So a few more lines need a second page, which a full disk lacks.
  await disk.write("snapshot", `# ${"-".repeat(57)}\n`.repeat(PADDING_LINES));
  await restart(cluster, FULL, changes);
  await cluster.agree();
  const failureReports = await cluster.watch();
  await disk.fill();
  await eventually("it says so", AGREE_MS, async () => {
    await cluster.spread(WAVE, [FULL]);
    return (await cluster.agent(FULL).newLog()).includes("Failed to update snapshot: write");
  });
  await disk.clear();
  // The agent must now rewrite the snapshot completely, and must be able to restart with it.
  await cluster.spread(["o01", FULL, "h01"], NAMES);
  await eventually("the snapshot has the members", 60_000, async () => {
    const text = await disk.read("snapshot");
    return others([FULL]).every((name) => text.includes(`alive: ${name} `)) &&
      /\nevent-clock: \d+\n/.test(text);
  });
  noFailureReports(await failureReports(), NAMES);
  await restart(cluster, FULL, changes);
  await cluster.agree();
  ok((await cluster.agent(FULL).newLog()).includes("Re-joined to previously known node"));
}

async function stepClock(cluster: FaultCluster): Promise<void> {
  const time = new FakeTime(`${cluster.directory}/time`);
  await restart(cluster, WRONG_CLOCK, { env: { ...time.env, TZ: "UTC" } });
  await cluster.agree();
  const failureReports = await cluster.watch();
  for (const hours of [1, -2, 0]) {
    time.setOffset(hours * HOUR_S);
    await cluster.spread([WRONG_CLOCK, "o01"], NAMES);
    // The log lines have the agent's own time.
    const stamps = [...(await cluster.agent(WRONG_CLOCK).newLog()).matchAll(/^ +(\S+ \S+) \[/gm)];
    const last = Date.parse(`${stamps.at(-1)![1]!.replaceAll("/", "-").replace(" ", "T")}Z`);
    equal(Math.round((last - Date.now()) / 1000 / HOUR_S - hours) || 0, 0, stamps.at(-1)![1]);
    await sleep(5_000);
  }
  await cluster.agree(AGREE_MS, [WRONG_CLOCK, "o01", "h01"]);
  noFailureReports(await failureReports(), NAMES);
  const { pid } = cluster.agent(WRONG_CLOCK);
  await cluster.kill(WRONG_CLOCK);
  time.forget(pid);
}
