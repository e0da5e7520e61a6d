/** The tags of checks, and the drain, with whole agents in virtual time. */
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import type { ScriptResult } from "../../../lib/platform/platform.ts";
import { pass } from "../../support/fakes/platform.ts";
import { DB, ended, Host, WEB } from "./host.ts";
import { CheckState } from "../../../lib/checks/check_state.ts";

const ROLE = new Map([["role", "x"]]);
const NONE = new Map<string, string>();

Deno.test("A check's first result takes effect immediately, but a later change needs two results in a row", async () => {
  const host = new Host();
  host.failing.add("db");
  await host.start({ checks: [WEB, DB], tags: ROLE });
  equal(await host.after(0), "role web");
  // Failures that alternate with passes change nothing.
  for (let i = 0; i < 3; i++) {
    host.failing.add("web");
    equal(await host.after(1_000), "role web");
    host.failing.delete("web");
    equal(await host.after(1_000), "role web");
  }
  host.failing.add("web").delete("db");
  deepEqual([await host.after(1_000), await host.after(1_000)], ["role web", "db role"]);
  match(host.log.join(""), /\[WARN\] agent: The check 'web' fails: exit status 1\n/);
});

Deno.test("'threshold' sets how many consecutive results it takes to change a check's status", async () => {
  const host = new Host();
  await host.start({ checks: [{ ...WEB, threshold: 1 }, { ...DB, threshold: 3 }] });
  equal(await host.after(0), "db web");
  host.failing.add("web").add("db");
  deepEqual([await host.after(1_000), await host.after(1_000), await host.after(1_000)], ["db", "db", ""]);
});

Deno.test("Other members follow the tags, and steady results cause no gossip", async () => {
  const host = new Host();
  const other = new Host({ network: host.network });
  await host.start({ checks: [WEB] });
  const peer = await other.start({ nodeName: "b", bind: "10.1.0.2" });
  await ended(host, peer.join(["10.1.0.1"], false));
  const { local } = host.agent.serf.memberlist;
  const { incarnation } = local;
  await pass(host, 10_000);
  deepEqual([peer.serf.member("a")!.tags.get("web"), local.incarnation], ["8080", incarnation]);
  host.failing.add("web");
  await pass(host, 2_500);
  equal(peer.serf.member("a")!.tags.size, 0);
  equal(peer.hostServices.checks, undefined);
});

Deno.test("Flapping delays the return of a check's tags but never their removal, and the delay resets once the check is stable", async () => {
  const host = new Host();
  await host.start({ checks: [WEB] });
  const cycle = async () => {
    host.failing.add("web");
    equal(await host.after(2_000), "");
    host.failing.clear();
    let seconds = 1;
    while (await host.after(1_000) === "") seconds++;
    return seconds;
  };
  await host.after(0);
  const returns = [];
  for (let i = 0; i < 9; i++) returns.push(await cycle());
  deepEqual(returns, [2, 2, 6, 11, 21, 41, 81, 161, 161]);
  await host.after(600_000);
  equal(await cycle(), 2);
});

Deno.test("A tag that several checks share is published only while all of them pass", async () => {
  const host = new Host();
  host.failing.add("db");
  await host.start({ checks: [{ ...WEB, tags: { web: "8080", up: "" } }, { ...DB, tags: { web: "8080" } }] });
  equal(await host.after(0), "up");
  host.failing.clear();
  equal(await host.after(2_000), "up web");
});

Deno.test("A check's command is killed at its timeout; if it does not exit, the check fails and no second one starts", async () => {
  const host = new Host();
  await host.start({ checks: [{ ...WEB, timeout: "300ms" }] });
  await host.after(0);
  host.hanging.add("web");
  equal(await host.after(2_400), "");
  equal(host.scripts.length, 0);
  match(host.log.join(""), /fails: no result within 300ms\n/);
  host.hanging.clear();
  equal(await host.after(2_000), "web");

  const stuck = Promise.withResolvers<ScriptResult>();
  let starts = 0;
  host.runScript = () => (starts++, stuck.promise);
  deepEqual([await host.after(10_000), starts], ["", 1]);
  stuck.resolve({ failure: undefined, inputFailure: undefined });
  equal(await host.after(2_000), "web");
});

Deno.test("A shutdown stops the running command, and starts no other", async () => {
  const host = new Host();
  host.hanging.add("web");
  (await host.start({ checks: [WEB, DB] })).shutdown();
  await pass(host, 5_000);
  deepEqual([host.scripts.length, host.runs], [0, ["web", "db"]]);
});

Deno.test("serf tags cannot change a check's tags, or use the space that is reserved for them", async () => {
  const host = new Host();
  host.failing.add("db");
  const agent = await host.start({ checks: [WEB, DB], tagsFile: "/tags" });
  await host.after(0);
  await ended(host, agent.setTags(ROLE, []));
  await rejects(agent.setTags(new Map([["db", "1"]]), []), /The tag 'db' belongs to the check 'db'/);
  await rejects(agent.setTags(NONE, ["role", "web"]), /The tag 'web' belongs to the check 'web'/);
  // This tag would fit beside the present ones.
  await rejects(
    agent.setTags(new Map([["x", "x".repeat(485)]]), []),
    /take 516 bytes including the health check tags, but the limit is 512/,
  );
  deepEqual(host.tags, { role: "x", web: "8080" });
  deepEqual(JSON.parse(host.files.readText("/tags")), { role: "x" });
  await ended(host, agent.tags.reload(NONE, [WEB]));
  deepEqual([host.tags, host.files.writes.length], [{ role: "x", web: "8080" }, 1]);
});

Deno.test("A check that changes while the tags file is written is not undone", async () => {
  const host = new Host();
  const disk = Promise.withResolvers<void>();
  const agent = await host.start({ checks: [WEB], tagsFile: "/tags" });
  await host.after(0);
  host.files.stall = disk.promise;
  const change = agent.setTags(ROLE, []);
  host.failing.add("web");
  equal(await host.after(2_000), "");
  disk.resolve();
  await ended(host, change);
  deepEqual(host.tags, { role: "x" });
});

Deno.test("A reload adds, changes and removes checks, without withdrawing a healthy service", async () => {
  const host = new Host();
  const web = new Map([["web", "8080"]]);
  const agent = await host.start({ tags: web });
  // The tag moves from `tags` to a check, which has no result yet.
  host.hanging.add("web").add("db");
  await ended(host, agent.tags.reload(ROLE, [WEB, DB]));
  equal(await host.after(0), "role web");
  host.hanging.clear();
  for (const script of [...host.scripts]) script.end();
  equal(await host.after(0), "db role web");
  await ended(host, agent.tags.reload(ROLE, [DB, WEB]));
  deepEqual([await host.after(0), host.runs.length], ["db role web", 2]);
  // The first result of a changed check counts at once.
  host.failing.add("other");
  await ended(host, agent.tags.reload(ROLE, [{ ...WEB, command: "other" }]));
  equal(await host.after(0), "role");
  await ended(host, agent.tags.reload(web, []));
  deepEqual([await host.after(5_000), host.runs], ["web", ["web", "db", "other"]]);
});

Deno.test("A reload keeps the present tags of a check that gains a tag, or that shares one with a new check", async () => {
  const host = new Host();
  const agent = await host.start({ checks: [WEB, DB] });
  await host.after(0);
  host.hanging.add("web").add("disk");
  const wider = { ...WEB, tags: { web: "8080", api: "" } };
  await ended(host, agent.tags.reload(NONE, [wider, DB, { ...DB, command: "disk" }]));
  equal(await host.after(0), "db web");
  for (const script of [...host.scripts]) script.end(script.text === "disk" ? "exit status 1" : undefined);
  equal(await host.after(0), "api web");
});

Deno.test("With a snapshot, an agent starts with the last results; without one, it waits for the first", async () => {
  for (const [snapshotPath, expected] of [["/s", "web"], ["", ""]] as const) {
    const host = new Host();
    const moved = { ...WEB, name: "moved", tags: { api: "1" } };
    host.failing.add("db");
    await host.start({ checks: [WEB, DB, moved], snapshotPath });
    equal(await host.after(1_000), "api web");
    host.agent.shutdown();
    host.hanging.add("web").add("db");
    await host.start({ checks: [WEB, DB, { ...moved, tags: { api: "2" } }], snapshotPath });
    // Not even the first member event lacks the tag.
    equal(Object.keys(host.tags).join(), expected);
    for (const script of [...host.scripts]) script.end(script.text === "web" ? "exit status 1" : undefined);
    equal(await host.after(0), "db");
  }
});

Deno.test("A drain removes the checks' tags, survives a reload and a restart, and reruns the checks when it ends", async () => {
  const host = new Host();
  const flags = { checks: [WEB, DB], tags: ROLE, snapshotPath: "/s" };
  await host.start(flags);
  await host.after(0);
  deepEqual(await ended(host, host.agent.hostServices.drain(true)), []);
  await ended(host, host.agent.tags.reload(ROLE, [{ ...WEB, interval: "2s" }, DB]));
  equal(await host.after(5_000), "role");
  host.agent.shutdown();
  await host.start(flags);
  deepEqual([host.tags, await host.after(5_000)], [{ role: "x" }, "role"]);
  ok(host.log.some((line) => line.includes("still drained")));
  // No regular run has seen this failure yet.
  host.failing.add("db");
  deepEqual(await ended(host, host.agent.hostServices.drain(false)), [
    "The check 'db' is failing, so its tags are not published: exit status 1",
  ]);
  equal(await host.after(0), "role web");
  host.agent.shutdown();
  await host.start(flags);
  deepEqual(host.tags, { role: "x", web: "8080" });
});

Deno.test("A drain warns if there is no snapshot to save it, and ending a drain fails if a new one starts meanwhile", async () => {
  const host = new Host();
  const { tags, hostServices } = await host.start({});
  await rejects(hostServices.drain(true), /This agent has no health checks/);
  deepEqual(await ended(host, hostServices.drain(false)), []);
  await ended(host, tags.reload(NONE, [WEB]));
  deepEqual(await ended(host, hostServices.drain(true)), [
    "The agent has no snapshot, so a restart will end the drain",
  ]);
  host.hanging.add("web");
  const end = hostServices.drain(false);
  await host.after(0);
  await ended(host, hostServices.drain(true));
  host.scripts[0]!.end();
  await rejects(end, /Another drain started in the meantime/);
  equal(await host.after(0), "");
});

Deno.test("A drain that cannot be saved says so, and is saved when the disk has room again", async () => {
  const host = new Host();
  const flags = { checks: [WEB], snapshotPath: "/s" };
  const { hostServices } = await host.start(flags);
  await host.after(1_000);
  const disk = host.disks.get("/s.checks")!;
  disk.capacityBytes = 0;
  await rejects(
    ended(host, hostServices.drain(true)),
    /The drain has begun, but a restart would undo that: .*no space/,
  );
  equal(await host.after(0), "");
  disk.capacityBytes = Infinity;
  await host.after(31_000);
  equal(host.log.filter((line) => line.includes("will not survive a restart")).length, 1);
  match(new TextDecoder().decode(disk.open().read()), /"drainedAtMs"/);
});

Deno.test("A deployment rewrites the check results file only if it holds a service out of DNS", async () => {
  const host = new Host();
  const { hostServices } = await host.start({ checks: [WEB], snapshotPath: "/s" });
  await host.after(1_000);
  const disk = host.disks.get("/s.checks")!;
  const replacementsFor = async (holds) => {
    const before = disk.replacements;
    await ended(host, hostServices.hold(holds, { deploying: ["web"], failed: [] }));
    return disk.replacements - before;
  };
  equal(await replacementsFor([]), 0);
  ok(await replacementsFor([{ targets: ["web"], failure: "" }]) > 0);
});

Deno.test("An agent starts even if its check results file is damaged", async () => {
  for (
    const text of ['{"serviceChecks": [{"na', "null", '{"serviceChecks": [7, {"name": "web", "tags": 1}]}']
  ) {
    const host = new Host();
    (await host.openStorage("/s.checks")).write("replace", new TextEncoder().encode(text), () => {});
    await host.start({ checks: [WEB], snapshotPath: "/s" });
    equal(await host.after(0), "web");
    equal(host.log.some((line) => line.includes("/s.checks is damaged")), text.endsWith("na"));
  }
});

Deno.test("After a leave, checks change no tag, and a drain is refused", async () => {
  const host = new Host();
  const agent = await host.start({ checks: [WEB] });
  await host.after(0);
  await ended(host, agent.leave());
  host.failing.add("web");
  equal(await host.after(3_000), "web");
  await rejects(agent.hostServices.drain(true), /after Leave or Shutdown/);
});

Deno.test("A check's runs and failures add up, and its report says whether it has ever passed", async () => {
  const host = new Host();
  host.failing.add("web");
  await host.start({ checks: [WEB] });
  const countsAfter = async (ms) => {
    await host.after(ms);
    const [{ runs, failures, hasNotPassed }] = host.agent.reporter.report().serviceChecks;
    return [runs, failures, hasNotPassed];
  };
  deepEqual(await countsAfter(2_500), [3, 3, true]);
  host.failing.clear();
  deepEqual(await countsAfter(2_000), [5, 3, undefined]);
});

Deno.test("Flapping is detected each time it happens, even on an agent that has run for days", () => {
  const state = new CheckState("unknown", 0);
  for (const startMs of [1e8, 2e8]) {
    for (const atMs of [startMs - 60_000, startMs]) state.onResult("", 1, atMs);
    const flaps = [1, 2, 3].map((i) => {
      for (const failure of ["", "down"]) state.onResult(failure, 1, startMs + i);
      return state.flapsAt(startMs + i);
    });
    deepEqual(flaps, [0, 0, 3]);
  }
});

Deno.test("A slow check runs more often only while a deployment is observing its service", async () => {
  const host = new Host();
  await host.start({ checks: [WEB, DB].map((check) => ({ ...check, interval: "1h" })) });
  for (let round = 0; round < 2; round++) {
    await host.after(10_000);
    host.runs.length = 0;
    host.agent.hostServices.observe(["web"], 2_500);
    await host.after(10_000);
    deepEqual(host.runs, ["web", "web", "web", "web"]);
  }
});

Deno.test("Saved results are used after a restart that takes half a minute, but not after a reboot with a similar uptime", async () => {
  for (const reboots of [false, true]) {
    const host = new Host();
    const flags = { checks: [WEB], snapshotPath: "/s" };
    await host.start(flags);
    await host.after(1_000);
    host.agent.shutdown();
    await pass(host, 30_000);
    if (reboots) host.bootedMs += 20_000;
    host.hanging.add("web");
    await host.start(flags);
    equal(await host.after(0), reboots ? "" : "web");
  }
});

Deno.test("Checks with pgrep take turns, so that they cannot find each other", async () => {
  const host = new Host();
  const commands = ["pgrep -f shop", "/usr/bin/pgrep -f shop && test -e up", "pkill -0 -f shop"];
  for (const command of commands) host.hanging.add(command);
  const checks = commands.map((command, i) => ({ tags: { [`s${i}`]: "up" }, command, interval: "1s" }));
  await host.start({ checks: [...checks, WEB] });
  equal(await host.after(0), "web");
  for (let run = 0; run < 9; run++) {
    while (host.scripts.length === 0) await pass(host, 10);
    await pass(host, 50);
    deepEqual(host.scripts.map(({ text }) => text), [commands[run % 3]]);
    host.scripts[0].end();
    await pass(host, 0);
  }
  equal(await host.after(0), "s0 s1 s2 web");
});

Deno.test("A check with pgrep that hangs doesn't make another one time out", async () => {
  const host = new Host();
  host.hanging.add("pgrep -f db && hang");
  const web = { ...WEB, command: "pgrep -f web", timeout: "100ms" };
  await host.start({ checks: [{ ...DB, command: "pgrep -f db && hang" }, web] });
  for (let i = 0; i < 10; i++) equal(await host.after(1_000), "web");
  ok(!host.log.join("").includes("The check 'web' fails"));
});

// The first turn starts before the other checks are known, so it lasts 250 ms even if there are many.
for (const [count, firstDelayMs] of [[3, 0], [12, 250], [30, 250]]) {
  Deno.test(`${count} slow checks with pgrep don't make another one miss its interval`, async () => {
    const host = new Host();
    const slow = Array.from({ length: count }, (_, i) => ({
      tags: { [`s${i}`]: "up" },
      command: `pgrep ${i} && hang`,
      interval: "1s",
    }));
    for (const { command } of slow) host.hanging.add(command);
    await host.start({ checks: [...slow, { ...WEB, command: "pgrep web" }] });
    await pass(host, firstDelayMs);
    for (let i = 1; i <= 10; i++) {
      await pass(host, 1_000);
      equal(host.runs.filter((command) => command === "pgrep web").length, i);
    }
  });
}
