/** An agent that restarts while its partner is down still waits for that partner. */
import { judge } from "../../lab/rollouts/judge/judge.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { Fleet, releaseScenario } from "./releases.ts";

/** The cluster has only w1, which leads, and w2. */
function pairScenario(title: string, change, play): void {
  Deno.test(title, async () => {
    const world = await new World(webHosts(2, change)).start();
    await play(new Fleet(world, world.hosts[0], world.hosts), ...world.hosts);
    deepEqual(judge(world).breaches, []);
  });
}

async function kill({ world }, host) {
  host.killAgent();
  await world.pass(30_000);
}

async function restart(fleet, host) {
  host.killAgent();
  await fleet.start(host);
}

async function assertWaits(fleet, version = "v2") {
  const { exitCode, output } = await fleet.attempt(version, "-wait=5s");
  match(output, /^Gave up .* w2 is down\. If it is gone for good, run `serf force-leave -prune w2`/m);
  deepEqual([exitCode, fleet.hosts[0].payloads.includes(version)], [1, false]);
}

const ENDINGS = {
  "is killed": (_fleet, host) => host.killAgent(),
  "leaves": (fleet, host) => fleet.leave(host),
};

for (const [how, stop] of Object.entries(ENDINGS)) {
  for (const rejoins of [true, false]) {
    pairScenario(
      `An agent that ${how} waits for its failed partner until it is pruned (rejoin_after_leave: ${rejoins})`,
      { options: { rejoin_after_leave: rejoins } },
      async (fleet, w1, w2) => {
        await kill(fleet, w2);
        for (const _restart of [1, 2]) {
          await stop(fleet, w1);
          await fleet.start(w1);
          await assertWaits(fleet);
        }
        const { exitCode, output } = await fleet.world.run(w1, "force-leave -prune w2");
        deepEqual([exitCode, output], [0, ""]);
        await restart(fleet, w1);
        await fleet.rollOut("v2", "-wait=5s");
      },
    );
  }
}

pairScenario(
  "A host waits for a partner that lost power with it, and updates it too",
  {},
  async (fleet, w1, w2) => {
    await fleet.retain("v1");
    await restart(fleet, w1);
    w1.killAgent();
    w2.cutPower();
    await fleet.start(w1);
    await fleet.world.pass(60_000);
    await assertWaits(fleet);
    const waiting = fleet.begin("v2");
    await fleet.world.pass(5_000);
    await fleet.start(w2);
    equal((await fleet.finish(waiting)).summary, "Done: 2 ok. Retained");
  },
);

pairScenario(
  "A remembered partner blocks neither an explicit choice nor a rollback",
  {},
  async (fleet, w1, w2) => {
    await fleet.rollOut("v1");
    await kill(fleet, w2);
    await restart(fleet, w1);
    await fleet.rollOut("v2", "-min-healthy=0");
    await fleet.rollOut("v3", "-node=w1", "-batch=1");
    await fleet.rollOut("v4", "-batch=100%");
    await fleet.rollBack();
    deepEqual(w1.payloads, ["v1", "v2", "v3", "v4", "v3"]);
  },
);

const DEPARTURES = {
  "left": (fleet, host) => fleet.leave(host),
  "was forced out": async (fleet, host) => {
    await kill(fleet, host);
    await fleet.world.run(fleet.lb, "force-leave w2");
  },
  "was drained before it failed": async (fleet, host) => {
    await fleet.world.run(host, "drain");
    await fleet.world.pass(3_000);
    await kill(fleet, host);
  },
};

for (const [how, depart] of Object.entries(DEPARTURES)) {
  pairScenario(`A restarted agent doesn't wait for a partner that ${how}`, {}, async (fleet, w1, w2) => {
    await fleet.rollOut("v1");
    await depart(fleet, w2);
    await fleet.world.pass(1_000);
    await restart(fleet, w1);
    ok(!/Waiting/.test((await fleet.rollOut("v2")).output));
  });
}

const TIMEOUTS = [{ reconnect_timeout: "3m" }, { reconnect_timeout_by_tag: { "role=spot": "3m" } }];

for (const options of TIMEOUTS) {
  pairScenario(
    `${Object.keys(options)} ends the wait, counting from the failure`,
    { options, tags: { role: "spot" } },
    async (fleet, w1, w2) => {
      await kill(fleet, w2);
      await fleet.world.pass(60_000);
      await restart(fleet, w1);
      await assertWaits(fleet);
      await fleet.rollOut("v2", "-wait=90s");
    },
  );
}

releaseScenario(
  "A host remembers its partner even after it has found peers, and any member can prune it",
  webHosts(2),
  async (fleet, w1, w2) => {
    await kill(fleet, w2);
    for (const _restart of [1, 2]) {
      await fleet.replaceLeader();
      await assertWaits(fleet);
    }
    const waiting = fleet.begin("v2");
    await fleet.world.run(fleet.lb, "force-leave -prune w2");
    equal((await fleet.finish(waiting)).exitCode, 0);
    await restart(fleet, w1);
    await fleet.rollOut("v3", "-wait=5s");
  },
);
