/** `serf doctor` in simulated clusters without a fault that needs a person. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { reportingCluster } from "../../support/reporting_cluster.ts";
import { type DiagnosingAgent, runDiagnosis } from "../../../lib/agent/diagnosis/run_diagnosis.ts";
import type { LinkConditions } from "../../../lib/sim/faults.ts";
import type { Reporter } from "../../../lib/agent/diagnosis/reporter.ts";
import type { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { Diagnosis, Finding } from "../../../lib/doctor/finding.ts";
import { seeds, sized } from "../../support/size.ts";

const MEMBERS = 50;
const SEEDS = seeds(1, 10);

/** Forms a cluster, and runs the doctor at `n0`. @param crashed the number of members that end before that. */
async function findingsOf(
  seed: number,
  link: Partial<LinkConditions>,
  size = MEMBERS,
  crashed = 0,
): Promise<readonly Finding[]> {
  const { cluster, reporters } = reportingCluster(seed, size);
  cluster.world.faults.setEverywhere(link);
  for (const node of cluster.nodes.slice(size - crashed)) node.crash();
  cluster.runFor(60_000);
  return await askDoctor(cluster, reporters.get("n0")!, seed);
}

/**
 * Loses packets on some links of ten members, and runs the doctor after `ms`.
 * @returns the findings as `CODE MEMBERS`.
 */
async function findingsWithLoss(
  seed: number,
  asker: string,
  lossRatio: number,
  isLossy: (from: string, to: string) => boolean,
  ms = 200_000,
): Promise<string[]> {
  const { cluster, reporters } = reportingCluster(seed, 10);
  cluster.runFor(30_000);
  for (const from of cluster.nodes) {
    for (const to of cluster.nodes) {
      if (isLossy(from.name, to.name)) cluster.world.faults.setLink(from.host, to.host, { lossRatio });
    }
  }
  cluster.runFor(ms);
  const findings = await askDoctor(cluster, reporters.get(asker)!, seed);
  return findings.map(({ code, members }) => `${code} ${members.join()}`);
}

async function askDoctor(
  cluster: SerfCluster,
  reporter: Reporter,
  seed: number,
): Promise<readonly Finding[]> {
  return (await diagnosisOf(cluster, reporter, seed)).findings;
}

async function diagnosisOf(cluster: SerfCluster, agent: DiagnosingAgent, seed: number): Promise<Diagnosis> {
  let diagnosis: Diagnosis | undefined;
  const random = new SeededRandom(seed, "doctor");
  void runDiagnosis(agent, { clock: cluster.world.clock, random }, false).then((result) =>
    diagnosis = result
  );
  while (diagnosis === undefined) {
    cluster.runFor(1);
    await new Promise(setImmediate); // The diagnosis continues in microtasks.
  }
  return diagnosis;
}

Deno.test("cluster: the doctor finds nothing among 50 healthy members", async () => {
  for (const seed of SEEDS) deepEqual(await findingsOf(seed, {}), []);
});

Deno.test("cluster: the doctor blames the network, and no member, for 5 % packet loss", async () => {
  for (const seed of SEEDS) {
    for (const { code, text } of await findingsOf(seed, { lossRatio: 0.05 })) {
      deepEqual([code, text.split(":")[0]], ["packet-loss", "Packets between most members are being lost"]);
    }
  }
});

Deno.test("cluster: the doctor names the host or the link that loses packets, and no other problem", async () => {
  const host = (from: string, to: string) => from === "n3" || to === "n3";
  const link = (from: string, to: string) => ["n3 n4", "n4 n3"].includes(`${from} ${to}`);
  for (const seed of SEEDS.slice(0, 4)) {
    for (const asker of ["n0", "n3"]) {
      deepEqual(await findingsWithLoss(seed, asker, 0.05, host), ["packet-loss n3"]);
      deepEqual(await findingsWithLoss(seed, asker, 0.3, host), ["packet-loss n3"]);
      deepEqual(await findingsWithLoss(seed, asker, 0.3, link), ["packet-loss n3,n4"]);
    }
    deepEqual(await findingsWithLoss(seed, "n0", 0.3, host, 10_000), [], "after a few seconds");
  }
});

Deno.test("cluster: the doctor blames only members that are gone, even if there are many of them", async () => {
  const [size, crashed] = sized([30, 12], [100, 40]);
  const findings = await findingsOf(1, {}, size, crashed);
  const blamed = findings.flatMap(({ members }) => members);
  ok(blamed.length > 0);
  deepEqual(blamed.filter((name) => Number(name.slice(1)) < size - crashed), []);
});

Deno.test("cluster: with long round trips, the doctor names the profile and no blocked port", async () => {
  for (const roundTripMs of [600, 900, 1200]) {
    const findings = await findingsOf(1, { latencyMs: roundTripMs / 2 }, 5);
    deepEqual(findings.map(({ code }) => code), ["network-slow"], `${roundTripMs} ms`);
  }
  deepEqual(await findingsOf(1, { latencyMs: 200 }, 5), []);
});

Deno.test("cluster: in the first minute of packet loss, the doctor notes the lost pings and suggests checking again", async () => {
  for (const [seed, ms] of [[1, 10_000], [2, 25_000], [3, 50_000]] as const) {
    const { cluster, reporters } = reportingCluster(seed, 6);
    const lossy = cluster.node(3);
    cluster.runFor(30_000);
    const healthy = await diagnosisOf(cluster, reporters.get("n0")!, seed);
    deepEqual([healthy.notes, healthy.unchecked], [undefined, undefined]);
    for (const { host } of cluster.nodes) {
      cluster.world.faults.setLink(host, lossy.host, { lossRatio: 0.3 });
      cluster.world.faults.setLink(lossy.host, host, { lossRatio: 0.3 });
    }
    cluster.runFor(ms);
    const { findings, notes } = await diagnosisOf(cluster, reporters.get("n0")!, seed);
    deepEqual(findings, []);
    match(
      notes!.join(),
      /^In the last minute, \d+ of \d+ pings to and from n3 .* Check again in two minutes\.$/,
    );
  }
});

Deno.test("cluster: the doctor names the members that it has not asked", async () => {
  const { cluster, reporters } = reportingCluster(1, 20);
  match(
    (await diagnosisOf(cluster, reporters.get("n0")!, 1)).unchecked!,
    /pauses on n\d+, n\d+ and n\d+ were not checked/,
  );
});

Deno.test("cluster: a diagnosis that cannot finish in time returns what the reports show, and judges no link", async () => {
  const { cluster, reporters } = reportingCluster(1, 4);
  const reporter = reporters.get("n0")!;
  cluster.node(3).crash();
  cluster.runFor(30_000);
  reporters.get("n1")!.onReload(false);
  const peers = {
    slackMs: 0,
    askFor: reporter.peers.askFor.bind(reporter.peers),
    whoAnswersFor: reporter.peers.whoAnswersFor.bind(reporter.peers),
    testLinks: () => new Promise<void>(() => {}),
  };
  const beginMs = cluster.world.clock.nowMs();
  const { findings, isIncomplete } = await diagnosisOf(
    cluster,
    { report: () => reporter.report(), peers },
    1,
  );
  ok(cluster.world.clock.nowMs() - beginMs < 9_400);
  equal(isIncomplete, true);
  deepEqual(findings.map(({ code, members }) => `${code} ${members}`), [
    "member-failed n3",
    "reload-failed n1",
  ]);
});

Deno.test("cluster: the doctor names the sender and the event while an event storm lasts", async () => {
  const { cluster, reporters } = reportingCluster(1, 3);
  cluster.runFor(5_000);
  for (let i = 0; i < 1_200; i++) {
    cluster.node(i % 10 === 0 ? 1 : 2).life.serf.userEvent(i % 4 === 0 ? `other-${i}` : "deploy", null, true);
    cluster.runFor(5);
  }
  cluster.runFor(5_000);
  const ask = () => diagnosisOf(cluster, reporters.get("n0")!, 1);
  match((await ask()).notes!.join(), /^At least 1200 events .* n2 sent 1080 of them, such as "deploy"\./);
  cluster.runFor(120_000);
  equal((await ask()).notes, undefined);
});
