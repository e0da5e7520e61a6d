/** Which sets a host keeps on a small disk, and after its handler is removed. */
import { PIECE_BYTES } from "../../../lib/files/file_set.ts";
import { RESERVE_BYTES } from "../../../lib/files/piece_store.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { FILE_HANDLER, keptBy, send, startWithFiles } from "./file_fleet.ts";
import { HANDLER } from "./fleet.ts";

const RETAIN = { retain: true };
const DAY_MS = 24 * 3_600_000;
/** A set of the fleet's files, with its list. */
const SET_BYTES = 2 * PIECE_BYTES + 1_000;

Deno.test("files: old sets make room, but not the present, the retained or the last good one", async () => {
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
  match(host.log.join("\n"), /The old files \w{8} are deleted, because the disk is full/);
  // Without B, the room would not be enough either.
  equal(await deploy(2, "v4", "D"), "h1 failed the files need: BC");
  equal(await deploy(3, "v4", "D"), "h1 ok: CD");
  equal(await deploy(3, "v5", "E"), "h1 failed the files need: CD");
  host.behave = () => ({ ms: 1_000, outcome: "fails" });
  equal(await deploy(4, "v5", "E"), "h1 failed exit: CDE");
  equal(await deploy(4, "v6", "F"), "h1 failed the files need: CDE");
});

Deno.test("files: they go once the value is deleted and the handler is gone, in either order", async () => {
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

Deno.test("files: if only the handler is gone, they stay for seven days, also over a restart", async () => {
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
      line.includes("No handler takes the files of 'deploy' any more. They are deleted in 7 days")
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
