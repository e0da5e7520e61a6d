/** Injects two faults at once. `serf doctor` must name both, and accuse nobody else. */
import { Doctor } from "../support/doctor.ts";
import { sleep } from "../lab/agents.ts";
import { testFaults } from "../lab/faults/fault_cluster.ts";
import { CAN_FILTER, Firewall } from "../lab/network/firewall.ts";

const MEMBERS = ["o01", "o02", "o03", "o04", "o05", "o06", "h01"];
/** This member never has a fault. */
const HEALTHY = "o04";
/** In this time, each agent has measured the round trips to most others. */
const MEASURE_MS = 15_000;

testFaults(
  "faults: the doctor finds two simultaneous faults",
  31,
  async (cluster, step) => {
    const { lab } = cluster;
    const doctor = new Doctor(cluster);
    const drop = (name: string, matches: Record<string, string>) =>
      Firewall.drop(lab, cluster.hostOf(name), matches);
    await cluster.start(MEMBERS);

    await step("it finds a killed agent, and a host that accepts no connections", async () => {
      await using _firewall = await drop("o03", { input: "tcp dport 7946" });
      await cluster.kill("o05");
      await doctor.finds(HEALTHY, ["process-ended o05", "tcp-inbound-blocked o03"]);
    });

    await step("it finds a slow network, and a host that accepts no connections", async () => {
      lab.setAll({ delayMs: 350 });
      await using _firewall = await drop("o01", { input: "tcp dport 7946" });
      await sleep(MEASURE_MS);
      await doctor.finds(HEALTHY, ["tcp-inbound-blocked o01", "network-slow h01,o01,o02,o03,o04,o06"]);
    });

    // The last one, because its pause is reported for ten minutes.
    await step("it finds a stopped process, and a host that cannot send over UDP", async () => {
      await using _firewall = await drop("o02", { output: "udp dport 7946" });
      cluster.agent("o06").signal("SIGSTOP");
      await doctor.finds(HEALTHY, ["udp-outbound-blocked o02", "process-stuck o06"])
        .finally(() => cluster.agent("o06").signal("SIGCONT"));
    });
  },
  CAN_FILTER,
  MEMBERS,
);
