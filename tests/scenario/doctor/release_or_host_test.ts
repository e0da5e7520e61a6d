/** Faults of a release that look like those of one host. Each test follows the advice. */
import { WEB, WORKER } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, match, ok } from "../../support/assert.ts";
import { retain, webHosts } from "../rollouts/fleets.ts";
import { expectCure, onlyFinding, visit } from "./visits.ts";

visit(
  "it does not claim that a release works on a host where it also crashed",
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
  "it says that it is too early to judge a release if the only passing host just failed too",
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
  "it blames a release that breaks a second service on a host that was already broken",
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
