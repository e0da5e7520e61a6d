/** Retained events among whole agents, in virtual time. See docs/deploy.md. */
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { bytesOf, Fleet, type FleetHost, HANDLER } from "./fleet.ts";
import { seeds, sized } from "../../support/size.ts";

async function startFleet(started = 3): Promise<[Fleet, FleetHost, FleetHost, FleetHost]> {
  const fleet = await new Fleet(3).start(started);
  return [fleet, ...fleet.hosts as [FleetHost, FleetHost, FleetHost]];
}

const valuesOf = ({ agent }: FleetHost) =>
  agent.deployments.retained.list().map(({ name, payload }) => `${name}=${atob(payload)}`);
const send = ({ agent }: FleetHost, name: string, payload = "") =>
  agent.deployments.retained.send(name, bytesOf(payload));

Deno.test("Running hosts treat a retained event as a plain event, and a new host enters DNS only after it catches up", async () => {
  const [fleet, a, b, c] = await startFleet(2);
  for (const payload of ["v1", "v2", "v2"]) await fleet.retain(a, payload).then(() => fleet.pass(10_000));
  await fleet.retain(a, "now", "reboot");
  deepEqual([b.payloads, b.runs.every(({ wasInDns }) => wasInDns)], [["v1", "v2", "v2"], true]);
  await fleet.pass(10_000);
  c.config = { ...c.config, eventHandlers: [HANDLER, { command: "reboot", events: ["user"] }] };
  await c.start(a);
  while (!c.isInDns) await fleet.pass(50);
  deepEqual([c.payloads, c.others], [["v2"], []]);
  ok(c.clock.nowMs() >= c.runs[0]!.atMs + c.runs[0]!.ms);
});

Deno.test("A retained value survives a restart of all hosts, and does not run again after a reboot, reload or handler edit", async () => {
  const [fleet, a, b, c] = await startFleet();
  await fleet.finish(await fleet.plan(a, "v1", { retain: true }));
  await fleet.pass(1_000);
  await fleet.until(b.agent.leave());
  b.config = { ...b.config, rejoinAfterLeave: false };
  c.config = { ...c.config, eventHandlers: [{ ...HANDLER, command: "deploy --new" }] };
  for (const host of fleet.hosts) host.cutPower();
  await fleet.start();
  a.agent.handlers.replace(c.agent.handlers.configured);
  await fleet.pass(30_000);
  for (const host of fleet.hosts) deepEqual([host.payloads, valuesOf(host)], [["v1"], ["deploy=v1"]]);
});

Deno.test("A host that missed two retained values runs only the last, and no host reverts to it after a stopped rollout", async () => {
  const [fleet, a, b, c] = await startFleet();
  c.agent.shutdown();
  await fleet.retain(a, "v1").then(() => fleet.pass(5_000));
  await fleet.retain(b, "v2").then(() => fleet.pass(5_000));
  // The log of events now has only the older one.
  for (const host of [a, b]) host.agent.shutdown();
  await fleet.start(2);
  await c.start(a);
  await fleet.pass(30_000);
  b.behave = () => ({ ms: 10, outcome: "fails" });
  await fleet.finish(await fleet.plan(c, "v3", { retain: true }));
  a.agent.shutdown();
  await a.start(c);
  await fleet.pass(30_000);
  deepEqual([a.payloads, c.payloads, valuesOf(c)], [["v1", "v2", "v3"], ["v2"], ["deploy=v2"]]);
});

Deno.test("A host catches up when it gains its handler's tag, and the doctor reports a failed catch-up until a run succeeds", async () => {
  const [fleet, a, b] = await startFleet(1);
  b.config = { ...b.config, eventHandlers: [{ ...HANDLER, tags: { role: "web" } }] };
  b.behave = () => ({ ms: 10, outcome: "fails" });
  await b.start(a);
  await fleet.pass(2_000).then(() => fleet.retain(a, "v1")).then(() => fleet.pass(20_000));
  await fleet.until(b.agent.setTags(new Map([["role", "web"]]), []));
  await fleet.pass(20_000);
  b.agent.shutdown();
  b.config = { ...b.config, tags: new Map([["role", "web"]]) };
  await b.start(a);
  await fleet.pass(20_000);
  const findings = () =>
    diagnoseWithoutLinks(b.agent.reporter.report()).filter(({ code }) => code === "retained-failed");
  deepEqual(b.payloads, ["v1"]);
  match(findings()[0]!.text, /`deploy` has failed on h1.*: exit status 3: no room for v1\.$/);
  match(findings()[0]!.advice, /`serf rollout -node=h1 deploy v1`/);
  b.behave = () => ({ ms: 10, outcome: "works" });
  await fleet.finish(await fleet.plan(a, "v1", { filterNodes: ["h1"] }));
  deepEqual(findings(), []);
});

Deno.test("A returning host does not bring back a deleted value, even if it set the value with a wrong clock", async () => {
  const [fleet, a, b, c] = await startFleet();
  c.skewMs = 3e11;
  await fleet.retain(c, "hello", "motd").then(() => fleet.pass(1_000));
  c.agent.shutdown();
  const remove = () => fleet.until(a.agent.deployments.retained.delete("motd"));
  deepEqual([await remove(), await remove()], [true, false]);
  await fleet.pass(1_000);
  for (const host of [a, b]) host.cutPower();
  await fleet.start();
  deepEqual(fleet.hosts.flatMap(valuesOf), []);
  await fleet.retain(b, "again", "motd").then(() => fleet.pass(1_000));
  deepEqual(valuesOf(c), ["motd=again"]);
});

Deno.test("Retained values are limited in size and number, and the newest are kept when two full clusters merge", async () => {
  const fleet = new Fleet(2);
  const [a, b] = fleet.hosts as [FleetHost, FleetHost];
  for (const host of fleet.hosts) {
    host.config = { snapshotPath: "/s", userEventSizeLimit: 9_216 };
    await host.start();
  }
  await rejects(send(a, "x".repeat(257)), /name exceeds the limit of 256 bytes/);
  await rejects(send(a, "x", "x".repeat(9_216)), /exceeds configured limit/);
  for (let i = 0; i < 512; i++) {
    await fleet.until(send(i % 2 === 0 ? a : b, `name ${i}`, "x".repeat(sized(10, 9_000)))).then(() =>
      fleet.pass(50)
    );
  }
  await rejects(send(a, "one more"), /has 256 retained values, which is the limit/);
  await fleet.until(a.agent.join([b.ip], false));
  await fleet.pass(20_000);
  const numbers = Array.from({ length: 256 }, (_, i) => `name ${256 + i}`);
  for (const { agent, log } of fleet.hosts) {
    deepEqual(agent.deployments.retained.list().map(({ name }) => name), numbers);
    ok(log.some((line) => /Dropped the retained value 'name \d+'/.test(line)));
  }
});

Deno.test("Only the damaged values in SNAPSHOT.retained are lost, and the `retained` key requires a snapshot", async () => {
  const [fleet, a, b] = await startFleet(1);
  for (const name of ["one", "two", "three"]) await fleet.retain(a, "x", name);
  a.agent.shutdown();
  const disk = a.disks.get("/s.retained")!;
  disk.replace(bytesOf(new TextDecoder().decode(disk.content).replace('"one"', "1").slice(0, -9)));
  await a.start();
  deepEqual(valuesOf(a), ["two=x"]);
  equal(a.log.filter((line) => line.includes("/s.retained is damaged")).length, 1);
  b.config = { eventHandlers: [HANDLER] };
  await rejects(b.start(), /'retained' needs 'snapshot_path'/);
});

Deno.test("Malformed requests and retained values from another member change nothing", async () => {
  const [fleet, a, b] = await startFleet(2);
  const { serf } = a.agent;
  const place = { stamp: 5, log: 1, number: 0 };
  const good = { name: "deploy", payload: "eA==", lTime: "1", place, from: "h0", atMs: 1, isDeleted: false };
  const changes = [{ payload: "?" }, { lTime: "x" }, { name: "x".repeat(300) }, {
    place: { ...place, stamp: -1 },
  }, { place: { ...place, log: 0.5 } }];
  const requests = [
    ...changes.map((change) => ({
      to: "h1",
      kind: "retained-push",
      request: { entries: [{ ...good, ...change }] },
    })),
    ...["rollout-start", "rollout-plan", "rollout-status", "retained-pull", "__proto__"].flatMap((kind) =>
      [null, good, []].map((request) => ({ to: "h1", kind, request }))
    ),
    { to: "h2", kind: "retained-push", request: { entries: [good] } },
    null,
  ];
  for (const text of [...requests.map((request) => JSON.stringify(request)), "{"]) {
    serf.extension.ask(serf.member("h1")!, bytesOf(text), () => {});
  }
  await fleet.pass(20_000);
  deepEqual([valuesOf(b), b.runs, b.log.filter((line) => /\[ERR/.test(line))], [[], [], []]);
});

Deno.test("Hosts that start together enter DNS only after they catch up with the cluster's latest retained value", async () => {
  for (const seed of seeds(1, 5)) {
    const fleet = await new Fleet(8, seed).start(6);
    const [a] = fleet.hosts as [FleetHost];
    const late = fleet.hosts.slice(3);
    for (const host of fleet.hosts.slice(3, 6)) {
      await fleet.until(host.agent.leave()).then(() => host.agent.shutdown());
    }
    await fleet.retain(a, "v1").then(() => fleet.pass(5_000));
    await fleet.finish(await fleet.plan(a, "v2", { retain: true, batch: "100%" }));
    for (const host of late) await host.start(a);
    while (!late.every(({ isInDns }) => isInDns)) {
      await fleet.pass(50);
      for (const { isInDns, payloads } of late) if (isInDns) deepEqual(payloads, ["v2"], `seed ${seed}`);
    }
  }
});

Deno.test("A booting host stays out of DNS while it deploys a retained value that arrived as a missed event", async () => {
  const [fleet, a, , c] = await startFleet();
  await fleet.until(c.agent.leave()).then(() => c.agent.shutdown());
  await fleet.retain(a, "v1").then(() => fleet.pass(5_000));
  c.behave = () => ({ ms: 3_000, outcome: "works" });
  // The table comes late.
  fleet.network.faults.cut("*", `${c.ip}:7946`, 1);
  await c.start(a);
  await fleet.pass(1_500).then(() => fleet.network.faults.heal());
  while (!c.isInDns) await fleet.pass(50);
  ok(c.runs.length === 1 && c.clock.nowMs() >= c.runs[0]!.atMs + 3_000);
});

Deno.test("A retained value runs exactly once despite other events, a `once` handler, or a reload during the drain", async () => {
  const [fleet, a, b, c] = await startFleet(2);
  const once = { command: "migrate", events: ["user:deploy"], once: true };
  c.config = { ...c.config, eventHandlers: [once, { ...HANDLER, tags: { role: "web" } }] };
  await c.start(a).then(() => fleet.pass(15_000));
  await fleet.retain(a, "v1");
  a.agent.userEvent("deploy", bytesOf("x"), false);
  await fleet.pass(10_000);
  await fleet.until(c.agent.setTags(new Map([["role", "web"]]), []));
  while (c.isInDns) await fleet.pass(50);
  c.agent.handlers.replace(
    c.agent.handlers.configured.map((handler) => ({ ...handler, script: `${handler.script} -v` })),
  );
  await fleet.pass(30_000);
  deepEqual([b.payloads, c.payloads], [["x", "v1"], ["v1"]]);
});

Deno.test("A host logs a retained value that it skips because of a wrong clock, but still runs a value that it sends itself", async () => {
  const [fleet, a, b, c] = await startFleet(2);
  a.skewMs = 3_600_000;
  await fleet.finish(await fleet.plan(a, "v1", { filterNodes: ["h1"] }));
  await c.start(a).then(() => fleet.pass(5_000));
  await fleet.retain(c, "v2").then(() => fleet.pass(10_000));
  ok(b.log.some((line) => line.includes("'deploy' from h2 was skipped")));
  b.agent.shutdown();
  await b.start(a).then(() => fleet.pass(15_000));
  await fleet.retain(b, "v3").then(() => fleet.pass(10_000));
  deepEqual(b.payloads, ["v1", "v3"]);
});

Deno.test("A retained handler added by a reload does not catch up if the agent has no snapshot", async () => {
  const [fleet, a, b] = await startFleet(1);
  b.config = {};
  await b.start(a).then(() => fleet.retain(a, "v1")).then(() => fleet.pass(10_000));
  b.agent.handlers.replace(a.agent.handlers.configured);
  await fleet.pass(20_000);
  deepEqual([b.runs, b.log.some((line) => line.includes("Restart the agent with a snapshot"))], [[], true]);
});
