/** A handler that has outlived its agent counts as running. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { untilPrinted, versionsOf, webHosts } from "./fleets.ts";
import { releaseScenario } from "./releases.ts";

const SLOW = { runMs: 90_000 };
const HANGS = { handler: "hangs" };
const ADVICE = /an earlier run has not ended\. `serf rollout -stop -kill deploy` ends it/;

function unmanaged(count: number, handler = {}) {
  return webHosts(count, { isUnmanaged: true, handlers: [{ ...DEPLOY, ...handler }] });
}

const ENDINGS = {
  killed: (host) => host.killAgent(),
  terminated: (host) => host.agent.signal("SIGTERM"),
  interrupted: (host) => host.leave(),
};

/** Starts v2 on a host, and restarts its agent meanwhile. @returns the run. */
async function outlive(fleet, host, release, end = ENDINGS.killed) {
  const { world } = fleet;
  await fleet.retain("v1");
  world.release("v2", { ...release, hosts: [host.name] });
  const rollout = fleet.begin("v2", "-batch=100%");
  await world.reach(() => host.payloads.includes("v2"));
  end(host);
  await world.reach(() => !host.isUp);
  await fleet.start(host);
  await fleet.finish(rollout);
  equal(host.runs.at(-1).outcome, "running");
  return host.runs.at(-1);
}

for (const [how, end] of Object.entries(ENDINGS)) {
  releaseScenario(
    `A rollout waits for the handler of an agent that was ${how}`,
    unmanaged(1),
    async (fleet, w1) => {
      const survivor = await outlive(fleet, w1, SLOW, end);
      match((await fleet.rollOut("v3")).output, ADVICE);
      deepEqual([survivor.outcome, versionsOf(w1)], ["ok", ["v3"]]);
    },
  );
}

const FOLLOWERS = {
  "A plain event": (fleet) => fleet.world.run(fleet.lb, "event deploy v3"),
  "A catch-up": async (fleet, host) => {
    await fleet.leave(host);
    await fleet.world.run(fleet.lb, "event -retain deploy v3");
    await fleet.start(host);
  },
  "A rollout with an edited command": (fleet, host) => {
    host.reconfigure({ handlers: [{ ...DEPLOY, command: "deploy --new" }] });
    return fleet.begin("v3");
  },
};

for (const [what, follow] of Object.entries(FOLLOWERS)) {
  releaseScenario(`${what} waits for a surviving handler`, unmanaged(1), async (fleet, w1) => {
    const survivor = await outlive(fleet, w1, SLOW);
    await follow(fleet, w1);
    await fleet.world.reach(() => w1.payloads.includes("v3"));
    equal(survivor.outcome, "ok");
    await fleet.world.pass(10_000);
    deepEqual(versionsOf(w1), ["v3"]);
  });
}

releaseScenario(
  "'prepare' waits for a surviving handler",
  unmanaged(1, { prepare: "build" }),
  async (fleet, w1) => {
    const survivor = await outlive(fleet, w1, SLOW);
    w1.canPrepare = () => survivor.outcome === "ok";
    match((await fleet.rollOut("v3")).output, ADVICE);
  },
);

releaseScenario(
  "A rollback restores the other hosts first, and says how to go on",
  unmanaged(3),
  async (fleet, ...hosts) => {
    await outlive(fleet, hosts[0], HANGS);
    const { exitCode, output } = await fleet.rollBack("-wait=10s");
    match(output, new RegExp(`w1 +FAILED .*${ADVICE.source}`));
    deepEqual([exitCode, hosts.map(({ payloads }) => payloads.at(-1))], [1, ["v2", "v1", "v1"]]);
    match((await fleet.world.run(fleet.lb, "rollout -stop -kill deploy")).output, /Ended the run on w1/);
    equal((await fleet.rollBack()).exitCode, 0);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "-stop -kill ends a surviving handler, but not the rollout that waits",
  unmanaged(1),
  async (fleet, w1) => {
    const survivor = await outlive(fleet, w1, HANGS);
    const waiting = fleet.begin("v3");
    await untilPrinted(fleet.world, waiting, ADVICE);
    await fleet.world.run(fleet.lb, "rollout -stop -kill other");
    equal(survivor.outcome, "running");
    equal((await fleet.world.run(fleet.lb, "rollout -stop -kill deploy")).exitCode, 0);
    deepEqual([(await fleet.finish(waiting)).exitCode, survivor.outcome], [0, "aborted"]);
  },
);

releaseScenario(
  "A surviving handler's timeout counts from its start",
  unmanaged(1, { timeout: "60s" }),
  async (fleet, w1) => {
    const survivor = await outlive(fleet, w1, HANGS);
    await fleet.rollOut("v3");
    equal(survivor.outcome, "aborted");
    const ranMs = survivor.endMs - survivor.startMs;
    ok(ranMs >= 60_000 && ranMs < 63_000, `${ranMs}`);
  },
);

releaseScenario(
  "The wait for a stalled disk doesn't count towards a handler's timeout",
  unmanaged(1, { timeout: "4s" }),
  async (fleet, w1) => {
    await fleet.retain("v1");
    for (const disk of w1.disks.values()) disk.stall();
    fleet.world.release("v2", { runMs: 3_000 });
    await fleet.rollOut("v2");
    fleet.world.release("v3", HANGS);
    match((await fleet.finish(fleet.begin("v3"))).output, /ended after its timeout of 4s/);
    deepEqual(w1.runs.slice(-2).map(({ outcome }) => outcome), ["ok", "aborted"]);
  },
);

releaseScenario("A surviving handler doesn't delay another event", [{
  ...unmanaged(1)[0],
  handlers: [DEPLOY, { command: "configure", events: ["user:configure"] }],
}], async (fleet, w1) => {
  const survivor = await outlive(fleet, w1, HANGS);
  const { exitCode, output } = await fleet.world.run(fleet.lb, "rollout -observe=0s configure c1");
  equal(exitCode, 0, output);
  equal(survivor.outcome, "running");
});

releaseScenario("The doctor reports a surviving handler that hangs", unmanaged(1), async (fleet, w1) => {
  await outlive(fleet, w1, HANGS);
  await fleet.world.pass(600_000);
  match(
    (await fleet.world.run(fleet.lb, "doctor")).output,
    /`user:deploy` has been running for 10 min on w1/,
  );
});

for (const what of ["surviving", "running"]) {
  releaseScenario(
    `'only_if' doesn't skip a host that a ${what} handler is about to change`,
    unmanaged(1, { only_if: "is-needed" }),
    async (fleet, w1) => {
      w1.needs = (payload) => payload !== w1.application.version;
      if (what === "surviving") await outlive(fleet, w1, SLOW);
      else {
        await fleet.retain("v1");
        fleet.world.release("v2", SLOW);
        fleet.begin("v2");
        await fleet.world.reach(() => w1.payloads.includes("v2"));
      }
      const { exitCode, output } = await fleet.rollBack();
      match(output, ADVICE);
      await fleet.world.pass(SLOW.runMs);
      deepEqual([exitCode, versionsOf(w1)], [0, ["v1"]]);
    },
  );
}
