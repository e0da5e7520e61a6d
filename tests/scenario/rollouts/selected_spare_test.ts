/** If `-tag` selects several hosts of a service, one of those keeps serving. Here, w3 is the staging host. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { CI_FLAGS, releaseScenario } from "./releases.ts";

const PRODUCTION = "-tag=env=production";

function hostsIn(...envs: string[]) {
  return webHosts(envs.length).map((host, i) => ({ ...host, tags: { env: envs[i] }, isLate: i > 2 }));
}
const HOSTS = hostsIn("production", "production", "staging");

async function kill({ world }, host) {
  host.killAgent();
  await world.pass(30_000);
}

const OUTAGES = {
  "has failed": kill,
  "has left": (fleet, host) => fleet.leave(host),
  "failed before the leader joined, and before the agents restarted": async (fleet, host) => {
    await kill(fleet, host);
    await fleet.replaceLeader();
  },
};

for (const [how, takeDown] of Object.entries(OUTAGES)) {
  releaseScenario(
    `An unselected host is no spare if the other selected one ${how}`,
    HOSTS,
    async (fleet, w1, w2) => {
      await fleet.retain("v1");
      await takeDown(fleet, w2);
      match((await fleet.attempt("v2", PRODUCTION, "-dry-run")).output, /would wait, .* w2 is down/);
      for (const flags of [[], ["-batch=1"], CI_FLAGS.filter((flag) => flag !== "-retain")]) {
        const { exitCode, output } = await fleet.attempt("v2", PRODUCTION, "-wait=5s", ...flags);
        match(output, /^Gave up .* -min-healthy=0 .* -tag selects count, not w3\. w2 is down/m);
        equal(exitCode, 1);
      }
      deepEqual(w1.payloads, ["v1"]);
      const waiting = fleet.begin("v2", PRODUCTION);
      await fleet.world.pass(5_000);
      await fleet.start(w2);
      equal((await fleet.finish(waiting)).summary, "Done: 2 ok");
    },
  );

  releaseScenario(`A selected host that ${how} blocks no explicit choice`, HOSTS, async (fleet, w1, w2) => {
    await fleet.retain("v1");
    await takeDown(fleet, w2);
    await fleet.rollOut("v2", "-tag=env=staging");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.rollOut("v3", PRODUCTION, "-node=w1");
    ok(!/Warning: .*web/.test((await fleet.rollOut("v4", PRODUCTION, "-batch=2")).output));
    await fleet.rollOut("v5", PRODUCTION, "-min-healthy=1");
    await fleet.rollBack(PRODUCTION);
    deepEqual(w1.payloads, ["v1", "v2", "v3", "v4", "v5", "v4"]);
  });

  releaseScenario(`An unselected host that ${how} delays no rollout`, HOSTS, async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1");
    await takeDown(fleet, w3);
    for (const flags of [[], ["-batch=2"]]) {
      ok(!/Waiting/.test((await fleet.rollOut(`v2${flags.length}`, PRODUCTION, ...flags)).output));
    }
  });
}

releaseScenario("A bad version doesn't reach the last selected host", HOSTS, async (fleet, w1, w2) => {
  const { output } = await fleet.failOn(w1, "v1", PRODUCTION, "-max-failures=1");
  match(output, /w2 was not started, because all other selected hosts that serve web have failed/);
  deepEqual(w2.payloads, []);
});

for (const [env, exitCode] of [["production", 2], ["staging", 1]]) {
  releaseScenario(
    `If a ${env} host joins while a rollout to production waits, the exit code is ${exitCode}`,
    hostsIn("production", "production", "staging", env),
    async (fleet, _w1, w2, _w3, w4) => {
      await fleet.retain("v1");
      await kill(fleet, w2);
      const waiting = fleet.begin("v2", PRODUCTION, "-wait=1m");
      await fleet.world.pass(5_000);
      await fleet.start(w4);
      equal((await fleet.finish(waiting)).exitCode, exitCode);
    },
  );
}

releaseScenario("A selected host that was drained is not awaited", HOSTS, async (fleet, _w1, w2) => {
  await fleet.world.run(w2, "drain");
  w2.drained.get("web").set(true, fleet.world.nowMs);
  await fleet.world.pass(3_000);
  await fleet.rollOut("v1", PRODUCTION, "-wait=5s");
  await kill(fleet, w2);
  await fleet.rollOut("v2", PRODUCTION, "-wait=5s");
});
