/** `serf app status` and `serf app restart`. The application is named `deploy`, and has the process `web`. */
import { CONFIGURE, PREPARATION } from "../../lab/rollouts/world/host_spec.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { untilPrinted, webHosts } from "./fleets.ts";
import { Fleet, WITH_FILES } from "./releases.ts";

/** The judge of the other scenarios does not know these commands. */
async function start(count = 2) {
  const handlers = [...WITH_FILES.handlers, CONFIGURE];
  const specs = webHosts(count, { handlers, copies: [{ service: "deploy-web", port: 8080 }] })
    .map((spec) => ({ ...spec, tags: { zone: spec.name } }));
  const world = await new World([{ name: "lb", copies: [], handlers: [] }, ...specs]).start();
  const [lb, ...hosts] = world.hosts;
  const fleet = new Fleet(world, lb, hosts);
  const run = async (line: string, exitCode = 0) => {
    const command = await fleet.finish(world.type(lb, line));
    equal(command.exitCode, exitCode, command.output);
    return command.output;
  };
  const refusal = async (flags = "") => {
    const before = world.runs.length;
    const output = await run(`app restart deploy ${flags}`.trim(), 1);
    equal(world.runs.length, before);
    match(output, /^.*$/);
    return output;
  };
  const release = (version: string, ...flags: string[]) =>
    fleet.rollOut(version, fleet.file(version), ...flags);
  const histories = () => hosts.map(({ payloads }) => payloads.join(" "));
  return { fleet, hosts, run, refusal, release, histories };
}

Deno.test("app status shows each host's version and health, and no version for a host that is down", async () => {
  const { fleet, hosts: [w1, w2], run, release, refusal } = await start();
  match(await run("app status"), /^deploy +w1 +- +none +web /m);
  match(await refusal(), /^No reachable host has a version/);
  await release("v1", "-retain");
  await fleet.failOn(w1, "v2", fleet.file("v2"));
  deepEqual((await run("app status")).split("\n"), [
    "APP     HOST  VERSION  DEPLOYMENT  PROCESS  HEALTH",
    "deploy  w1    v2       failed      web      failing",
    "deploy  w2    v1       ok          web      passing",
  ]);
  match(await run("app status deplo", 1), /^No application named deplo found/);
  await fleet.rollBack();
  w2.killAgent();
  await fleet.world.pass(30_000);
  deepEqual(JSON.parse(await run("app status -format=json deploy")).apps[0].hosts[1], {
    member: "w2",
    version: null,
    files: null,
    deployment: "unknown",
    processes: [{ name: "web", health: "down" }],
  });
  match(await run("app restart deploy", 1), /w2 is down\. If it is gone for good/);
  match(await run("app restart -min-healthy=0 deploy", 2), /Down: w2/);
});

Deno.test("app restart keeps the retained value and the rollback target, even if it fails", async () => {
  const { fleet, hosts: [w1], run, release, histories } = await start();
  for (const version of ["v1", "v2"]) await release(version, "-retain");
  const retained = await run("retained -format=json");
  await run("app restart -dry-run deploy");
  w1.handlerFault = "fails";
  await run("app restart deploy", 1);
  w1.handlerFault = undefined;
  await run("app restart deploy");
  deepEqual(
    JSON.parse(/^{[^]*/m.exec(await run("app restart -tag zone=w2 -format=json deploy"))[0]).targets,
    ["w2"],
  );
  equal(await run("retained -format=json"), retained);
  await fleet.rollBack();
  await run("app restart deploy");
  await fleet.rollBack();
  deepEqual(histories(), Array(2).fill("v1 v2 v2 v2 v1 v1"));
});

Deno.test("app restart keeps each group's files if a canary has the same payload", async () => {
  const { fleet, run, refusal, release, histories } = await start();
  await release("v1", "-retain");
  await fleet.rollOut("v1", fleet.file("other"), "-node=w1");
  const before = await run("app status");
  const [, advised] = /^The hosts have different versions: v1@\w+ on w1; v1@\w+ on w2\..*: serf (.*)/.exec(
    await refusal(),
  );
  await run(advised);
  await run("app restart -node=w1 deploy");
  deepEqual([await run("app status"), histories()], [before, ["v1 v1 v1", "v1 v1"]]);
  await refusal("-node=lb");
  await refusal("-tag zone=none");
});

Deno.test("app restart restarts two groups with one command, and each keeps its secret", async () => {
  const { fleet, hosts, run, release, histories } = await start();
  const secrets = () => hosts.map(({ runs }) => new TextDecoder().decode(runs.at(-1).files.get(".env")));
  for (const name of ["A", "B", "C"]) fleet.lb.largeFiles.inputs.set(name, new TextEncoder().encode(name));
  await release("v1", "-retain", "-file=.env=A");
  await fleet.rollOut("v1", "-file=.env=B", "-tag zone=^w2$");
  await fleet.rollOut("v1", "-file=.env=C", "-tag zone=^w2$");
  match(await run("app restart deploy"), /^Restarting deploy v1 on w1 and w2$/m);
  await run("app restart -tag zone=w2 deploy");
  deepEqual([secrets(), histories()], [["A", "C"], ["v1 v1", "v1 v1 v1 v1 v1"]]);
  // The restarts changed nothing, so a rollback undoes the last rotation.
  await fleet.rollBack();
  deepEqual(secrets(), ["A", "B"]);
});

Deno.test("app restart does not clear the bad mark of a version that failed or was stopped", async () => {
  const { fleet, hosts: [, w2], run, refusal, release } = await start();
  await release("v1", "-retain");
  await fleet.failOn(w2, "v2", fleet.file("v2"));
  for (const flags of ["", "-node=w2"]) match(await refusal(flags), /^v2 failed, .* would release it again/);
  match(await refusal("-node=w1"), /^v2 is marked bad/);
  await fleet.rollBack();
  for (const [version, ...selection] of [["v3"], ["v4", "-tag zone=w."]]) {
    const canary = await fleet.beginCanary(version, fleet.file(version), ...selection);
    match(await refusal(), /^A rollout of deploy is in progress/);
    await run("rollout -stop deploy");
    await fleet.finish(canary);
    await run("app restart -node=w2 deploy");
    await run(/is marked bad.*: serf (.*)/.exec(await refusal("-node=w1"))[1]);
    await run("app restart -dry-run -node=w1 deploy");
    await fleet.rollBack();
  }
});

Deno.test("app restart doesn't deploy an earlier build in the name of one that failed", async () => {
  const { fleet, hosts: [w1], refusal, release } = await start();
  await release("v1", "-retain");
  await fleet.failOn(w1, "v1", fleet.file("rebuilt"));
  match(await refusal("-node=w1"), /^v1\S* failed, .* would release it again/);
});

Deno.test("app restart works on both groups after a rollback of one host", async () => {
  const { fleet, run, refusal, release, histories } = await start();
  for (const version of ["v1", "v2"]) await release(version, "-retain");
  await fleet.rollBack("-node=w1");
  await run("app restart -node=w1 deploy");
  await run("app restart -tag zone=w2 deploy");
  match(await refusal(), /^The hosts have different versions: v1 on w1; v2 on w2\./);
  deepEqual(histories(), ["v1 v2 v1 v1", "v1 v2 v2"]);
});

Deno.test("app restart works if the only running version is marked bad only on another host", async () => {
  const { hosts: [w1], run, release, histories } = await start();
  for (const version of ["v1", "v2"]) await release(version);
  w1.reconfigure({ handlers: [{ ...WITH_FILES.handlers[0], prepare: PREPARATION }] });
  w1.canPrepare = () => false;
  await run("rollback -node=w1 deploy", 1);
  await run("app restart -tag zone=w2 deploy");
  deepEqual(histories(), ["v1 v2", "v1 v2 v2"]);
});

Deno.test("app restart does not ask for files after a failed rollback", async () => {
  const { fleet, hosts: [w1], refusal, release } = await start(1);
  for (const version of ["v1", "v2"]) await release(version);
  w1.handlerFault = "fails";
  await fleet.rollBack();
  match(await refusal(), /finish the rollout or rollback first$/);
});

Deno.test("app restart leaves out a host that starts to match after the checks", async () => {
  const { fleet: { world, lb }, hosts: [, w2], release, histories } = await start();
  await release("v1", "-retain");
  await release("v2", "-node=w2");
  // A rollout of another event holds the lease, so the restart plans again when its turn comes.
  const other = world.type(lb, "rollout -observe=20s -node=w1 configure c1");
  await untilPrinted(world, other, /: observing/);
  const restart = world.type(lb, "app restart -tag zone=w1 deploy");
  await untilPrinted(world, restart, /^Waiting for /m);
  await world.run(w2, "tags -set zone=w1");
  await world.finish(restart);
  deepEqual([restart.exitCode, histories()], [0, ["v1 c1 v1", "v1 v2"]], restart.output);
});

Deno.test("app restart does not offer flags that it rejects", async () => {
  const { fleet: { world, lb }, hosts: [w1], release } = await start();
  await release("v1", "-retain");
  const restart = world.type(lb, "app restart deploy");
  await untilPrinted(world, restart, /w1: observing \(its checks must keep passing for \w+\)/);
  await world.run(w1, "drain");
  await world.finish(restart);
  const { output } = restart;
  match(output, /\. -min-healthy=0 lets it go anyway/);
  ok(!/-observe|-wait/.test(output), output);
});

Deno.test("The warning about downtime names a second host that is out of service", async () => {
  const { fleet, hosts: [, w2], run, release } = await start();
  await release("v1", "-retain");
  await fleet.finish(fleet.world.type(w2, "drain"));
  for (const line of ["app restart -dry-run deploy", "rollout -dry-run -node=w1 deploy v1"]) {
    match(await run(line), /To avoid downtime, first bring another host back into service: w2 is drained$/m);
  }
  w2.killAgent();
  await fleet.world.pass(30_000);
  match(await run("app restart -dry-run deploy", 2), /back into service: w2 is down$/m);
});

for (const [stop, health, ...flags] of [["killAgent", "down", "-retain"], ["leave", "left"]]) {
  Deno.test(`app status lists an application when the health of all its hosts is '${health}'`, async () => {
    const { fleet, hosts: [w1], run, release } = await start(1);
    await release("v1", ...flags);
    // Only the retained value survives a restart of the leader.
    if (flags.length > 0) await fleet.replaceLeader();
    w1[stop]();
    await fleet.world.pass(30_000);
    match(await run("app status"), new RegExp(`^deploy +w1 +- +unknown +web +${health}$`, "m"));
    equal(await run("app status -format=json"), await run("app status -format=json deploy"));
  });
}

Deno.test("app status does not take a service's name as proof of an application", async () => {
  const { fleet, hosts: [w1], run } = await start(1);
  w1.killAgent();
  await fleet.world.pass(30_000);
  match(await run("app status"), /^No applications found on the reachable hosts\. .*'serf app status NAME'/);
});
