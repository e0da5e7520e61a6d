/** Faults of a release that look like those of one host. Each test follows the advice. */
import { WEB, WORKER } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, match, ok } from "../../support/assert.ts";
import { retain, webHosts } from "../rollouts/fleets.ts";
import { expectCure, onlyFinding, visit } from "./visits.ts";

visit(
  "a release that has crashed on the other host too does not work there",
  webHosts(2),
  async (world, lb, w1, w2) => {
    await retain(world, "v1");
    await world.pass(20_000);
    world.release("v2", { crashMs: 8_000, hosts: ["w2"] });
    await world.run(lb, "rollout -retain deploy v2");
    w1.application.stop();
    await world.pass(8_000);
    for (const { application } of [w1, w2]) application.restart();
    await world.pass(12_000);
    const { commands, evidence } = await onlyFinding(world, "retained-failed w1,w2");
    ok(!evidence.includes("works on w1"), evidence);
    deepEqual(commands[0], "rollback deploy");
    await expectCure(world, commands[0], 2);
  },
);

visit(
  "a host that has just failed itself proves nothing about another one",
  webHosts(2),
  async (world, _lb, w1, w2) => {
    await retain(world, "v1");
    await retain(world, "v2");
    await world.pass(60_000);
    for (const { application } of [w1, w2]) application.stop();
    await world.pass(8_000);
    w1.application.restart();
    await world.pass(8_000);
    const { advice, evidence } = await onlyFinding(world, "check-failing w2");
    match(evidence, /is passing on w1, but it is too early to tell/);
    match(advice, /^Fix the service on w2.* If another host fails too, roll back: `serf rollback /);
  },
);

visit(
  "a release that breaks a second service of a broken host is at fault",
  webHosts(2, { copies: [WEB, WORKER] }),
  async (world, lb, w1) => {
    await retain(world, "v1");
    w1.application.stop(["web"]);
    await world.pass(30_000);
    world.release("v2", { crashMs: 0 });
    await world.run(lb, "rollout -retain -check-timeout=10s deploy v2");
    const { commands } = await onlyFinding(world, "retained-failed w1");
    deepEqual(commands[0], "rollback deploy");
    await expectCure(world, commands[0], 2);
  },
);
