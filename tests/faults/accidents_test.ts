/**
 * Faults that begin with a mistake of people or with a new machine: `serf doctor` must tell them, and
 * accuse nobody else.
 */
import { deepEqual, match, ok } from "../support/assert.ts";
import { Doctor } from "../support/doctor.ts";
import { FakeTime, needingFakeTime } from "../support/fake_time.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { type FaultCluster, testFaults } from "../lab/faults/fault_cluster.ts";
import { CAN_FILTER, Firewall } from "../lab/network/firewall.ts";

const MEMBERS = ["o01", "o02", "o03", "o04", "o05", "o06", "h01"];
/** The members of another cluster. */
const OTHERS = ["o08", "o09"];
/** This member never has a fault. */
const HEALTHY = "o04";
/** Agents that run alone for so long count as another cluster, and not as new members. */
const ALONE_MS = 130_000;
const CLOCK_S = 3 * 3_600;

testFaults(
  "faults: the doctor diagnoses common operational accidents",
  29,
  async (cluster, step) => {
    const { lab } = cluster;
    const doctor = new Doctor(cluster);
    await cluster.start(MEMBERS);
    await startOthers(cluster);
    const beginMs = performance.now();

    await step("it finds a firewall that allows only replies", async () => {
      const input = "meta l4proto { tcp, udp } th dport 7946 ct state new";
      await using _firewall = await Firewall.drop(lab, cluster.hostOf("o03"), { input });
      const [finding] = await doctor.finds(HEALTHY, ["tcp-inbound-blocked o03"]);
      match(finding!.text, /only replies/);
    });

    await step(needingFakeTime("it finds a clock that is hours off"), async () => {
      const time = new FakeTime(`${cluster.directory}/time`);
      time.setOffset(CLOCK_S);
      await cluster.agent("o05").leave();
      const { pid } = await cluster.launch("o05", { env: time.env });
      await eventually("o05 returns", 30_000, async () => await statusAt(cluster, "o05") === "alive");
      const [finding] = await doctor.finds(HEALTHY, ["clock-wrong o05"]);
      match(finding!.text, /3 h ahead/);
      await cluster.agent("o05").leave();
      time.forget(pid);
    });

    await step("it finds agents that keep crashing, with or without a history file", async () => {
      const history = { args: [`-history=${cluster.directory}/o02.history`] };
      await cluster.agent("o02").leave();
      await cluster.start(["o02"], history);
      for (let i = 0; i < 3; i++) {
        // Only its own file shows these restarts: they are too quick for a failure.
        await cluster.kill("o02");
        await cluster.start(["o02"], history);
        await cluster.kill("o06");
        await eventually("o06 fails", 30_000, async () => await statusAt(cluster, "o06") === "failed");
        await cluster.launch("o06");
        await eventually("o06 returns", 30_000, async () => await statusAt(cluster, "o06") === "alive");
      }
      const findings = await doctor.finds(HEALTHY, ["process-restarts o06", "process-restarts o02"]);
      for (const { text } of findings) match(text, /3 times/);
    });

    await step("it finds a host with round trips of 600 ms", async () => {
      const host = cluster.hostOf("o01");
      lab.setAll({ delayMs: 300 }, (from, to) => from === host || to === host);
      // Coordinates follow within half a minute.
      await eventually("serf rtt knows it", 90_000, async () => {
        const [, ms] = /rtt: ([\d.]+) ms/.exec(await doctor.ask(HEALTHY, "rtt", "o01"))!;
        return Math.abs(Number(ms) - 600) < 100;
      }, 2_000);
      const [finding] = await doctor.finds(HEALTHY, ["network-slow o01"]);
      match(finding!.text, /probe timeout of the `lan` profile is 500 ms/);
    });

    await step("it finds two clusters that were merged by accident", async () => {
      await sleep(Math.max(0, beginMs + ALONE_MS - performance.now()));
      const address = lab.addressOf(cluster.hostOf("o01"));
      deepEqual(await cluster.agent("o08").client.join([address], false), 1);
      await eventually(
        "the clusters are one",
        30_000,
        async () => await statusAt(cluster, "o09") === "alive",
      );
      const [finding] = await doctor.comesToFind(HEALTHY, ["clusters-merged o08,o09"]);
      ok(finding!.evidence.includes(`o08 joined ${address} at that time.`), JSON.stringify(finding));
    });
  },
  CAN_FILTER,
  [...MEMBERS, ...OTHERS],
);

async function startOthers(cluster: FaultCluster): Promise<void> {
  const [first, second] = OTHERS as [string, string];
  await cluster.launch(first, { config: {} });
  await cluster.launch(second, { config: { start_join: [cluster.lab.addressOf(cluster.hostOf(first))] } });
}

/** The status of a member in the list of the healthy one. */
async function statusAt(cluster: FaultCluster, name: string): Promise<string | undefined> {
  return (await cluster.agent(HEALTHY).statuses()).get(name);
}
