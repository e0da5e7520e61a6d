/** What `serf deployed`, `-watch` and the doctor say about a deployment is what happened. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario, WITH_FILES } from "./releases.ts";
import { DEPLOY, REBOOT } from "../../lab/rollouts/world/host_spec.ts";

async function statesOf({ world, lb }): Promise<string[]> {
  const { output } = await world.run(lb, "deployed -format=json deploy");
  return JSON.parse(output).deployments[0].runs.map(({ version, state, members }) =>
    `${version} ${state} ${members}`
  )
    .sort();
}

async function restart({ world }, host) {
  await host.upgrade();
  await world.pass(10_000);
}

const BRIEF = ["-check-timeout=8s", "-retain"];

for (const restarts of [false, true]) {
  releaseScenario(
    `A broken version on a drained host fails once the drain ends${restarts ? ", even after a restart" : ""}`,
    webHosts(2),
    async (fleet, w1, w2) => {
      const { world } = fleet;
      await fleet.retain("v1");
      for (const host of [w1, w2]) {
        await world.run(host, "drain");
        host.drained.get("web").set(true, world.nowMs);
      }
      world.release("v2", { crashMs: 0 });
      const { output } = await fleet.rollOut("v2", "-observe=3s", ...BRIEF);
      match(output, /^Warning: web will not be verified on w1 and w2, because of a drain/m);
      ok(!output.includes("Add one"), output);
      await world.pass(120_000);
      if (restarts) await restart(fleet, w1);
      deepEqual(await statesOf(fleet), ["v2 ok w1,w2"]);
      for (const host of [w1, w2]) {
        await world.run(host, "drain -off");
        host.drained.get("web").set(false, world.nowMs);
      }
      await world.pass(5_000);
      deepEqual(await statesOf(fleet), ["v2 ok w1,w2"]);
      await world.pass(6_000);
      deepEqual(await statesOf(fleet), ["v2 failed w1,w2"]);
      await fleet.failOn(w1, "v3", "-auto-rollback");
      equal(w1.application.version, "v1");
    },
  );
}

releaseScenario(
  "A service that starts soon after a long drain has ended stays ok",
  webHosts(2),
  async (fleet, w1) => {
    const { world } = fleet;
    await world.run(w1, "drain");
    w1.drained.get("web").set(true, world.nowMs);
    world.release("v1", { startMs: 125_000, hosts: ["w1"] });
    await fleet.rollOut("v1", "-check-timeout=15s");
    await world.reach(() => world.nowMs > w1.runs[0].endMs + 120_000);
    await world.run(w1, "drain -off");
    w1.drained.get("web").set(false, world.nowMs);
    await world.pass(60_000);
    deepEqual(await statesOf(fleet), ["v1 ok w1,w2"]);
  },
);

for (const isGone of [false, true]) {
  releaseScenario(
    `-watch reports the last rollout from the hosts' records if its leader ${
      isGone ? "is gone" : "has restarted"
    }`,
    webHosts(2),
    async (fleet, w1, w2) => {
      const { world, lb } = fleet;
      const watch = async () => {
        if (isGone) await fleet.leave(lb);
        else await restart(fleet, lb);
        const command = await world.run(w1, "rollout -watch deploy");
        await fleet.start(lb);
        return command;
      };
      await fleet.finish(world.type(w2, "rollout -observe=0s deploy v1"));
      await fleet.failOn(w1, "v2");
      const failed = await watch();
      equal(failed.exitCode, 1);
      match(
        failed.output,
        /'deploy v2' by ci on lb[^]*^w1 +FAILED [^]*^Stopped: 0 ok, 1 failed, 1 not started$/m,
      );
      await fleet.rollBack();
      const restored = await watch();
      deepEqual([restored.exitCode, restored.summary], [0, "Done: 1 ok, 1 skipped"]);
      await fleet.failOn(w1, "v3", "-auto-rollback");
      equal((await watch()).exitCode, 1);
    },
  );
}

releaseScenario(
  "-watch does not report a success for a rollout whose leader crashed",
  webHosts(2),
  async (fleet, w1, w2) => {
    const { world, lb } = fleet;
    await fleet.finish(world.type(w2, "rollout -observe=0s deploy v1"));
    await fleet.beginCanary("v2");
    lb.killAgent();
    await world.pass(20_000);
    await fleet.start(lb);
    const { exitCode, output } = await world.run(w1, "rollout -watch deploy");
    equal(exitCode, 1);
    match(output, /^Unknown: 1 ok\nIts leader lb has restarted/m);
  },
);

releaseScenario(
  "The doctor reports the crash of a leader that has restarted itself in an earlier rollout",
  webHosts(1, { copies: [], handlers: [{ ...REBOOT, restarts: "agent" }] }),
  async ({ world, lb }, w1) => {
    equal((await world.run(w1, "rollout -node=w1 reboot r1")).exitCode, 0);
    await world.pass(8_000);
    w1.killAgent();
    await world.pass(20_000);
    const { exitCode, output } = await world.run(lb, "doctor");
    ok(exitCode !== 0 && !output.includes("is restarting"), output);
  },
);

releaseScenario(
  "A leader with a slow clock is not overtaken by a repair that it has missed",
  webHosts(2, { handlers: [{ ...DEPLOY, prepare: "build" }] }),
  async (fleet, w1) => {
    const { world, lb } = fleet;
    await fleet.leave(lb);
    lb.setClock(-3_600_000);
    await fleet.finish(world.type(w1, "rollout -observe=0s -retain deploy v1"));
    for (const host of fleet.hosts) host.canPrepare = () => false;
    await fleet.finish(world.type(w1, "rollout -observe=0s -retain=false deploy v1"));
    for (const host of fleet.hosts) host.canPrepare = () => true;
    await fleet.start(lb);
    await fleet.rollOut("v2", "-retain");
  },
);

releaseScenario(
  "-format=json has the outcome, the reason and every warning",
  webHosts(1, WITH_FILES),
  async (fleet, w1) => {
    const { world, lb } = fleet;
    // The world mixes both streams, and only the document is indented or in braces.
    const run = async (line) => {
      const { exitCode, lines } = await fleet.finish(world.type(lb, line.replace(" ", " -format=json ")));
      const texts = lines.map(({ text }) => text);
      const document = JSON.parse(texts.slice(texts.indexOf("{")).join("\n"));
      equal(document.exitCode, exitCode);
      for (const text of texts.filter((each) => each.startsWith("Warning: "))) {
        ok(document.warnings.includes(text.slice("Warning: ".length)), text);
      }
      return document;
    };
    const first = await run(`rollout -observe=0s ${fleet.file("v1")} deploy v1`);
    deepEqual([first.outcome, first.reason, first.summary, first.results.length], [
      "ok",
      "",
      "Done: 1 ok",
      1,
    ]);
    match(first.warnings.join(), /no host may be left to serve web/);
    w1.handlerFault = "fails";
    const failed = await run(`rollout ${fleet.file("v2")} deploy v2`);
    equal(failed.outcome, "failed");
    match(failed.reason, /^Failed: 0 ok, 1 failed\. w1: /);
    match(failed.messages.at(-1), /run: serf rollback deploy$/);
    w1.handlerFault = undefined;
    for (const flag of ["-dry-run", "-observe=0s"]) {
      ok((await run(`rollback ${flag} deploy`)).warnings.includes("Files that change: app"));
    }
    equal((await run("rollout -watch deploy")).outcome, "ok");
    await world.run(lb, "event -retain motd hello");
    equal((await run("retained -delete=motd")).outcome, "ok");
    for (
      const [line, reason] of [
        ["rollout -node=none deploy v3", /^Error planning the rollout: The cluster has no member 'none'/],
        ["rollout -bacth=2 deploy v3", /-bacth/],
        ["rollout -stop deploy", /^No member is leading/],
        ["rollout -watch other", /^No member is leading/],
        ["rollback -wait=1s", /^Specify an event name/],
        ["rollback deploy v9", /v9/],
        ["deployed -log=none deploy", /no member 'none'/],
      ]
    ) {
      const refused = await run(line);
      equal(refused.outcome, "error");
      match(refused.reason, reason);
    }
  },
);

releaseScenario(
  "-watch prefers a host's newer run to an older result, as after a downgrade",
  webHosts(1),
  async (fleet, w1) => {
    const { world, lb } = fleet;
    await fleet.rollOut("v1");
    world.late.delayOf = (kind) => /^(?:release-record|rollout-result)$/.test(kind) ? 3_600_000 : 0;
    await fleet.failOn(w1, "v1", "-retain=false");
    await restart(fleet, lb);
    const { exitCode, output } = await world.run(w1, "rollout -watch deploy");
    equal(exitCode, 1);
    match(output, /^Unknown: 0 ok, 1 failed$/m);
  },
);
