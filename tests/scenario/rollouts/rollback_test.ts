/** Going back, by the command that the product advises. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { CRASHES, retain, scenario, untilPrinted, versionsOf, watchDns, webHosts, whoRan } from "./fleets.ts";

/** The last host comes later. */
function withNewHost(count: number) {
  return webHosts(count).map((host, i) => ({ ...host, isLate: i === count - 1 }));
}

/** Lets the host boot, and catch up. */
async function boot(world, host): Promise<void> {
  await world.reach(() => !host.isUp);
  host.start();
  await world.pass(20_000);
}

scenario(
  "A host with a full disk does not keep the others on the bad version",
  webHosts(3),
  async (world, lb, w1, w2, w3) => {
    await retain(world, "v1");
    w2.handlerFault = "fails";
    w2.setDiskFull(true);
    const { advice } = await world.run(lb, "rollout -retain deploy v2");
    deepEqual([advice, versionsOf(w1, w2, w3)], ["rollback deploy", ["v2", "v1", "v1"]]);
    const back = await world.run(lb, advice);
    deepEqual([back.exitCode, back.advice, versionsOf(w1, w2, w3)], [1, "rollback deploy", [
      "v1",
      "v1",
      "v1",
    ]]);
    w2.handlerFault = undefined;
    w2.setDiskFull(false);
    equal((await world.run(lb, back.advice)).exitCode, 0);
    deepEqual([whoRan(world, "v2"), w3.payloads], [["w1", "w2"], ["v1"]]);
  },
);

for (const [what, end] of [["dies", (host) => host.cutPower()], ["leaves", (host) => host.leave()]]) {
  scenario(
    `A host that ${what} during its observation gets the good version when it returns after the rollback`,
    webHosts(3),
    async (world, lb, w1) => {
      await retain(world, "v1");
      const rollout = world.type(lb, "rollout -retain deploy v2");
      await untilPrinted(world, rollout, /w1: observing/);
      end(w1);
      const back = await world.run(lb, (await world.finish(rollout)).advice);
      ok(back.hasSucceeded);
      await world.reach(() => !w1.isUp);
      const leftMs = world.nowMs;
      await boot(world, w1);
      deepEqual([w1.payloads, lb.resolve("web").length], [["v1", "v2", "v1"], 3]);
      ok(!w1.listed.get("web").ever(leftMs, w1.runs.at(-1).endMs), "it has served the bad version");
    },
  );
}

scenario(
  "A rollback retains the good version, but exits with code 1, if one host's service never starts",
  withNewHost(4),
  async (world, lb, w1, w2, w3, w4) => {
    await retain(world, "v1");
    await retain(world, "v2");
    w3.application.doomed.add("web");
    w3.application.stop();
    await world.pass(7_000);
    const back = await world.run(lb, "rollback -check-timeout=5s deploy");
    await boot(world, w4);
    deepEqual([back.exitCode, back.isRetained, versionsOf(w1, w2), w4.payloads], [1, true, ["v1", "v1"], [
      "v1",
    ]]);
  },
);

scenario(
  "The rollback that the doctor suggests undoes a rollout that stopped halfway",
  webHosts(3),
  async (world, lb, ...hosts) => {
    await retain(world, "v1");
    world.release("v2", { handler: "fails", hosts: ["w2"] });
    await world.run(lb, "rollout -observe=0s deploy v2");
    await world.run(lb, "rollout -node=w2 -observe=0s deploy v1");
    await world.pass(11 * 60_000);
    const [, advice] = /serf (rollback \w+)/.exec((await world.run(lb, "doctor")).output);
    equal((await world.run(lb, advice)).exitCode, 0);
    deepEqual([versionsOf(...hosts), (await world.run(lb, "retained deploy")).output], [
      ["v1", "v1", "v1"],
      "v1",
    ]);
  },
);

for (const [what, crashMs] of [["during its observation", 6_000], ["after its observation", 15_000]]) {
  scenario(`A version that crashed ${what} is not a rollback target`, webHosts(4), async (world, lb, w1) => {
    await retain(world, "v1");
    world.release("v2", { crashMs, hosts: ["w1"] });
    world.release("v3", { handler: "fails" });
    equal((await world.run(lb, "rollout deploy v2")).exitCode, 1);
    const back = await world.run(lb, (await world.run(lb, "rollout deploy v3")).advice);
    match(back.output, /^Taking back v3, .* Going to v1$/m);
    deepEqual([back.exitCode, versionsOf(w1)], [0, ["v1"]]);
  });
}

for (const [what, payload] of [["binary", "\x01\x02\u00ff"], ["long", "x".repeat(400)]]) {
  scenario(`The suggested rollback restores a ${what} payload`, webHosts(2), async (world, lb, w1) => {
    await retain(world, payload);
    world.release("v2", CRASHES);
    const { advice } = await world.run(lb, "rollout deploy v2");
    deepEqual([advice, (await world.run(lb, advice)).exitCode, versionsOf(w1)], ["rollback deploy", 0, [
      payload,
    ]]);
  });
}

scenario(
  "A second rollback changes nothing, but naming a version goes further back",
  webHosts(2),
  async (world, lb, ...hosts) => {
    for (const version of ["v1", "v2", "v3"]) await retain(world, version);
    equal((await world.run(lb, "rollback -observe=0s deploy")).summary, "Done: 2 ok. Retained");
    const { output } = await world.run(hosts[0], "rollback deploy");
    match(output, /^Nothing is left to do/);
    const advised = /a version that 'serf (deployed .*?)' shows/.exec(output)![1]!;
    match((await world.run(lb, advised)).output, /^deploy +v1 /m);
    deepEqual(versionsOf(...hosts), ["v2", "v2"]);
    await world.run(lb, "rollback -observe=0s deploy v1");
    deepEqual([versionsOf(...hosts), (await world.run(lb, "retained deploy")).output], [["v1", "v1"], "v1"]);
  },
);

scenario("A rollback stops the running rollout", webHosts(4), async (world, lb, ...hosts) => {
  await retain(world, "v1");
  const rollout = world.type(lb, "rollout -retain deploy v2");
  await untilPrinted(world, rollout, /w2: draining/);
  rollout.askedToStopMs = world.nowMs;
  equal((await world.run(hosts[3], "rollback deploy")).exitCode, 0);
  await world.pass(10_000);
  deepEqual([rollout.exitCode, versionsOf(...hosts)], [1, ["v1", "v1", "v1", "v1"]]);
});

scenario(
  "An automatic rollback runs before a queued rollout starts",
  webHosts(3),
  async (world, lb, w1, w2) => {
    await retain(world, "v1");
    world.release("v2", { crashMs: 0, hosts: ["w2"] });
    const dns = watchDns(world, lb);
    const rollout = world.type(lb, "rollout -auto-rollback -check-timeout=5s -retain deploy v2");
    await untilPrinted(world, rollout, /w1: observing/);
    await world.run(w1, "rollout -observe=0s deploy v3");
    deepEqual([rollout.exitCode, w1.payloads, w2.payloads, dns.least], [1, ["v1", "v2", "v1", "v3"], [
      "v1",
      "v2",
      "v1",
      "v3",
    ], 2]);
  },
);
