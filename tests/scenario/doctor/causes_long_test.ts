/** The rules that choose between the release and the host, for faults that look alike. See causes_test.ts. */
import { ASSETS, DEPLOY, REBOOT } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { retain, webHosts } from "../rollouts/fleets.ts";
import { diagnosis, expectCure, onlyFinding, retainFiles, visit } from "./visits.ts";

async function retainTwo(world): Promise<void> {
  await retain(world, "v1");
  await retain(world, "v2");
}

async function stop(world, ...hosts): Promise<void> {
  for (const { application } of hosts) application.stop();
  await world.pass(10_000);
}

visit(
  "it advises redeploying to one host if its copy exits while the release works elsewhere",
  webHosts(3),
  async (world, _lb, w1, w2) => {
    await retainTwo(world);
    await stop(world, w1);
    const { evidence, commands } = await onlyFinding(world, "check-failing w1");
    equal(evidence, "`deploy v2` works on w2 and w3.");
    deepEqual(commands, ["rollout -node=w1 deploy v2"]);
    await expectCure(world, commands[0], 3);
    deepEqual(w2.payloads, ["v1", "v2"]);
  },
);

visit(
  "it reports crashed canaries in one finding, and advises only a rollback",
  webHosts(3),
  async (world, lb) => {
    await retain(world, "v1");
    world.release("v2", { crashMs: 620_000 });
    await world.run(lb, "rollout -node=w1 -node=w2 -observe=0s deploy v2");
    deepEqual((await diagnosis(world)).findings, []);
    await world.pass(640_000);
    const { evidence, commands } = await onlyFinding(world, "check-failing w1,w2");
    match(evidence, /another version is healthy on w3/);
    deepEqual(commands, ["rollback deploy"]);
    await expectCure(world, commands[0], 3);
  },
);

for (const cure of ["rollback deploy", "rollout -retain deploy v3"]) {
  visit(
    `it blames a release that keeps crashing, whichever copies are passing, until '${cure}'`,
    webHosts(2, { handlers: [{ ...DEPLOY, drain: undefined }] }),
    async (world, lb, ...hosts) => {
      await retain(world, "v1");
      world.release("v2", { crashMs: 45_000 });
      await retain(world, "v2");
      // As systemd does it, after pauses that put the hosts out of step.
      const supervise = ({ application }, pauseMs: number) =>
        world.after(pauseMs, () => {
          if (application.version === "v2" && !application.answers(8080)) application.restart();
          supervise({ application }, pauseMs);
        });
      hosts.forEach((host, i) => supervise(host, 17_000 + 12_000 * i));
      await world.pass(240_000);
      for (let i = 0; i < 8; i++) {
        const { findings } = await diagnosis(world);
        deepEqual(findings.map(({ advice }) => advice.split(" If ")[0]), [
          "Roll back the new version: `serf rollback deploy`.",
        ]);
        await world.pass(6_000);
      }
      equal((await world.run(lb, cure)).exitCode, 0);
      await world.pass(3_000);
      equal(lb.resolve("web").length, 2);
      ok(!JSON.stringify(await diagnosis(world)).includes("rollback"));
    },
  );
}

visit(
  "it advises freeing up space on a new host that has no room for the files",
  webHosts(2, { handlers: [{ ...DEPLOY, files: true }] }).map((host, i) => ({ ...host, isLate: i === 1 })),
  async (world, lb, _w1, w2) => {
    await retainFiles(world, "v1");
    w2.largeFiles.disk.capacityBytes = 20_000_000;
    world.release("v0", { crashMs: 0 });
    w2.start();
    await world.pass(90_000);
    match((await onlyFinding(world, "files-missing w2")).advice, /^Free up space on w2/);
    w2.largeFiles.disk.capacityBytes = Infinity;
    await world.pass(30_000);
    deepEqual([lb.resolve("web").length, (await diagnosis(world)).findings], [2, []]);
  },
);

visit(
  "it does not blame a release for an outage an hour later",
  webHosts(2),
  async (world, _lb, ...hosts) => {
    await retainTwo(world);
    for (let i = 0; i < 4; i++) await world.pass(1_000_000);
    await stop(world, ...hosts);
    const { evidence, advice, commands } = await onlyFinding(world, "service-down w1,w2");
    match(evidence, /`deploy v2` was rolled out 67 min ago/);
    match(advice, /dependency that all copies share/);
    deepEqual(commands, ["services web"]);
  },
);

visit("a canary is not blamed if the old version fails too", webHosts(2), async (world, lb, ...hosts) => {
  await retain(world, "v1");
  await world.run(lb, "rollout -node=w1 -observe=0s deploy v2");
  await stop(world, ...hosts);
  deepEqual((await onlyFinding(world, "service-down w1,w2")).commands, ["services web"]);
});

visit(
  "it advises resuming a rollout that stopped at a host that was already broken",
  webHosts(2),
  async (world, lb, w1, w2) => {
    await retain(world, "v1");
    w1.application.doomed.add("web");
    await stop(world, w1);
    await world.pass(30_000);
    await world.run(lb, "rollout -retain -check-timeout=10s deploy v2");
    const { commands } = await onlyFinding(world, "retained-failed w1");
    deepEqual(commands, ["rollout -skip-current -retain deploy v2"]);
    w1.application.doomed.clear();
    await expectCure(world, commands[0], 2);
    equal(w2.application.version, "v2");
  },
);

visit(
  "it advises a fixed version, not a rollback, if the first version fails",
  webHosts(2),
  async (world, lb) => {
    world.release("v1", { handler: "fails" });
    await world.run(lb, "rollout -retain deploy v1");
    const { advice, commands } = await onlyFinding(world, "rollout-failed w1");
    deepEqual([/fixed version/.test(advice), commands], [true, []]);
    await expectCure(world, "rollout -retain -observe=0s deploy v2", 2);
  },
);

visit(
  "it points to the boot, not the release, if a service does not start at boot",
  webHosts(2),
  async (world, _lb, w1) => {
    await retainTwo(world);
    await world.pass(20_000);
    w1.cutPower();
    w1.application.doomed.add("web");
    w1.start();
    await world.pass(30_000);
    const { evidence, advice } = await onlyFinding(world, "check-failing w1");
    match(evidence, /^w1 was booted \d\d s ago\.$/);
    match(advice, /^The service has been down since the host booted/);
    ok(!advice.includes("rollback"));
  },
);

visit(
  "it points to the reload if a check has been failing since it was changed",
  webHosts(2),
  async (world, lb, w1) => {
    await retainTwo(world);
    const { copies } = w1.spec;
    w1.reconfigure({ copies: [{ service: "web", port: 8081 }] });
    await world.pass(10_000);
    const { evidence, commands } = await onlyFinding(world, "check-failing w1");
    match(evidence, /^w1 was reloaded with changes to `checks` \d+ s ago/);
    deepEqual(commands, ["reload"]);
    w1.reconfigure({ copies });
    await world.pass(5_000);
    deepEqual([lb.resolve("web").length, (await diagnosis(world)).findings], [2, []]);
  },
);

visit(
  "it does not blame a newer release of an event that deploys no service",
  webHosts(2, { handlers: [DEPLOY, { ...ASSETS, events: ["user:motd"] }] }),
  async (world, lb) => {
    await retain(world, "v1");
    world.release("v2", { crashMs: 45_000 });
    await retain(world, "v2");
    for (const text of ["a", "b"]) {
      await world.run(lb, `rollout -batch=100% -observe=0s -retain motd ${text}`);
    }
    await world.pass(55_000);
    deepEqual((await onlyFinding(world, "service-down w1,w2")).commands, ["rollback deploy"]);
  },
);

visit(
  "routine work gives no warning at any moment",
  [...webHosts(3, { handlers: [DEPLOY, REBOOT] })].map((host, i) => ({ ...host, isLate: i === 2 })),
  async (world, lb, _w1, _w2, w3) => {
    const expectCalm = async () => deepEqual((await diagnosis(world)).findings, []);
    const work = async (line: string) => {
      const command = world.type(lb, line);
      while (!command.isOver) await expectCalm();
      equal(command.exitCode, 0);
      await expectCalm();
    };
    await work("rollout -retain deploy v1");
    await work("rollout -node=w1 deploy v2");
    await work("rollout -skip-current -retain deploy v2");
    w3.start();
    while (lb.resolve("web").length < 3) await expectCalm();
    await work("rollout deploy v3");
    await work("rollback deploy");
    await work("rollout -observe=0s reboot");
  },
);

/** Stops or starts a database that all copies need. */
async function setDatabase(world, hosts, isUp: boolean): Promise<void> {
  for (const { application } of hosts) {
    application.doomed[isUp ? "delete" : "add"]("web");
    application.restart();
  }
  await world.pass(10_000);
}

async function retainInTurn(world, lb): Promise<void> {
  await retain(world, "v1");
  equal((await world.run(lb, "rollout -retain -observe=10s deploy v2")).exitCode, 0);
}

visit(
  "it suspects a shared dependency if all copies fail at once after a good release",
  webHosts(3),
  async (world, lb, ...hosts) => {
    await retainInTurn(world, lb);
    await setDatabase(world, hosts, false);
    const { advice } = await onlyFinding(world, "service-down w1,w2,w3");
    match(advice, /^Look for a failed dependency that all copies share.* If .*`serf rollback deploy`\.$/);
    await setDatabase(world, hosts, true);
    deepEqual([lb.resolve("web").length, (await diagnosis(world)).findings], [3, []]);
  },
);

visit(
  "a rollback that failed on all hosts during an outage counts as complete when the outage ends",
  webHosts(3),
  async (world, lb, ...hosts) => {
    await retainInTurn(world, lb);
    await setDatabase(world, hosts, false);
    await world.run(lb, "rollback -check-timeout=10s deploy");
    await setDatabase(world, hosts, true);
    await expectFinishedRollback(world, lb, hosts);
  },
);

async function expectFinishedRollback(world, lb, hosts): Promise<void> {
  deepEqual([(await diagnosis(world)).findings, lb.resolve("web").length], [[], hosts.length]);
  deepEqual(hosts.map(({ application }) => application.version), hosts.map(() => "v1"));
  ok(!(await world.run(lb, "services")).output.includes("has failed"));
}

for (const retains of [true, false]) {
  const title = `a host that was repaired by hand after its rollback is no finding, ${
    retains ? "with" : "without"
  } -retain`;
  visit(title, webHosts(2), async (world, lb, ...hosts) => {
    const rollout = `rollout -check-timeout=10s ${retains ? "-retain " : ""}`;
    equal((await world.run(lb, `${rollout}deploy v1`)).exitCode, 0);
    hosts[0].application.doomed.add("web");
    equal((await world.run(lb, `${rollout}-auto-rollback deploy v2`)).exitCode, 1);
    await world.pass(120_000);
    equal((await diagnosis(world)).findings.length, 1);
    await setDatabase(world, [hosts[0]], true);
    await expectFinishedRollback(world, lb, hosts);
  });
}

visit(
  "it advises repeating a rollback that did not reach all hosts",
  webHosts(2),
  async (world, lb, ...hosts) => {
    await retainInTurn(world, lb);
    hosts[0].application.doomed.add("web");
    await world.run(lb, "rollback -check-timeout=10s deploy");
    await setDatabase(world, [hosts[0]], true);
    const { commands } = await onlyFinding(world, "retained-failed w1");
    deepEqual(commands, ["rollback deploy"]);
    await expectCure(world, commands[0], 2);
    await expectFinishedRollback(world, lb, hosts);
  },
);

visit(
  "it warns at once about a host that an automatic rollback missed, even after the broken host recovers",
  webHosts(2),
  async (world, lb, ...hosts) => {
    await retain(world, "v1");
    hosts[1].application.doomed.add("web");
    equal((await world.run(lb, "rollout -retain -auto-rollback -check-timeout=10s deploy v2")).exitCode, 1);
    await setDatabase(world, [hosts[1]], true);
    const { commands } = await onlyFinding(world, "versions-differ w1");
    deepEqual(commands, ["rollback deploy"]);
    await expectCure(world, commands[0], 2);
    await expectFinishedRollback(world, lb, hosts);
  },
);

visit(
  "it advises a rollback even if the host that was deployed last is still passing",
  webHosts(3),
  async (world, lb, _w1, w2) => {
    world.release("v2", { crashMs: 60_000 });
    await retainInTurn(world, lb);
    await world.reach(() => !w2.application.answers(8080));
    await world.pass(3_000);
    const { evidence, advice, commands } = await onlyFinding(world, "check-failing w1,w2");
    match(evidence, /`deploy v2` is passing on w3, but it is too early to tell/);
    equal(advice, "Roll back the new version: `serf rollback deploy`.");
    await world.pass(30_000);
    match(
      (await onlyFinding(world, "service-down w1,w2,w3")).advice,
      /^Roll back the new version.* If .* share/,
    );
    await expectCure(world, commands[0], 3);
  },
);

visit(
  "it advises fixing the host first if it failed just before a rollout",
  webHosts(2),
  async (world, lb, w1) => {
    await retain(world, "v1");
    w1.application.doomed.add("web");
    w1.application.stop();
    await world.pass(4_000);
    await world.run(lb, "rollout -retain -check-timeout=10s deploy v2");
    const { advice, commands } = await onlyFinding(world, "retained-failed w1");
    match(advice, /^Fix the problem on w1/);
    w1.application.doomed.clear();
    await expectCure(world, commands[0], 2);
  },
);

visit(
  "it warns about a full disk before anything fails, and blames the disk when a check fails",
  webHosts(2),
  async (world, _lb, w1) => {
    await retainTwo(world);
    w1.largeFiles.disk.capacityBytes = 0;
    equal((await onlyFinding(world, "write-failed w1")).advice, "Free up disk space on w1.");
    await stop(world, w1);
    const { advice, commands } = await onlyFinding(world, "check-failing w1");
    deepEqual([advice.startsWith("Free up disk space on w1."), commands], [true, []]);
  },
);
