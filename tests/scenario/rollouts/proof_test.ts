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
  scenario(`Success on a host with ${what} does not prove a version for the web service`, [
    first,
    ...webHosts(3),
  ], async (world, lb) => {
    world.release("v2", { ...CRASHES, crashing: ["web"] });
    const { exitCode } = await world.run(lb, "rollout -retain deploy v2");
    await world.pass(15_000);
    deepEqual([exitCode, whoRan(world, "v2"), lb.resolve("web").length], [1, ["cron", "w1"], 2]);
  });
}

scenario(
  "Success on a host that an operator has drained does not prove a version",
  webHosts(4),
  async (world, lb, w1) => {
    world.release("v2", CRASHES);
    w1.drained.get("web").set(true, world.nowMs);
    await world.run(w1, "drain web");
    await world.pass(3_000);
    const { exitCode } = await world.run(lb, "rollout deploy v2");
    deepEqual([exitCode, whoRan(world, "v2").filter((name) => name !== "w1").length], [1, 1]);
  },
);

for (const flags of ["-batch=1", "-batch=2 -min-healthy=2"]) {
  const hosts = webHosts(3, { copies: [WEB, WORKER] });
  scenario(
    `A bad version stops at the first web host even if the workers are already failing, with ${flags}`,
    hosts,
    async (world, lb) => {
      for (const host of world.hosts) host.application.stop(["worker"]);
      world.release("v2", { ...CRASHES, crashing: ["web"] });
      await world.pass(10_000);
      const dns = watchDns(world, lb);
      const { exitCode } = await world.run(lb, `rollout ${flags} deploy v2`);
      await world.pass(15_000);
      deepEqual([exitCode, whoRan(world, "v2").length, dns.least], [1, 1, 2]);
    },
  );
}

scenario("Hosts that are not serving deploy regardless of -min-healthy", webHosts(3), async (world, lb) => {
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
  "A host that is drained during its observation does not prove the version",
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
  "A skipped canary records its failure if it fails while the other hosts are deploying",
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
  "A rollout does not pause for -observe between hosts once the version is proven",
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
    `A failing service that the handler's 'services' key leaves out does not fail the run, with ${what}`,
    hosts,
    async (world, lb, w1) => {
      w1.application.stop(["worker"]);
      await world.pass(7_000);
      equal((await world.run(lb, "rollout -observe=2s deploy v2")).summary, "Done: 2 ok");
    },
  );
}

scenario(
  "A host that is paused during its observation gets its result only after it resumes",
  webHosts(3),
  async (world, lb, w1) => {
    const rollout = world.type(lb, "rollout -observe=1s deploy v2");
    await untilPrinted(world, rollout, /w1: observing/);
    w1.pause(3_000);
    const resumesMs = world.nowMs + 3_000;
    equal((await world.finish(rollout)).summary, "Done: 3 ok");
    ok(rollout.results[0].atMs >= resumesMs);
  },
);

scenario(
  "The observation starts over if a service's drain ends shortly before the observation would",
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
