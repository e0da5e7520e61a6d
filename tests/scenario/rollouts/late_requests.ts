/** Stories that must end well whichever request between members is late, and by however much. */
import { DELAYS_MS } from "../../lab/rollouts/world/late_requests.ts";
import { DEPLOY, REBOOT } from "../../lab/rollouts/world/host_spec.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { versionsOf, webHosts } from "./fleets.ts";
import { Fleet } from "./releases.ts";

export { DELAYS_MS };

const LEADERS = ["lb", "ops"].map((name) => ({ name, copies: [], handlers: [] }));
const HANDLERS = [{ ...DEPLOY, files: true }, { ...REBOOT, restarts: "agent" }];

/**
 * Each story gets a fleet that runs v1, and a function that ends the delays. The requests that are on their way still
 * arrive late.
 */
export const STORIES = {
  async "a stopped rollout starts no host afterwards"(fleet, ops, heal) {
    const { world } = fleet;
    await stopAndKill(fleet, ops, heal);
    const stoppedMs = world.nowMs;
    await world.pass(45_000);
    deepEqual(world.runs.filter(({ endMs }) => endMs > stoppedMs + 1_000).map(({ host }) => host.name), []);
  },

  async "a stop does not disturb the next rollout"(fleet, ops, heal) {
    const { world } = fleet;
    await stopAndKill(fleet, ops, heal);
    world.release("v2", { runMs: 12_000 });
    const next = await fleet.attempt("v2", fleet.file("v2"), "-retain");
    await world.pass(30_000);
    equal(next.exitCode, 0, next.output);
    deepEqual(await stateOf(fleet), ["v2 ok w1,w2"]);
    deepEqual(versionsOf(...fleet.hosts), ["v2", "v2"]);
  },

  async "a rollback during a rollout's first start leaves its version on no host"(fleet, ops, heal) {
    const { world } = fleet;
    const bad = fleet.begin("bad", fleet.file("bad"), "-retain");
    await world.reach(() => world.late.kinds.has("rollout-start") || bad.isOver);
    await rollBack(fleet, ops, heal);
  },

  async "a rollback just after a rollout's end leaves its version neither installed nor retained"(
    fleet,
    ops,
    heal,
  ) {
    await fleet.world.finish(fleet.begin("bad", fleet.file("bad"), "-retain"));
    await rollBack(fleet, ops, heal);
  },

  async "a rollback during an upload cancels it, and keeps the good version"(fleet, ops, heal) {
    const { world, lb } = fleet;
    const flag = fleet.file("bad");
    const resume = stallInput(lb);
    const bad = fleet.begin("bad", flag);
    await world.pass(1_000);
    const rollback = await world.run(ops, "rollback deploy");
    heal();
    await world.pass(25_000);
    ok(rollback.exitCode !== 0, rollback.output);
    // A leader that does not answer at all cannot be told from one without a command.
    if (/No answer[^.]*lb/.test(rollback.output)) return;
    equal((await world.run(ops, "rollback deploy")).exitCode, 1);
    resume();
    await fleet.finish(bad);
    deepEqual([bad.exitCode, await stateOf(fleet)], [1, ["v1 ok w1,w2"]]);
  },

  async "a failure that is reported late does not fail the repair"(fleet, _ops, heal) {
    const { world, hosts: [w1] } = fleet;
    const first = fleet.begin("v2", fleet.file("v2"), "-observe=1s");
    await world.reach(() => /w2: (?:draining|running)/.test(first.output) || first.isOver);
    w1.application.stop();
    await world.finish(first);
    heal();
    await fleet.rollOut("v2", fleet.file("v2"));
    await world.pass(30_000);
    deepEqual(await stateOf(fleet), ["v2 ok w1,w2"]);
  },

  async "a leader that restarts itself keeps its turn, and gives it up afterwards"(fleet, ops, heal) {
    const { world, hosts: [w1, w2] } = fleet;
    const reboot = world.type(w1, "rollout -observe=0s reboot r1");
    await world.reach(() => w1.isRestarting || reboot.isOver);
    heal();
    // A host that has not answered is not a target, and so is not locked.
    if (!reboot.isOver && w2.payloads.includes("r1")) {
      w1.killAgent();
      w1.isTerminated = true;
      await world.pass(25_000);
      const other = await world.run(ops, "rollout -wait=30s -min-healthy=0 -node=w2 reboot r2");
      ok(!w2.payloads.includes("r2"), other.output);
      w1.isTerminated = false;
      w1.start();
    }
    await world.pass(60_000);
    const last = await world.run(ops, "rollout -observe=0s -wait=3s reboot r3");
    equal(last.exitCode, 0, last.output);
  },
};

/** Makes the next command on this host wait when it reads a file. @returns a function that lets it continue. */
export function stallInput({ largeFiles }) {
  const { promise, resolve } = Promise.withResolvers();
  const open = largeFiles.openInput;
  largeFiles.openInput = async (path) => {
    largeFiles.openInput = open;
    const input = await largeFiles.openInput(path);
    return { ...input, read: (buffer) => promise.then(() => input.read(buffer)) };
  };
  return resolve;
}

/** Stops a rollout just as it starts its first host. Repeats the command if that says so. */
async function stopAndKill(fleet, ops, heal) {
  const { world } = fleet;
  world.release("bad", { runMs: 60_000 });
  const bad = fleet.begin("bad", fleet.file("bad"));
  await world.reach(() => world.late.kinds.has("rollout-start") || bad.isOver);
  const stop = await world.run(ops, "rollout -stop -kill deploy");
  heal();
  if (stop.exitCode === 2) await world.run(ops, "rollout -stop -kill deploy");
}

/** A rollback may fail while requests are late. But once one has exited with 0, the bad version must be gone for good. */
async function rollBack(fleet, ops, heal) {
  const { world } = fleet;
  let rollback = await world.run(ops, "rollback -observe=0s deploy v1");
  heal();
  if (rollback.exitCode !== 0) {
    await world.pass(45_000);
    rollback = await world.run(ops, "rollback -observe=0s deploy v1");
  }
  ok(rollback.exitCode === 0 || /is the newest version/.test(rollback.output), rollback.output);
  await world.pass(45_000);
  deepEqual(await stateOf(fleet), ["v1 ok w1,w2"]);
  deepEqual(versionsOf(...fleet.hosts), ["v1", "v1"]);
  ok((await world.run(ops, "retained deploy")).output !== "bad");
}

async function stateOf({ world, lb }) {
  const { output } = await world.run(lb, "deployed -format=json deploy");
  return JSON.parse(output).deployments[0].runs.map(({ version, state, members }) =>
    `${version} ${state} ${members}`
  );
}

/**
 * @param delayOf see `LateRequests.delayOf`.
 * @returns the kinds of request that the story has used.
 */
export async function playStory(title: string, delayOf = (_kind, _to, _text) => 0): Promise<string[]> {
  const world = await new World([...LEADERS, ...webHosts(2, { handlers: HANDLERS })]).start(4_000);
  const [lb, ops, ...hosts] = world.hosts;
  const fleet = new Fleet(world, lb, hosts);
  try {
    for (const version of ["v0", "v1"]) await fleet.rollOut(version, fleet.file(version), "-batch=100%");
    world.late.kinds.clear();
    world.late.delayOf = delayOf;
    await STORIES[title](fleet, ops, () => world.late.delayOf = () => 0);
    deepEqual(world.crashes, []);
    return [...world.late.kinds];
  } catch (error) {
    throw new Error(`${error.message}\n${world.timeline()}`, {
      cause: error,
    });
  }
}
