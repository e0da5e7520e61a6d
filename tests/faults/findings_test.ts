/** Injects faults. Only the error texts of the agents name the cause. `serf doctor` must name it, and accuse nobody else. */
import { deepEqual, ok } from "../support/assert.ts";
import { Doctor } from "../support/doctor.ts";
import { eventually, runCommand, sleep } from "../lab/agents.ts";
import { CAN_FILTER, Firewall } from "../lab/network/firewall.ts";
import { testFaults } from "../lab/faults/fault_cluster.ts";

const MEMBERS = ["o01", "o02", "o03", "o04", "o05", "o06", "h01"];
/** This host has no agent at first. */
const SPARE = "o07";
/** This member never has a fault. */
const HEALTHY = "o04";
/**
 * The time until packet loss has lasted for three periods of 30 s. Before that, the doctor can add the pings that the
 * earlier steps have lost at other hosts, and blame the whole network.
 */
const LOSS_MS = 100_000;

testFaults(
  "faults: the doctor's findings name the cause",
  23,
  async (cluster, step) => {
    const { lab } = cluster;
    const doctor = new Doctor(cluster);
    const isAt = (name: string) => (from: number, to: number) =>
      from === cluster.hostOf(name) || to === cluster.hostOf(name);
    await cluster.start(MEMBERS);

    await step("it finds a host without a route to the others", async () => {
      const host = cluster.hostOf("o03");
      const network = lab.addressOf(0).replace(/\.\d+$/, ".0/24");
      const route = (await lab.run(host, `ip route show ${network}`)).trim();
      // The route to host 0 stays, because the test asks from there.
      const device = /dev (\S+)/.exec(route)![1]!;
      await lab.run(host, `ip route add ${lab.addressOf(0)} dev ${device}; ip route del ${network}`);
      await doctor.finds("o03", ["route-missing o03"]);
      await lab.run(host, `ip route add ${route}`);
    });

    await step("it finds an agent that has run out of file descriptors", async () => {
      const { pid } = cluster.agent("o06");
      const limit = async (soft: string) => {
        const { code, stderr } = await runCommand("/usr/bin/prlimit", [`--pid=${pid}`, `--nofile=${soft}:`]);
        deepEqual([code, stderr], [0, ""]);
      };
      await limit("3"); // The standard streams have these.
      await doctor.comesToFind(HEALTHY, ["files-exhausted o06"]).finally(() => limit("1024"));
    });

    await step("it finds a firewall that rate-limits UDP", async () => {
      const input = "meta l4proto udp limit rate over 5/second burst 5 packets";
      await using _firewall = await Firewall.drop(lab, cluster.hostOf("o02"), { input });
      await doctor.finds(HEALTHY, ["udp-limited o02"]);
    });

    await step("it finds 30 % packet loss at one host", async () => {
      lab.setAll({ lossRatio: 0.3 }, isAt("o02"));
      await sleep(LOSS_MS);
      await doctor.comesToFind(HEALTHY, ["packet-loss o02"]);
    });

    await step(
      "it finds different timings and a failing handler on a host that returned at a new address",
      async () => {
        // A witness that has just started reports the old address as news. That must not become the time of the move.
        await cluster.agent("o05").leave();
        await cluster.start(["o05"]);
        await cluster.kill("o03");
        const script = `${cluster.directory}/go.sh`;
        const address = `${lab.addressOf(cluster.hostOf(SPARE))}:7946`;
        await Deno.writeTextFile(script, "echo no database >&2; exit 3");
        await cluster.start([SPARE], {
          args: ["-node=o03", "-profile=local", `-event-handler=user:go=sh ${script}`],
        });
        const story = await eventually("the history tells the move", 60_000, async () => {
          const story = await doctor.ask(HEALTHY, "history", "-member=o03");
          const last = story.split("\n").findLast((line) => /^[\d:]+ {2}o03 /.test(line)) ?? "";
          return last.endsWith(`o03 moved to ${address}.`) && story;
        }, 1_000);
        ok(!story.includes("two hosts"), story);
        await cluster.agent(SPARE).event("go");
        const [handler] = await doctor.comesToFind(HEALTHY, ["handler-failed o03", "timings-differ o03"]);
        ok(handler!.evidence.some((line) => line.endsWith("no database")), JSON.stringify(handler));
      },
    );
  },
  CAN_FILTER,
  [...MEMBERS, SPARE],
);
