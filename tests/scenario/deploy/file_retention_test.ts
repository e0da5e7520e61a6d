/** Which sets a host keeps on a small disk, and after its handler is removed. */
import { PIECE_BYTES } from "../../../lib/transfer/file_set.ts";
import { RESERVE_BYTES } from "../../../lib/transfer/piece_store.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { FILE_HANDLER, keptBy, planWith, send, startWithFiles } from "./file_fleet.ts";
import { HANDLER } from "./fleet.ts";

const RETAIN = { retain: true };
const DAY_MS = 24 * 3_600_000;
/** A set of the fleet's files, with its list. */
const SET_BYTES = 2 * PIECE_BYTES + 1_000;

Deno.test("files: a host deletes old file sets to make room, but not the current, retained or last good set", async () => {
  const [fleet, leader, host] = await startWithFiles(1);
  const deploy = async (sets: number, payload: string, letter: string, options = {}) => {
    host.largeFiles.disk.capacityBytes = RESERVE_BYTES + sets * SET_BYTES;
    const [result] = await send(fleet, leader, payload, letter, options);
    await fleet.pass(3_000);
    return `${result.replace(/ (exit|the files need) .*/, " $1")}: ${keptBy(host)}`;
  };
  equal(await deploy(3, "v1", "A"), "h1 ok: A");
  equal(await deploy(3, "v2", "B"), "h1 ok: AB");
  equal(await deploy(3, "v3", "C", RETAIN), "h1 ok: BC");
  match(host.log.join("\n"), /Deleting old file set \([\w., ]+\), because the disk is full/);
  // Without B, the room would not be enough either.
  equal(await deploy(2, "v4", "D"), "h1 failed the files need: BC");
  equal(await deploy(3, "v4", "D"), "h1 ok: CD");
  equal(await deploy(3, "v5", "E"), "h1 failed the files need: CD");
  host.behave = () => ({ ms: 1_000, outcome: "fails" });
  equal(await deploy(4, "v5", "E"), "h1 failed exit: CDE");
  equal(await deploy(4, "v6", "F"), "h1 failed the files need: CDE");
});

/** A host that has had v1 and v2, and has room for so many sets in all. */
async function startTight(sets: number, handlers = [FILE_HANDLER]) {
  const [fleet, leader, host] = await startWithFiles(
    1,
    ([host]) => host.configure({ eventHandlers: handlers }),
  );
  await send(fleet, leader, "v1", "A");
  await send(fleet, leader, "v2", "B");
  await fleet.pass(1_000);
  host.largeFiles.disk.capacityBytes = RESERVE_BYTES + sets * SET_BYTES;
  return [fleet, leader, host];
}

Deno.test("files: a dry run deletes nothing, and reports whether the rollout would have enough disk space", async () => {
  const [fleet, , host] = await startTight(2.5);
  const { disk } = host.largeFiles;
  await rejects(planWith(fleet, host, "v3", "C", { dryRun: true }), /the files need/);
  disk.capacityBytes += SET_BYTES / 2;
  deepEqual((await planWith(fleet, host, "v3", "C", { dryRun: true })).plan.targets, ["h1"]);
  equal(keptBy(host), "AB");
  // For another name, this host needs no copy. But even the reserve is short now.
  disk.capacityBytes = RESERVE_BYTES + 1.9 * SET_BYTES;
  const upload = host.agent.deployments.files.upload("other", true);
  await upload.append("app", new Uint8Array(10 * PIECE_BYTES));
  await fleet.until(upload.makeVersion("other", "v3", ["app"]));
  upload.close();
  await fleet.pass(1_000);
  equal(keptBy(host), "AB");
});

Deno.test("files: a leader that is also a target deletes an old set only if that makes room for its handler's copy too", async () => {
  const [fleet, , host] = await startTight(2.5);
  await rejects(send(fleet, host, "v3", "C"), /the files need 34 MB on its disk. Free at least 1.6 MB there/);
  await fleet.pass(1_000);
  equal(keptBy(host), "AB");
  host.largeFiles.disk.capacityBytes += SET_BYTES / 2;
  deepEqual(await send(fleet, host, "v3", "C"), ["h1 ok"]);
  await fleet.pass(1_000);
  equal(keptBy(host), "BC");
});

Deno.test("files: a leader keeps its old sets if a file from a pipe turns out not to fit", async () => {
  const [fleet, , host] = await startTight(3.5);
  const upload = host.agent.deployments.files.upload("deploy");
  const pipe = async () => {
    await upload.announce([{ name: "app", bytes: 0 }]);
    for (let piece = 0; piece < 20; piece++) {
      await upload.append("app", new Uint8Array(PIECE_BYTES).fill(piece));
    }
    await upload.makeVersion("deploy", "v3", ["app"]);
  };
  await rejects(fleet.until(pipe()), /the files need/);
  upload.close();
  await fleet.pass(1_000);
  equal(keptBy(host), "AB");
});

Deno.test("files: a target with two handlers keeps its old sets if deleting them would not make room for both copies", async () => {
  const [fleet, leader, host] = await startTight(3, [FILE_HANDLER, { ...FILE_HANDLER, command: "other" }]);
  match((await send(fleet, leader, "v3", "C"))[0], /^h1 failed the files need/);
  await fleet.pass(1_000);
  equal(keptBy(host), "AB");
});

Deno.test("files: a host deletes its sets once both the retained value and the handler are removed, in either order", async () => {
  const [fleet, leader, a, b, c] = await startWithFiles(3);
  for (const letter of "ABC") await send(fleet, leader, "", letter, { ...RETAIN, batch: "100%" });
  a.reload();
  await fleet.pass(3_000);
  equal(keptBy(a), "ABC");
  await fleet.until(leader.agent.deployments.retained.delete("deploy"));
  await fleet.reach(() => a.largeFiles.disk.files.size === 0);
  await fleet.pass(10_000);
  deepEqual([b, c].map(keptBy), ["ABC", "ABC"]);
  b.reload(HANDLER);
  await c.configure({ eventHandlers: [] }).restart("agent", 1_000, leader);
  await fleet.reach(() => b.largeFiles.disk.files.size + c.largeFiles.disk.files.size === 0);
});

Deno.test("files: a host keeps its sets for seven days after their handler is removed, even across restarts", async () => {
  const [fleet, leader, a, b] = await startWithFiles(2);
  await send(fleet, leader, "v0", "Z", RETAIN);
  await fleet.until(leader.agent.deployments.retained.delete("deploy"));
  await fleet.pass(3_000);
  await send(fleet, leader, "v1", "A");
  const restartOnDay = async (days: number) => {
    for (const host of [a, b]) {
      host.skewMs = days * DAY_MS;
      await host.restart("agent", 1_000, leader);
    }
    await fleet.pass(5_000);
    return [a, b].map(keptBy);
  };
  for (const host of [a, b]) host.reload();
  await fleet.pass(3_000);
  ok(
    a.log.some((line) =>
      line.includes("No handler uses the files of 'deploy' any more. They will be deleted in 7 days")
    ),
  );
  deepEqual(await restartOnDay(6.9), ["AZ", "AZ"]);
  b.reload(FILE_HANDLER);
  await fleet.pass(3_000);
  b.reload();
  await fleet.pass(3_000);
  deepEqual(await restartOnDay(7.1), ["", "AZ"]);
  deepEqual(await restartOnDay(14), ["", ""]);
});
