/** Each service leaves the drain of a run on its own. Whole agents, in virtual time. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { bytesOf, HANDLER, startLed } from "./fleet.ts";

const FAST = { observe: "0s" };
const CHECKS = ["web", "worker"].map((name) => ({
  tags: { [name]: "up" },
  command: `check ${name}`,
  interval: "1s",
}));
const BOTH = { ...HANDLER, command: "restart web worker" };
const SEPARATE = ["web", "worker"].map((name) => ({
  ...HANDLER,
  command: `restart ${name}`,
  services: [name],
}));
const NOTICE = (service) => [`installed\nserf: rest`, `arted ${service}\n`];

/**
 * The old process of a service passes its check until it ends. The new one needs `startMs` until it passes.
 * @param print what the handler prints when a service has restarted, in pieces.
 */
function equip(
  host,
  eventHandlers,
  { print = (_service) => [], stopMs = 30_000, startMs = 0, failure } = {},
) {
  const durations = { web: [3_000, 0], worker: [stopMs, startMs] };
  const upAtMs = { web: 0, worker: 0 };
  const runScript = host.runScript.bind(host);
  host.configure({ checks: CHECKS, eventHandlers });
  host.restartedAtMs = {};
  host.runScript = async (text, options) => {
    const [verb, ...services] = text.split(" ");
    if (verb === "check") {
      return { failure: host.clock.nowMs() < upAtMs[services[0]] ? "exit status 1" : undefined };
    }
    if (verb !== "restart") return runScript(text, options);
    await Promise.all(services.map(async (service) => {
      await new Promise((resolve) => host.after(durations[service][0], resolve));
      host.restartedAtMs[service] = host.clock.nowMs();
      upAtMs[service] = host.clock.nowMs() + durations[service][1];
      for (const piece of print(service)) options.onOutput(bytesOf(piece));
    }));
    return { failure: services.includes("web") ? failure : undefined };
  };
}

/** @returns for how many whole seconds after its own restart each service has stayed out of DNS. */
async function returnsDuring(fleet, host, work) {
  const outUntilMs = {};
  let isOver = false;
  const look = () => {
    const { tags } = host.agent.serf.localMember();
    for (const service of ["web", "worker"]) if (!tags.has(service)) outUntilMs[service] = host.clock.nowMs();
    if (!isOver) host.after(50, look);
  };
  look();
  await work();
  await fleet.pass(3_000);
  isOver = true;
  return ["web", "worker"].map((each) => Math.round((outUntilMs[each] - host.restartedAtMs[each]) / 1_000));
}

async function returnsOf(handlers, behaviour) {
  const [fleet, leader, h1] = await startLed(1, ([host]) => equip(host, handlers, behaviour));
  const rollout = await fleet.plan(leader, "v1", FAST);
  const seconds = await returnsDuring(fleet, h1, () => fleet.finish(rollout));
  return { seconds, ...rollout.progress(0).results[0] };
}

Deno.test("a service returns to DNS after its handler prints 'serf: restarted', while a slower service is still stopping", async () => {
  const { seconds, status, output } = await returnsOf([BOTH], { print: NOTICE });
  // The worker's 30 s do not count against the 10 s of -check-timeout.
  deepEqual([seconds, status, output], [[1, 1], "ok", ["installed", "installed"]]);
});

Deno.test("a service returns to DNS early if its own handler succeeded, but not if it failed", async () => {
  deepEqual((await returnsOf(SEPARATE)).seconds, [1, 1]);
  deepEqual((await returnsOf(SEPARATE, { failure: "exit status 1" })).seconds, [27, 0]);
});

Deno.test("a service returns to DNS without waiting for another service's check", async () => {
  deepEqual((await returnsOf([BOTH], { stopMs: 3_000, startMs: 5_000 })).seconds, [1, 6]);
});

Deno.test("a service stays out of DNS while a handler may still interrupt it", async () => {
  deepEqual((await returnsOf([BOTH])).seconds, [28, 1]);
  deepEqual((await returnsOf([BOTH], { print: (service) => [`not serf: restarted ${service}\n`] })).seconds, [
    28,
    1,
  ]);
  const forAll = { ...SEPARATE[1], services: ["web", "worker"] };
  deepEqual((await returnsOf([SEPARATE[0], forAll])).seconds, [28, 1]);
  const mayReboot = { ...BOTH, restarts: "host" };
  const { seconds } = await returnsOf([mayReboot], { print: NOTICE, failure: "exit status 99" });
  deepEqual(seconds, [28, 1]);
});

Deno.test("a new host keeps all its services out of DNS until it has caught up", async () => {
  const [fleet, leader, , h2] = await startLed(2, ([, host]) => equip(host, [BOTH], { print: NOTICE }), 1);
  await fleet.rollOut(leader, "v1", { ...FAST, retain: true });
  await h2.start(leader);
  const seconds = await returnsDuring(fleet, h2, () => fleet.reach(() => h2.restartedAtMs.worker));
  ok(seconds[0] >= 27, `${seconds}`);
  equal(h2.agent.serf.localMember().tags.size, 2);
});
