/** A host that has lost the record of a run's files must not take that run for one without files. */
import { deepEqual, equal, match, rejects } from "../../support/assert.ts";
import { FILE_HANDLER, keptBy, seen, send, startWithFiles } from "./file_fleet.ts";
import { HANDLER } from "./fleet.ts";

const extraOf = (host) => host.disks.get("/s.extra");

async function restart(fleet, host, via, meanwhile = () => {}) {
  await host.restart("agent", 1_000, via);
  await fleet.pass(500);
  meanwhile();
  await fleet.pass(10_000);
}

function damageHeader(host) {
  extraOf(host).content[3] ^= 1;
}

/** The host loses the marker in its store too. */
function damageBoth(host) {
  damageHeader(host);
  host.largeFiles.disk.note = "";
}

async function rollBack(fleet, leader) {
  return await fleet.finish(await fleet.planRollback(leader, { observe: "0s" }));
}

for (const accident of ["a full disk", "a damaged header"]) {
  Deno.test(`lost files: after ${accident}, a single host rolls back to the right files`, async () => {
    const [fleet, leader, host] = await startWithFiles(1);
    await fleet.until(leader.agent.leave());
    await send(fleet, host, "v1", "A");
    if (accident === "a full disk") extraOf(host).capacityBytes = extraOf(host).content.length;
    await send(fleet, host, "v2", "B");
    await restart(fleet, host, undefined, () => accident === "a damaged header" && damageHeader(host));
    extraOf(host).capacityBytes = Infinity;
    equal(keptBy(host), "AB");
    await send(fleet, host, "v3", "C");
    deepEqual(await rollBack(fleet, host), ["h1 ok"]);
    deepEqual(seen.get(host), ["v1 A", "v2 B", "v3 C", "v2 B"]);
  });
}

Deno.test("lost files: a run that restarts the agent keeps its files", async () => {
  const eventHandlers = [{ ...FILE_HANDLER, restarts: "agent" }];
  const [fleet, leader, host] = await startWithFiles(1, ([host]) => host.configure({ eventHandlers }));
  const atEnd = (payload) => () =>
    host.after(500, async () => {
      await host.restart("agent", 300, leader);
      if (payload === "v1") host.after(100, () => damageHeader(host));
    });
  host.behave = (payload) => ({ ms: 100, outcome: "works", atEnd: atEnd(payload) });
  await send(fleet, leader, "v1", "A");
  await send(fleet, leader, "v2", "B");
  deepEqual(await rollBack(fleet, leader), ["h1 ok"]);
  equal(seen.get(host).at(-1), "v1 A");
});

Deno.test("lost files: a host with no record of a version's files rolls back to the files that a peer deployed", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  await send(fleet, leader, "v1", "A");
  await send(fleet, leader, "v2", "B");
  await restart(fleet, a, leader, () => damageBoth(a));
  await send(fleet, leader, "v3", "C");
  deepEqual(await rollBack(fleet, leader), ["h1 ok", "h2 ok"]);
  deepEqual([a, b].map((host) => seen.get(host).at(-1)), ["v2 B", "v2 B"]);
});

Deno.test("lost files: a rollback is refused if only the release still records that the version had files", async () => {
  const [fleet, leader, host] = await startWithFiles(1);
  await send(fleet, leader, "v1", "A");
  await restart(fleet, host, leader, () => damageBoth(host));
  await send(fleet, leader, "v2", "B");
  await rejects(rollBack(fleet, leader), /No live member has the files of v1 any more/);
});

Deno.test("lost files: a rollback is refused if the earlier run could have used either of two file sets", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  await send(fleet, leader, "v1", "A");
  await send(fleet, leader, "v1", "B");
  await fleet.finish(await fleet.planRollback(leader, { observe: "0s", filterNodes: ["h1"] }));
  await restart(fleet, a, leader, () => damageBoth(a));
  await send(fleet, leader, "v2", "C", { filterNodes: ["h1"] });
  await rejects(rollBack(fleet, leader), /No live member has the files of v1 any more/);
  deepEqual([a, b].map((host) => seen.get(host).at(-1)), ["v2 C", "v1 B"]);
});

Deno.test("lost files: a rollback to a version that never had files still provides an empty directory", async () => {
  for (const isLost of [false, true]) {
    const [fleet, leader, host] = await startWithFiles(1);
    host.reload(HANDLER);
    await fleet.rollOut(leader, "v1", { observe: "0s" });
    host.reload(FILE_HANDLER);
    await restart(fleet, host, leader, () => isLost && damageHeader(host));
    await send(fleet, leader, "v2", "B");
    deepEqual(await rollBack(fleet, leader), ["h1 ok"]);
    equal(seen.get(host).at(-1), "v1 -");
    match(host.runs.at(-1).env.SERF_FILES, /copy-/);
  }
});
