/** Catch-ups beside rollouts, and what is retained. */
import { ASSETS, DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { retain, scenario, versionsOf, webHosts } from "./fleets.ts";

const ROLE = { role: "web" };

/** Two hosts run, and the third comes later. */
function withNewHost(keys = {}) {
  return webHosts(3, { handlers: [{ ...DEPLOY, ...keys }] }).map((host, i) => ({ ...host, isLate: i === 2 }));
}

async function startHanging(world, host): Promise<void> {
  await retain(world, "v1");
  world.release("v1", { handler: "hangs", hosts: [host.name] });
  host.start();
  await world.pass(15_000);
}

async function shownRuns(world, viewer): Promise<string[]> {
  const { deployments } = JSON.parse((await world.run(viewer, "deployed -format=json deploy")).output);
  return deployments[0].runs.map(({ version, state, way }) => `${version} ${state} ${way}`);
}

scenario(
  "A killed catch-up is not repeated",
  withNewHost({ retries: 10 }),
  async (world, lb, _w1, _w2, w3) => {
    await startHanging(world, w3);
    equal((await world.run(lb, "rollout -stop -kill deploy")).exitCode, 0);
    await world.pass(30_000);
    deepEqual(w3.payloads, ["v1"]);
  },
);

scenario(
  "A rollout that is waiting for a hanging catch-up continues after -stop -kill",
  withNewHost({ retries: 10 }),
  async (world, lb, w1, _w2, w3) => {
    await startHanging(world, w3);
    const repair = world.type(lb, "rollout -node=w3 deploy v2");
    await world.pass(30_000);
    deepEqual(w3.runs.map(({ outcome }) => outcome), ["running"]);
    await world.run(w1, "rollout -stop -kill deploy");
    await world.finish(repair);
    deepEqual([repair.exitCode, w3.payloads], [0, ["v1", "v2"]]);
  },
);

scenario(
  "A rollout replaces a catch-up that waits for its checks",
  withNewHost({ retries: 10 }),
  async (world, lb, _w1, _w2, w3) => {
    await retain(world, "v1");
    world.release("v1", { crashMs: 0, hosts: ["w3"] });
    w3.start();
    await world.pass(10_000);
    const { exitCode } = await world.run(lb, "rollout -node=w3 -observe=0s deploy v2");
    await world.pass(2_000);
    deepEqual([exitCode, w3.payloads, lb.resolve("web").length], [0, ["v1", "v2"], 3]);
  },
);

for (
  const [what, keys, flag] of [
    ["without retries", {}, "-check-timeout=3m "],
    ["with check_timeout and retries", { check_timeout: "3m", retries: 10 }, ""],
    ["with retries", { retries: 10 }, "-check-timeout=3m "],
  ]
) {
  scenario(
    `A new host enters DNS after one run even if its service takes 70 s to start, ${what}`,
    withNewHost(keys),
    async (world, lb, _w1, _w2, w3) => {
      world.release("v1", { startMs: 70_000 });
      equal((await world.run(lb, `rollout ${flag}-batch=100% -observe=0s -retain deploy v1`)).exitCode, 0);
      w3.start();
      await world.pass(100_000);
      deepEqual([w3.payloads, lb.resolve("web").length], [["v1"], 3]);
    },
  );
}

for (const retained of [true, false]) {
  const first = { ...DEPLOY, retained };
  const hosts = webHosts(2, { tags: ROLE, handlers: [first] });
  scenario(
    `-skip-current skips a host only if all its handlers are on the version (first handler: retained=${retained})`,
    hosts,
    async (world, lb, w1) => {
      await retain(world, "v1");
      await world.run(lb, "rollout -node=w1 -observe=0s deploy v2");
      w1.reconfigure({ handlers: [first, { ...ASSETS, tags: ROLE }] });
      await world.pass(15_000);
      match(
        (await world.run(lb, "rollout -skip-current -observe=0s deploy v1")).summary,
        /^Done: 1 ok, 1 skipped/,
      );
      deepEqual(versionsOf(w1), ["v1"]);
    },
  );
}

for (
  const [version, ofEvent, ofRollout, state] of [
    ["v3", { handler: "works" }, { crashMs: 0 }, "failed"],
    ["v3", { handler: "fails" }, {}, "ok"],
    ["v4", { handler: "works" }, {}, "ok"],
    ["v4", { handler: "fails" }, {}, "ok"],
  ]
) {
  scenario(
    `If a new handler starts ${version} ahead of a queued v3 event whose handler ${ofEvent.handler}, ${version} is shown as ${state}`,
    webHosts(1),
    async (world, lb, w1) => {
      await retain(world, "v1");
      world.release("v2", { runMs: 30_000 });
      world.release("v3", { ...ofEvent, runMs: 5_000 });
      for (const payload of ["v2", "v3"]) {
        await world.run(lb, `event deploy ${payload}`);
        await world.pass(5_000);
      }
      w1.reconfigure({ handlers: [DEPLOY, ASSETS] });
      await world.pass(2_000);
      const rollout = world.type(lb, `rollout -observe=0s -check-timeout=5s deploy ${version}`);
      await world.reach(() => w1.payloads.includes("v3"), "the event has begun");
      world.release(version, ofRollout);
      await world.finish(rollout);
      equal((await world.run(lb, "doctor")).exitCode, state === "ok" ? 0 : 1);
      deepEqual(await shownRuns(world, lb), [`${version} ${state} rollout`]);
      w1.cutPower();
      await world.pass(2_000);
      w1.start();
      await world.pass(15_000);
      deepEqual(await shownRuns(world, lb), [`${version} ${state} rollout`]);
    },
  );
}

for (const [what, pauseMs, isRetained] of [["one by one", 150_000, true], ["together", 10_000, false]]) {
  scenario(
    `Four failed members out of seven prevent -retain only if they failed together (here: ${what})`,
    webHosts(6),
    async (world, lb, ...hosts) => {
      for (const host of hosts.slice(2)) {
        host.terminate();
        await world.pass(pauseMs);
      }
      await world.pass(20_000);
      const rollout = await world.run(lb, "rollout -observe=0s -retain deploy v2");
      deepEqual([rollout.isRetained, rollout.exitCode], [isRetained, isRetained ? 2 : 1]);
    },
  );
}
