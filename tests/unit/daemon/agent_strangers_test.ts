/** Which addresses `serf agent` joins when it is alone, after another agent has got them. In a simulated world. */
import { equal, match, ok } from "../../support/assert.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

const SEED = "10.1.0.1";

/** Starts a seed and a worker, and stops the seed. It leaves only if `leaveOnTerminate` is set. */
async function afterStop(workerFlags: CommandLine, seedFlags: CommandLine = {}, aloneMs = 8_000) {
  const network = new SimNetwork(new SimClock(), 1);
  const start = (flags: CommandLine) => {
    const platform = new FakePlatform({ network, hosts: { seed: [SEED] } });
    const exit = runAgent({ profile: "local", ...flags }, platform, new SignalWatch(platform));
    const leave = async (signal = "SIGINT") => {
      platform.signal(signal);
      await inTime(platform, exit);
    };
    return { platform, leave };
  };
  const seed = start({ nodeName: "seed", bind: SEED, ...seedFlags });
  await pass(seed.platform, 1_500);
  const worker = start({ nodeName: "worker", bind: "10.1.0.2", ...workerFlags });
  await pass(seed.platform, 3_000);
  await seed.leave("SIGTERM");
  await pass(worker.platform, aloneMs);
  /** Runs an agent without any join at the seed's address. @returns true if the worker has joined it. */
  const isJoined = async (nodeName: string) => {
    const { platform, leave } = start({ nodeName, bind: SEED });
    await pass(platform, 35_000);
    await leave();
    return platform.output.includes("EventMemberJoin: worker");
  };
  return { worker, isJoined };
}

for (const address of [SEED, `${SEED}:7946`, `seed/${SEED}`]) {
  Deno.test(`serf agent -join=${address} rejoins that address only if the agent there still has the same name`, async () => {
    const { worker, isJoined } = await afterStop({ startJoin: [address] });
    equal(await isJoined("stranger"), false);
    match(worker.platform.output, /Failed to join 10.1.0.1:7946: the agent there does not answer as seed/);
    ok(await isJoined("seed"), worker.platform.output);
    await worker.leave();
  });
}

Deno.test("serf agent remembers which member was at a -join address, even after that member is reaped", async () => {
  const { worker, isJoined } = await afterStop({ startJoin: [SEED], reconnectTimeoutMs: 1_000 }, {}, 40_000);
  match(worker.platform.output, /EventMemberReap: seed/);
  equal(await isJoined("stranger"), false);
  ok(await isJoined("seed"), worker.platform.output);
  await worker.leave();
});

Deno.test("serf agent rejoins a known member, but not a stranger, at a -join address that no member advertises", async () => {
  const { worker, isJoined } = await afterStop({ startJoin: [SEED] }, { advertise: "10.1.0.9" });
  equal(await isJoined("stranger"), false);
  ok(await isJoined("seed"), worker.platform.output);
  await worker.leave();
});

Deno.test("serf agent does not rejoin a member that left through a -join address that no member advertises", async () => {
  const { worker, isJoined } = await afterStop({ startJoin: [SEED] }, {
    advertise: "10.1.0.9",
    leaveOnTerminate: true,
  });
  equal(await isJoined("seed"), false);
  await worker.leave();
});

for (
  const flags of [{ startJoin: ["seed"] }, { retryJoin: [SEED] }, { retryJoin: [SEED], startJoin: [SEED] }]
) {
  Deno.test(`serf agent with ${JSON.stringify(flags)} joins a replacement for a failed seed that has a different name`, async () => {
    const { worker, isJoined } = await afterStop(flags);
    ok(await isJoined("successor"), worker.platform.output);
    await worker.leave();
  });
}
