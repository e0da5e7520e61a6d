/** Tests real agents behind a forwarder that restarts, and behind a tunnel that drops fragments. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { eventually, runCommand, sleep } from "../lab/agents.ts";
import { CAN_FILTER, countOpened, Firewall } from "../lab/network/firewall.ts";
import { makeUrgent, Priority } from "../lab/faults/priority.ts";
import { AGREE_MS, type FaultCluster, type Step, testFaults } from "../lab/faults/fault_cluster.ts";

const MEMBERS = ["o01", "o02", "o03", "o04"];
const BEHIND = "o03";

testFaults("faults: agents work behind port forwarders and tunnels", 11, runSteps, CAN_FILTER, MEMBERS);

async function runSteps(cluster: FaultCluster, step: Step): Promise<void> {
  const { lab } = cluster;
  const host = cluster.hostOf(BEHIND);
  await using _priority = await makeUrgent(Deno.pid, Priority.highest);
  await cluster.start();
  await cluster.agree();

  await step("a forwarder is down for 3 s: its member is not declared failed", async () => {
    for (const name of MEMBERS) {
      await eventually(
        "idle streams",
        AGREE_MS,
        async () => await countOpened(lab, cluster.hostOf(name)) >= 3,
      );
    }
    const failures = await cluster.watch();
    const suspicions = await cluster.watch(/^.*Suspect (\S+) has failed.*$/gm);
    {
      await using firewall = await Firewall.closePort(lab, host);
      ok(await firewall.resetStreams(MEMBERS.map((name) => cluster.hostOf(name))) > 0);
      await sleep(3_000);
    }
    await sleep(5_000);
    deepEqual(await failures(), []);
    ok((await suspicions()).some(({ member }) => member === BEHIND));
  });

  await step(
    "a tunnel drops fragments: the doctor suggests a packet size that avoids the loss",
    async () => {
      // An MTU of 1280 leaves 1260 bytes for the header and the payload of UDP.
      await using tunnel = await Firewall.drop(lab, host, { input: "udp length > 1260" });
      match(await doctorsAdvice(cluster), /Set the MTU .* set 'packet_size' to 1200 on all agents/);
      for (const name of MEMBERS) {
        const { config } = cluster.agent(name).spec;
        await cluster.agent(name).stop("SIGTERM");
        await cluster.start([name], { config: { ...config, packet_size: 1200, disable_death_watch: true } });
      }
      await cluster.agree();
      const dropped = await tunnel.rejected();
      await cluster.spread(Array(40).fill("o01"), MEMBERS);
      ok(!(await doctorsAdvice(cluster)).includes("packet_size"));
      deepEqual(await tunnel.rejected(), dropped);
    },
  );

  await step("without the death watch, an agent keeps no idle connections", async () => {
    await eventually("no connections", AGREE_MS, async () => await countOpened(lab, host) === 0);
    await sleep(2_000);
    equal(await countOpened(lab, host), 0);
  });
}

async function doctorsAdvice(cluster: FaultCluster): Promise<string> {
  const { spec, rpc } = cluster.agent("o01");
  const args = ["doctor", "-format=json", `-rpc-addr=${rpc}`];
  const { stdout, stderr, code } = await runCommand(spec.binary, args);
  ok(code < 3, stderr);
  return stdout;
}
