/** The rules of spare, proof and evidence. */
import { DEPLOY, WEB, WORKER } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { CRASHES, scenario, untilPrinted, watchDns, webHosts, whoRan } from "./fleets.ts";

const CRON = { name: "cron", copies: [], handlers: [DEPLOY] };

for (
  const [what, first] of Object.entries({
    "no checks": CRON,
    "another service": { ...CRON, copies: [WORKER] },
  })
) {
  scenario(`A host with ${what} is no canary for web`, [first, ...webHosts(3)], async (world, lb) => {
    world.release("v2", { ...CRASHES, crashing: ["web"] });
    const { exitCode } = await world.run(lb, "rollout -retain deploy v2");
    await world.pass(15_000);
    deepEqual([exitCode, whoRan(world, "v2"), lb.resolve("web").length], [1, ["cron", "w1"], 2]);
  });
}

scenario("A host that an operator has drained is no canary", webHosts(4), async (world, lb, w1) => {
  world.release("v2", CRASHES);
  w1.drained.get("web").set(true, world.nowMs);
  await world.run(w1, "drain web");
  await world.pass(3_000);
  const { exitCode } = await world.run(lb, "rollout deploy v2");
  deepEqual([exitCode, whoRan(world, "v2").filter((name) => name !== "w1").length], [1, 1]);
});

for (const flags of ["-batch=1", "-batch=2 -min-healthy=2"]) {
  const hosts = webHosts(3, { copies: [WEB, WORKER] });
  scenario(`A failing worker does not let all web hosts go, with ${flags}`, hosts, async (world, lb) => {
    for (const host of world.hosts) host.application.stop(["worker"]);
    world.release("v2", { ...CRASHES, crashing: ["web"] });
    await world.pass(10_000);
    const dns = watchDns(world, lb);
    const { exitCode } = await world.run(lb, `rollout ${flags} deploy v2`);
    await world.pass(15_000);
    deepEqual([exitCode, whoRan(world, "v2").length, dns.least], [1, 1, 2]);
  });
}

scenario("Hosts that serve nothing are repaired whatever the minimum is", webHosts(3), async (world, lb) => {
  for (const host of world.hosts) host.application.stop();
  await world.pass(10_000);
  const { summary } = await world.run(lb, "rollout -min-healthy=2 deploy v2");
  deepEqual([summary, lb.resolve("web").length], ["Done: 3 ok", 3]);
});

scenario(
  "A host that leaves when its service crashes stops the rollout",
  webHosts(3, { isSidecar: true }),
  async (world, lb) => {
    world.release("v2", { crashMs: 4_000 });
    const { exitCode, isRetained } = await world.run(lb, "rollout -retain deploy v2");
    deepEqual([exitCode, isRetained, whoRan(world, "v2"), lb.resolve("web").length], [1, false, ["w1"], 2]);
  },
);

scenario(
  "A host that is drained during its observation proves nothing",
  webHosts(3),
  async (world, lb, w1) => {
    world.release("v2", CRASHES);
    const rollout = world.type(lb, "rollout -wait=30s deploy v2");
    await untilPrinted(world, rollout, /w1: observing/);
    w1.drained.get("web").set(true, world.nowMs);
    await world.run(w1, "drain web");
    await world.finish(rollout);
    deepEqual([rollout.exitCode, whoRan(world, "v2")], [1, ["w1", "w2"]]);
  },
);

scenario("A host may leave after its observation", webHosts(4), async (world, lb, w1) => {
  const rollout = world.type(lb, "rollout -retain deploy v2");
  await untilPrinted(world, rollout, /w1 +ok/);
  w1.leave();
  await world.finish(rollout);
  deepEqual([rollout.exitCode, rollout.isRetained], [0, true]);
});

scenario("A failure after the observation goes into the host's record", webHosts(4), async (world, lb) => {
  world.release("v2", { crashMs: 15_000, hosts: ["w1"] });
  const { output } = await world.run(lb, "rollout deploy v2");
  match(output, /w1 +ok[^]*w1 +FAILED/);
  match((await world.run(lb, "deployed")).output, /v2 +w1 +FAILED/);
});

scenario(
  "A canary that fails while the others are at work has that in its record",
  webHosts(4),
  async (world, lb, w1) => {
    await world.run(lb, "rollout -node=w1 deploy v2");
    const rollout = world.type(lb, "rollout -skip-current deploy v2");
    await untilPrinted(world, rollout, /w2: observing/);
    w1.application.stop();
    match((await world.finish(rollout)).output, /w1 +FAILED/);
    match((await world.run(lb, "deployed")).output, /v2 +w1 +FAILED/);
  },
);

scenario(
  "Only the first batch and the end wait for the observation",
  webHosts(4),
  async (world, lb, _w1, w2, w3) => {
    equal((await world.run(lb, "rollout -observe=1m deploy v2")).summary, "Done: 4 ok");
    ok(w3.runs[0].startMs - w2.runs[0].startMs < 30_000);
  },
);

for (
  const [what, others] of [["one handler", []], ["a handler for all events", [{
    command: "logger",
    events: ["user"],
  }]]]
) {
  const hosts = webHosts(2, {
    copies: [WEB, WORKER],
    handlers: [{ ...DEPLOY, services: ["web"] }, ...others],
  });
  scenario(
    `A service outside the handler's services does not count, with ${what}`,
    hosts,
    async (world, lb, w1) => {
      w1.application.stop(["worker"]);
      await world.pass(7_000);
      equal((await world.run(lb, "rollout -observe=2s deploy v2")).summary, "Done: 2 ok");
    },
  );
}

scenario("A pause of the host postpones its verdict", webHosts(3), async (world, lb, w1) => {
  const rollout = world.type(lb, "rollout -observe=1s deploy v2");
  await untilPrinted(world, rollout, /w1: observing/);
  w1.pause(3_000);
  const resumesMs = world.nowMs + 3_000;
  equal((await world.finish(rollout)).summary, "Done: 3 ok");
  ok(rollout.results[0].atMs >= resumesMs);
});

scenario(
  "A service that returns from a drain at the end of the observation is observed anew",
  webHosts(4, { copies: [WEB, WORKER] }),
  async (world, lb, w1) => {
    world.release("v2", { crashMs: 14_000, crashing: ["web"] });
    w1.drained.get("web").set(true, world.nowMs);
    await world.run(w1, "drain web");
    const rollout = world.type(lb, "rollout deploy v2");
    await untilPrinted(world, rollout, /w1: observing/);
    await world.pass(7_000);
    await world.run(w1, "drain -off web");
    w1.drained.get("web").set(false, world.nowMs);
    await world.finish(rollout);
    deepEqual([rollout.exitCode, whoRan(world, "v2")], [1, ["w1"]]);
  },
);
