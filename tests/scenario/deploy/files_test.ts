/** Files that travel with rollouts, on whole agents. */
import { deployedLines } from "../../../lib/cli/deploy/deployed_text.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { FILE_HANDLER, keptBy, LITTLE_ROOM, planWith, seen, send, startWithFiles } from "./file_fleet.ts";
import { bytesOf, HANDLER } from "./fleet.ts";

const RETAIN = { retain: true };
const NOW = { observe: "0s" };

const lastOf = (...hosts) => hosts.map((host) => seen.get(host).at(-1));
const findingsOf = ({ agent }) =>
  diagnoseWithoutLinks(agent.reporter.report()).filter(({ code }) => code === "files-missing");

Deno.test("files: targets fetch the files before the first drain, handlers without `files` get only the payload, and the leader keeps no copy", async () => {
  const [fleet, leader, a, b, plain] = await startWithFiles(
    3,
    (hosts) => hosts[2].configure({ eventHandlers: [HANDLER] }),
  );
  const rollout = await planWith(fleet, leader, "v1", "A", RETAIN);
  deepEqual(rollout.plan.warnings, [
    "the files will not be sent with the payload to h3, where no handler sets 'files'",
  ]);
  rollout.start();
  await fleet.reach(() => !a.isInDns);
  equal(keptBy(b), "A");
  deepEqual(await fleet.finish(rollout), ["h1 ok", "h2 ok", "h3 ok"]);
  deepEqual(lastOf(a, b, plain), ["v1 A", "v1 A", "v1 -"]);
  const { sending } = rollout.view();
  deepEqual([sending.hosts, sending.share, sending.isOver], [2, 1, true]);
  await fleet.pass(10_000);
  deepEqual([leader, a, b, plain].map(keptBy), ["", "A", "A", ""]);
  const deployed = await fleet.deployed(leader);
  match(deployedLines(deployed).join("\n"), /^deploy +v1 +h1, h2, h3 .* Retained$/);
  const told = JSON.stringify([deployed, rollout.progress(0), leader.log, a.log, a.agent.reporter.report()]);
  ok(!/[0-9a-f]{32}/.test(told), "a client or the log has a hash");
  await rejects(planWith(fleet, leader, "v2", "B", { filterNodes: ["h3"] }), /No target accepts files/);
});

Deno.test("files: -skip-current, serf deployed and rollbacks treat the files as part of the version", async () => {
  const [fleet, leader, a, b, plain] = await startWithFiles(
    3,
    (hosts) => hosts[2].configure({ eventHandlers: [HANDLER] }),
  );
  const first = await planWith(fleet, leader, "v1", "A", RETAIN);
  await fleet.finish(first);
  const again = await planWith(fleet, leader, "v1", "A", { ...RETAIN, skipCurrent: true });
  deepEqual([again.files, await fleet.finish(again)], [first.files, []]);
  await fleet.pass(10_000);
  const canary = await planWith(fleet, leader, "v1", "B", { filterNodes: ["h1"], skipCurrent: true });
  match(canary.plan.warnings[0], /this payload is still retained with different files/);
  deepEqual(await fleet.finish(canary), ["h1 ok"]);
  const rows = deployedLines(await fleet.deployed(leader)).join("\n");
  match(
    rows,
    new RegExp(`^deploy +v1@${canary.files} +h1 .*h0\ndeploy +v1@${first.files} +h2, h3 .* Retained$`),
  );
  deepEqual(await send(fleet, leader, "v1", "B", { ...RETAIN, skipCurrent: true }), ["h2 ok"]);
  await fleet.pass(10_000);
  deepEqual([seen.get(a), seen.get(b), plain.payloads], [["v1 A", "v1 B"], ["v1 A", "v1 B"], ["v1"]]);

  await rejects(
    fleet.planRollback(leader, { version: "v1" }),
    /'v1@\w+' is the newest version.* run: serf rollback deploy 'v1@\w+'$/,
  );
  const back = await fleet.planRollback(leader, { ...NOW, version: first.files });
  deepEqual([back.plan.wayBack.from[0].version, back.plan.wayBack.to.version], [
    `v1@${canary.files}`,
    `v1@${first.files}`,
  ]);
  deepEqual(await fleet.finish(back), ["h1 ok", "h2 ok"]);
  ok(back.progress(0).end.isRetained);
  await fleet.pass(10_000);
  deepEqual([...lastOf(a, b), keptBy(a), plain.payloads.length], ["v1 A", "v1 A", "A", 1]);
  deepEqual(await fleet.finish(await fleet.planRollback(leader, NOW)), []);
  b.rebuild();
  await b.start(leader);
  await fleet.reach(() => seen.get(b).length === 4);
  deepEqual(lastOf(b), ["v1 A"]);
});

Deno.test("files: a failed rollout counts as a first deployment only if its payload never worked with other files", async () => {
  const [fleet, leader, a] = await startWithFiles(1);
  const fail = async (letter) => {
    a.behave = () => ({ ms: 100, outcome: "fails" });
    const rollout = await planWith(fleet, leader, "v1", letter);
    await fleet.finish(rollout);
    return [rollout.view().end.isFirst, rollout.plan.previous?.version];
  };
  await send(fleet, leader, "v1", "A");
  deepEqual(await fail("A"), [true, undefined]);
  deepEqual(await fail("B"), [undefined, "v1"]);
  a.behave = () => ({ ms: 100, outcome: "works" });
  deepEqual(await fleet.finish(await fleet.planRollback(leader, NOW)), ["h1 ok"]);
  deepEqual(lastOf(a), ["v1 A"]);
});

Deno.test("files: a host keeps the current set, the retained set and two good sets, so a rollback needs no upload", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  await send(fleet, leader, "v1", "A", RETAIN);
  for (const [payload, letter] of [["v2", "B"], ["v3", "C"], ["v4", "D"], ["v5", "E"]]) {
    await send(fleet, leader, payload, letter);
  }
  await fleet.pass(1_000);
  equal(keptBy(a), "ACDE");
  await rejects(fleet.planRollback(leader, { version: "v2" }), /No live member has the files of v2 any more/);
  a.behave = (payload) => ({ ms: 100, outcome: payload === "v6" ? "fails" : "works" });
  const bad = await planWith(fleet, leader, "v6", "F", { autoRollback: true });
  await fleet.finish(bad);
  deepEqual(await fleet.finish(await leader.agent.deployments.rollout(bad.progress(0).end.rollbackId)), [
    "h1 ok",
  ]);
  await fleet.pass(1_000);
  deepEqual([seen.get(a).slice(-2), keptBy(a), keptBy(b)], [["v6 F", "v5 E"], "ADE", "ACDE"]);
});

Deno.test("files: without -file, a run gets the host's own set unless that was rolled back, or fails before it drains", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  await send(fleet, leader, "v1", "A");
  await send(fleet, leader, "v2", "B");
  await send(fleet, leader, "v2", "C", { filterNodes: ["h1"] });
  leader.agent.userEvent("deploy", bytesOf("v2"), false);
  await fleet.reach(() => seen.get(b).length === 3);
  await fleet.pass(5_000);
  deepEqual(lastOf(a, b), ["v2 C", "v2 B"]);
  await fleet.finish(await fleet.planRollback(leader, NOW));
  await fleet.retain(leader, "v2");
  await fleet.reach(() => seen.get(a).length === 6 && seen.get(b).length === 4);
  await fleet.pass(10_000);
  deepEqual(lastOf(a, b), ["v2 B", "v2 B"]);

  const dns = fleet.watchDns(leader);
  const [result] = await fleet.rollOut(leader, "v3", NOW);
  equal(
    result,
    "h1 failed no live member has the files of this version. Roll out with -file, or start a host that has them",
  );
  leader.agent.userEvent("deploy", bytesOf("v3"), true);
  await fleet.reach(() =>
    b.log.some((line) => line.includes("The event 'deploy' failed on this host: no live member"))
  );
  deepEqual([dns.least, ...lastOf(a, b)], [2, "v2 B", "v2 B"]);
  match(deployedLines(await fleet.deployed(leader))[0], /v3 .*FAILED.*no live member has the files/);
});

Deno.test("files: a host that is short of disk space fails before it drains, and a damaged stored set is fetched again", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  await send(fleet, leader, "v1", "A");
  b.largeFiles.disk.capacityBytes = b.largeFiles.disk.usedBytes + LITTLE_ROOM;
  const rollout = await planWith(fleet, leader, "v2", "B");
  const [, failure] = await fleet.finish(rollout);
  match(failure, /^h2 failed the files need 34 MB on its disk\. Free at least 1\.0 MB there$/);
  match(rollout.view().sending.lacking[0].failure, /^the files need/);
  ok(!b.log.some((line) => /drain/i.test(line) && line.includes("v2")) && b.payloads.length === 1);
  for (const name of a.largeFiles.disk.pieces) a.largeFiles.disk.damage(a.random, name);
  deepEqual(await fleet.finish(await fleet.planRollback(leader, NOW)), ["h1 ok"]);
  deepEqual(seen.get(a), ["v1 A", "v2 B", "v1 A"]);
});

Deno.test("files: a new host gets the retained set after the sender has left, and never an older set with the same payload", async () => {
  const [fleet, leader, a, b, fresh] = await startWithFiles(3, () => {}, 2);
  await send(fleet, leader, "cert", "A", RETAIN);
  b.agent.shutdown();
  await fleet.pass(30_000);
  await send(fleet, leader, "cert", "B", { ...RETAIN, minHealthy: "0" });
  await b.configure({ eventHandlers: [{ ...FILE_HANDLER, retained: false }] }).start(leader);
  await fleet.pass(10_000);
  await fleet.until(leader.restart("host", 1e9));
  a.agent.shutdown();
  await fresh.start(b);
  await fleet.pass(120_000);
  deepEqual([seen.get(fresh), fresh.isInDns], [[], false]);
  match(
    findingsOf(fresh)[0].text,
    /h3.* lacks the files of the retained event `deploy`: no live member has the files/,
  );
  await a.start(b);
  await fleet.reach(() => fresh.isInDns);
  deepEqual([seen.get(fresh), findingsOf(fresh)], [["cert B"], []]);
});

Deno.test("files: hosts that cannot fetch the retained set serve their old version after a minute, and later catch up one at a time", async () => {
  const [fleet, leader, a, b, holder] = await startWithFiles(3);
  await send(fleet, leader, "v1", "A", RETAIN);
  for (const host of [a, b]) await fleet.until(host.restart("host", 1e9));
  await send(fleet, leader, "v2", "B", RETAIN);
  holder.agent.shutdown();
  for (const host of [a, b]) await host.start(leader);
  await fleet.pass(50_000);
  deepEqual([a.isInDns, b.isInDns], [false, false]);
  await fleet.pass(25_000);
  deepEqual([a.isInDns, b.isInDns, ...lastOf(a, b)], [true, true, "v1 A", "v1 A"]);
  const dns = fleet.watchDns(leader);
  holder.isBroken = true;
  await holder.start(leader);
  await fleet.reach(() => lastOf(a, b).join() === "v2 B,v2 B");
  await fleet.pass(10_000);
  deepEqual([dns.least, keptBy(a)], [1, "AB"]);
});

Deno.test("files: the leader and the targets delete the unused files of a rollout that a power cut interrupted", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  a.behave = () => ({ ms: 5_000, outcome: "works" });
  (await planWith(fleet, leader, "v1", "A")).start();
  await fleet.reach(() => a.runs.length > 0);
  // A claim is not synced. Until the system has written it, chance decides whether it survives.
  for (const disk of b.disks.values()) disk.syncedBytes = disk.content.length;
  leader.cutPower();
  b.cutPower();
  await leader.start(a);
  await b.start(a);
  await fleet.pass(10_000);
  equal(keptBy(b), "A");
  await fleet.pass(60_000);
  deepEqual([leader, a, b].map(keptBy), ["", "A", ""]);
});

Deno.test("files: each handler gets its own copy, and an agent warns if it accepts files without encryption", async () => {
  const [fleet, leader, host] = await startWithFiles(1);
  host.reload(FILE_HANDLER, { ...FILE_HANDLER, command: "deploy again" });
  await send(fleet, leader, "v1", "A");
  deepEqual(seen.get(host), ["v1 A", "v1 A"]);
  ok(host.log.some((line) => line.includes("A handler sets 'files', but gossip encryption is not enforced")));
  ok(!leader.log.some((line) => line.includes("is not enforced")));
});

Deno.test("files: resending the files, as the doctor suggests, repairs a host that could not fetch them", async () => {
  const [fleet, leader, holder, fresh] = await startWithFiles(2, () => {}, 1);
  await send(fleet, leader, "v1", "A", RETAIN);
  await fresh.start(leader);
  holder.largeFiles.disk.files.clear();
  await fleet.pass(100_000);
  const [{ text, advice }] = findingsOf(fresh);
  match(text, /no live member has sent the missing pieces of app \(1\.0 MB\)/);
  match(advice, /roll out again with `-retain -file`/);
  holder.agent.shutdown();
  await fleet.pass(36_000);
  const rollout = await planWith(fleet, leader, "v1", "A", RETAIN);
  deepEqual(await fleet.finish(rollout), ["h2 ok"]);
  deepEqual([rollout.view().sending.lacking, ...lastOf(fresh), findingsOf(fresh)], [[], "v1 A", []]);
});

Deno.test("files: repeated events with -coalesce=false always get their payload's newest set", async () => {
  const [fleet, leader, host] = await startWithFiles(1);
  await send(fleet, leader, "cert", "A");
  await send(fleet, leader, "cert", "B");
  for (const count of [3, 4]) {
    leader.agent.userEvent("deploy", bytesOf("cert"), false);
    await fleet.reach(() => seen.get(host).length === count);
    await fleet.pass(3_000);
  }
  deepEqual(seen.get(host), ["cert A", "cert B", "cert B", "cert B"]);
});

Deno.test("files: a host skipped by only_if keeps the retained set for hosts that join later", async () => {
  const [fleet, leader, skipped, fresh] = await startWithFiles(2, ([first]) => {
    const runScript = first.runScript;
    first.configure({ eventHandlers: [{ ...FILE_HANDLER, only_if: "never" }] });
    first.runScript = (text, options) =>
      text === "never" ? Promise.resolve({ failure: "exit status 99" }) : runScript(text, options);
  }, 1);
  await send(fleet, leader, "v1", "A", RETAIN);
  await fleet.pass(120_000);
  await fresh.start(leader);
  await fleet.pass(20_000);
  deepEqual([seen.get(skipped), seen.get(fresh), keptBy(leader)], [[], ["v1 A"], ""]);
});
