/** A rollout keeps the last healthy host in service while its partner is down. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { watchDns, webHosts } from "./fleets.ts";
import { CI_FLAGS, releaseScenario, WITH_FILES } from "./releases.ts";

async function kill({ world }, host) {
  host.killAgent();
  await world.pass(30_000);
}

for (const [how, takeDown] of [["failed", kill], ["left", (fleet, host) => fleet.leave(host)]]) {
  releaseScenario(
    `A rollout waits, and says why at once, if the other host has ${how}`,
    webHosts(2),
    async (fleet, w1, w2) => {
      const { world, lb } = fleet;
      await fleet.retain("v1");
      await takeDown(fleet, w2);
      const dns = watchDns(world, lb);
      match(
        (await fleet.attempt("v2", "-dry-run")).output,
        /^Warning: the rollout would wait, .* w2 is down/m,
      );
      for (const flags of [CI_FLAGS, ["-batch=1"], ["-batch=50%"], ["-node=w1"]]) {
        equal((await fleet.attempt("v2", "-wait=20s", ...flags)).exitCode, 1);
      }
      deepEqual([dns.least, w1.payloads], [1, ["v1"]]);
      const waiting = fleet.begin("v2");
      await world.pass(1_000);
      match(waiting.output, /-min-healthy=0 lets it go anyway.* run `serf force-leave -prune w2`/);
      await world.run(lb, "force-leave -prune w2");
      await fleet.finish(waiting);
      deepEqual(w1.payloads, ["v1", "v2"]);
    },
  );

  for (const [flags, expected] of [[[], ["v1", "v2"]], [["-node=w1"], ["v1"]]]) {
    releaseScenario(
      `A host that has ${how} returns slowly during the wait of a rollout to ${flags[0] ?? "all hosts"}`,
      webHosts(2),
      async (fleet, w1, w2) => {
        const { world, lb } = fleet;
        await fleet.rollOut("v1");
        await takeDown(fleet, w2);
        const dns = watchDns(world, lb);
        const waiting = fleet.begin("v2", ...flags);
        await world.pass(5_000);
        w2.application.stop();
        await fleet.start(w2);
        await world.pass(20_000);
        if (w2.payloads.length === 1) w2.application.restart();
        await fleet.finish(waiting);
        deepEqual([dns.least, w1.payloads, w2.payloads], [1, ["v1", "v2"], expected]);
      },
    );
  }
}

releaseScenario(
  "A leader that joined after the other host had failed waits too",
  webHosts(2),
  async (fleet, w1, w2) => {
    await fleet.retain("v1");
    await kill(fleet, w2);
    fleet.lb.rebuild();
    await fleet.start(fleet.lb);
    match((await fleet.attempt("v2", "-wait=5s")).output, /^Gave up .* w2 is down/m);
    deepEqual(w1.payloads, ["v1"]);
  },
);

releaseScenario(
  "A host that is down blocks neither an explicit choice, a rollback nor a repair",
  webHosts(2),
  async (fleet, w1, w2) => {
    await fleet.retain("v1");
    await kill(fleet, w2);
    await fleet.rollOut("v2", "-min-healthy=0");
    await fleet.rollOut("v3", "-batch=1", "-node=w1");
    await fleet.rollOut("v3", "-batch=100%");
    await fleet.rollBack();
    w1.application.stop();
    await fleet.world.pass(7_000);
    await fleet.rollOut("v4");
    deepEqual(w1.payloads, ["v1", "v2", "v3", "v3", "v2", "v4"]);
  },
);

releaseScenario(
  "A host that left over ten minutes ago, or was drained first, blocks no rollout",
  webHosts(3),
  async (fleet, _w1, w2, w3) => {
    const { world } = fleet;
    await fleet.leave(w2);
    await world.pass(600_000);
    await world.run(w3, "drain");
    w3.drained.get("web").set(true, world.nowMs);
    await world.pass(3_000);
    await fleet.leave(w3);
    await fleet.rollOut("v1", "-wait=5s");
  },
);

const DATABASE = { name: "db", copies: [{ service: "db", port: 5432 }], handlers: [DEPLOY] };

for (const [command, expected] of [["rollback deploy", "v1"], ["rollout -retain deploy v3", "v3"]]) {
  releaseScenario(
    `A host that returns broken while '${command}' works on another service doesn't block it`,
    [...webHosts(2), DATABASE],
    async (fleet, _w1, w2, db) => {
      const { world, lb } = fleet;
      await fleet.retain("v1", "v2");
      await kill(fleet, w2);
      for (const host of [w2, db]) host.application.stop();
      await world.pass(7_000);
      const running = world.type(lb, command.replace(" ", " -observe=10s -wait=30s "));
      await world.reach(() => db.payloads.length === 3);
      w2.start();
      await fleet.finish(running);
      await fleet.endsOn({ w1: expected, w2: expected, db: expected }, expected);
    },
  );
}

releaseScenario(
  "A rollout changes no host if one with its own files returns during the wait",
  webHosts(2, WITH_FILES),
  async (fleet, w1, w2) => {
    await fleet.rollOut("v1", fleet.file("v1"));
    await fleet.rollOut("v1", "-node=w2", fleet.file("own"));
    await fleet.leave(w2);
    const waiting = fleet.begin("v2", "-keep-files");
    await fleet.world.pass(5_000);
    await fleet.start(w2);
    match(
      (await fleet.finish(waiting)).output,
      /cannot keep the file app, because the hosts have different copies/,
    );
    deepEqual([waiting.exitCode, w1.payloads, w2.payloads], [1, ["v1"], ["v1", "v1"]]);
  },
);

for (const [how, takeDown] of [["failed", kill], ["left", (fleet, host) => fleet.leave(host)]]) {
  for (const state of ["healthy", "broken"]) {
    releaseScenario(
      `A host with its own secret that had ${how}, and returns ${state} halfway through a rollout, keeps that secret`,
      [...webHosts(2), DATABASE].map((host) => ({ ...host, ...WITH_FILES })),
      async (fleet, w1, w2, db) => {
        for (const byte of [1, 2]) fleet.lb.largeFiles.inputs.set(`env${byte}`, Uint8Array.of(byte));
        await fleet.rollOut("v1", "-retain", fleet.file("v1"), "-file=.env=env1");
        await fleet.rollOut("v1", "-node=w2", "-file=.env=env2");
        await takeDown(fleet, w2);
        const waiting = fleet.begin("v2", "-auto-rollback", "-wait=40s", fleet.file("v2"));
        await fleet.world.reach(() => db.payloads.length === 2);
        await fleet.world.pass(15_000);
        if (state === "broken") w2.application.stop();
        await fleet.start(w2);
        equal((await fleet.finish(waiting)).summary, "Done: 3 ok. Retained");
        deepEqual(
          [w1, w2, db].map(({ runs }) => `${runs.at(-1).payload} ${runs.at(-1).files.get(".env")[0]}`),
          ["v2 1", "v2 2", "v2 1"],
        );
      },
    );
  }
}

for (const others of [[], [DATABASE]]) {
  releaseScenario(
    `A repair becomes a release if a canary returns ${others.length > 0 ? "halfway" : "before it starts"}`,
    [...webHosts(2), ...others],
    async (fleet, w1, w2) => {
      await fleet.retain("v1");
      await fleet.rollOut("v2", "-node=w2");
      await kill(fleet, w2);
      const waiting = fleet.begin("v1", "-auto-rollback");
      await fleet.world.pass(20_000);
      await fleet.start(w2);
      equal((await fleet.finish(waiting)).exitCode, 0);
      match(waiting.output, /will do nothing, .*\. That changes if a host returns/);
      await fleet.rollBack();
      deepEqual([w1.payloads.at(-1), w2.payloads], ["v1", ["v1", "v2", "v1", "v2"]]);
    },
  );
}
