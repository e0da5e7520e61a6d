/** The rule of turns. */
import { CONFIGURE, DEPLOY, REBOOT } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { retain, scenario, untilPrinted, versionsOf, watchDns, webHosts, whoRan } from "./fleets.ts";

const REBOOTING = { handlers: [DEPLOY, REBOOT] };

/** The highest number of hosts that were at work together. */
function mostAtWork({ runs }): number {
  return Math.max(
    ...runs.map(({ startMs }) => runs.filter((run) => run.startMs <= startMs && startMs < run.backMs).length),
  );
}

for (
  const [what, flags, change] of [
    ["with -min-healthy", "-min-healthy=3 ", REBOOTING],
    ["without -min-healthy", "", REBOOTING],
    ["without checks", "", { ...REBOOTING, copies: [] }],
  ]
) {
  scenario(
    `Hosts that each lead their own reboot take turns, ${what}`,
    webHosts(4, change),
    async (world, _lb, ...hosts) => {
      const commands = hosts.map((host) =>
        world.type(host, `rollout -node=${host.name} ${flags}reboot r-${host.name}`)
      );
      for (const command of commands) await world.finish(command);
      deepEqual([commands.map(({ exitCode }) => exitCode), mostAtWork(world)], [[0, 0, 0, 0], 1]);
    },
  );
}

scenario(
  "Rollouts of different events to different hosts do not drain the same service at once",
  webHosts(4, { handlers: [DEPLOY, CONFIGURE] }),
  async (world, lb, w1) => {
    const dns = watchDns(world, lb);
    const commands = [
      world.type(lb, "rollout -node=w1 -node=w2 deploy v2"),
      world.type(w1, "rollout -node=w3 -node=w4 configure c1"),
    ];
    for (const command of commands) equal((await world.finish(command)).exitCode, 0);
    equal(dns.least, 3);
  },
);

scenario(
  "A leader stops its rollout if another rollout replaced its version while it was paused",
  webHosts(3),
  async (world, lb, ...hosts) => {
    await retain(world, "v1");
    const first = world.type(lb, "rollout -retain deploy v2");
    await untilPrinted(world, first, /w1: observing/);
    lb.pause(35_000);
    await world.pass(10_000);
    const back = world.type(hosts[2], "rollout -skip-current -observe=2s deploy v1");
    await world.finish(back);
    await world.finish(first);
    await world.pass(20_000);
    deepEqual([first.exitCode, first.isRetained, versionsOf(...hosts)], [1, false, ["v1", "v1", "v1"]]);
    match(first.output, /lost its lease|replaced|[Aa]nother/);
  },
);

scenario(
  "A briefly paused leader continues if no other rollout has started",
  webHosts(3),
  async (world, lb) => {
    const rollout = world.type(lb, "rollout -retain deploy v2");
    await untilPrinted(world, rollout, /w1 +ok/);
    lb.pause(3_000);
    equal((await world.finish(rollout)).summary, "Done: 3 ok. Retained");
  },
);

for (const [what, repair] of [["the same event name", "deploy v1"], ["another event name", "configure c1"]]) {
  const hosts = webHosts(3, { handlers: [DEPLOY, CONFIGURE] });
  scenario(
    `A rollout that waits for a spare host yields to a repair with ${what}`,
    hosts,
    async (world, lb, w1, w2, w3) => {
      w3.application.stop();
      await world.pass(10_000);
      const canary = world.type(lb, "rollout -node=w1 -min-healthy=2 -wait=3m deploy v2");
      await untilPrinted(world, canary, /Waiting for/);
      const { exitCode } = await world.run(w2, `rollout -node=w3 -wait=1m ${repair}`);
      await world.finish(canary);
      deepEqual([exitCode, canary.exitCode, versionsOf(w1)], [0, 0, ["v2"]]);
    },
  );
}

scenario(
  "A rollout that waits for a spare host yields to a repair of all hosts",
  webHosts(3),
  async (world, lb, _w1, w2, w3) => {
    w3.application.stop();
    await world.pass(10_000);
    const canary = world.type(lb, "rollout -node=w1 -min-healthy=2 -wait=3m deploy v2");
    await untilPrinted(world, canary, /Waiting for/);
    const repair = await world.run(w2, "rollout -wait=1m deploy v1");
    deepEqual([repair.exitCode, world.runs[0].host.name], [0, "w3"]);
    await world.finish(canary);
  },
);

scenario(
  "A rollout does not time out behind a long rollout to other hosts",
  webHosts(6),
  async (world, lb, w1) => {
    world.release("v2", { runMs: 20_000 });
    const long = world.type(lb, "rollout -node=w1 -node=w2 -node=w3 -node=w4 deploy v2");
    await world.pass(1_000);
    const short = await world.run(w1, "rollout -node=w5 -node=w6 -wait=45s deploy v3");
    deepEqual([short.exitCode, (await world.finish(long)).exitCode], [0, 0]);
  },
);

async function terminateInReboot(world, lb, host): Promise<void> {
  await world.reach(() => host.isRestarting && !host.isUp);
  host.terminate();
  await world.pass(5_000);
  equal((await world.run(lb, `force-leave -prune ${host.name}`)).exitCode, 0);
}

for (const leader of ["lb", "w1"]) {
  scenario(
    `The next rollout does not wait for a host that was removed during a reboot led by ${leader}`,
    webHosts(3, REBOOTING),
    async (world, lb, w1, w2) => {
      const reboot = world.type(world.host(leader), `rollout ${leader === "w1" ? "-node=w1 " : ""}reboot r1`);
      await terminateInReboot(world, lb, w1);
      if (leader === "w1") reboot.kill();
      equal((await world.run(w2, "rollout -wait=1m deploy v2")).exitCode, 0);
      ok(reboot.isOver);
    },
  );
}

scenario(
  "The next rollout does not wait for a leader that was removed at the end of its own rolling reboot",
  webHosts(3, REBOOTING),
  async (world, lb, w1) => {
    const reboot = world.type(w1, "rollout -observe=0s reboot r1");
    await terminateInReboot(world, lb, w1);
    reboot.kill();
    equal((await world.run(lb, "rollout -wait=1m deploy v2")).exitCode, 0);
  },
);

scenario(
  "-stop releases the lease of a leader that has not returned from its reboot",
  webHosts(3, REBOOTING),
  async (world, lb, w1) => {
    const reboot = world.type(w1, "rollout -observe=0s reboot r1");
    await world.reach(() => w1.isRestarting && !w1.isUp);
    w1.terminate();
    reboot.kill();
    await world.pass(5_000);
    equal((await world.run(lb, "rollout -stop reboot")).exitCode, 0);
    equal((await world.run(lb, "rollout -wait=1m deploy v2")).exitCode, 0);
    deepEqual(whoRan(world, "v2"), ["w2", "w3"]);
  },
);

scenario(
  "A leader keeps its lease while it leaves the cluster to reboot",
  webHosts(3, REBOOTING),
  async (world, lb, w1) => {
    // The leave must include a renewal of the lease, which is due after 5 s.
    w1.restartDelaysMs = [3_300];
    const reboot = world.type(w1, "rollout -node=w1 -observe=0s reboot r1");
    await world.reach(() => !w1.isUp);
    await world.run(lb, "rollout -node=w2 -observe=0s deploy v1");
    await world.finish(reboot);
    equal(mostAtWork(world), 1);
  },
);
