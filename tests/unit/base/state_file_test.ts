import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { StateFile } from "../../../lib/base/state_file.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimProcess } from "../../../lib/sim/sim_process.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";

const encode = (text: string) => new TextEncoder().encode(text);

/** A number in a file. Each line has a value, and the last complete line counts. */
function counter(bytesMax = 1_000) {
  const clock = new SimClock();
  const process = new SimProcess(clock);
  const disk = new SimDisk();
  const storage = disk.open();
  const writes: string[] = [];
  const state = { value: 0 };
  const file = new StateFile(process, storage, {
    flushMs: 500,
    content: () => encode(`${state.value}\n`),
    bytesMax: () => bytesMax,
    onWritten: (mode, error) => void writes.push(error === undefined ? mode : `${mode} failed`),
  });
  const count = (padding = 0) => file.append(encode(`${" ".repeat(padding)}${++state.value}\n`));
  const lines = (length?: number) =>
    new TextDecoder().decode(disk.content.subarray(0, length)).split("\n").slice(0, -1).map(Number);
  return { clock, process, disk, storage, writes, state, file, count, lines };
}

Deno.test("StateFile: records that arrive during a disk stall are written together, and syncs wait for that write", () => {
  const { clock, disk, writes, file, count, lines } = counter();
  const synced: number[][] = [];
  disk.stall();
  for (let i = 0; i < 3; i++) {
    count();
    file.sync(() => synced.push(lines(disk.syncedBytes)));
    clock.runFor(10_000);
  }
  deepEqual([writes, synced], [[], []]);
  disk.resume();
  deepEqual(writes, ["append", "sync"]);
  deepEqual(synced, [[1, 2, 3], [1, 2, 3], [1, 2, 3]]);
});

Deno.test("StateFile: if more than 1 MiB of records pile up, they are dropped, and the file is rewritten from the current state", () => {
  const { clock, disk, writes, count, lines } = counter(2_000);
  disk.stall();
  for (let i = 0; i < 1_100; i++) count(1_000);
  // If the records were kept, they would be appended after this failure.
  disk.failsToReplace = true;
  disk.resume();
  clock.runFor(1_000);
  deepEqual([writes, lines()], [["append", "replace failed"], [1]]);
  disk.repair();
  clock.runFor(30_000);
  deepEqual(lines(), [1_100]);
});

Deno.test("StateFile.sync() fails if 1024 calls are already waiting, or after close()", () => {
  const { disk, storage, file, count } = counter();
  const results: (string | undefined)[] = [];
  const sync = () => file.sync((error) => results.push(error?.message));
  disk.stall();
  count();
  for (let i = 0; i < 1_025; i++) sync();
  file.close();
  sync();
  equal(results.length, 2);
  match(results[0]!, /^write snapshot: the disk is slow, and too many writes wait/);
  equal(results[1], "write snapshot: file already closed");
  ok(!storage.isClosed);
  disk.resume();
  deepEqual(results.slice(2), new Array(1_024).fill(undefined));
  ok(storage.isClosed);
});

Deno.test("StateFile.sync() reports a full disk to every caller, without retrying the write each time", () => {
  const { disk, writes, file, count } = counter();
  const errors: (string | undefined)[] = [];
  disk.capacityBytes = 0;
  for (let i = 0; i < 3; i++) {
    count();
    file.sync((error) => errors.push(error?.message));
  }
  deepEqual(writes, ["append failed", "replace failed"]);
  deepEqual(errors, new Array(3).fill("write snapshot.compact: no space left on device"));
});

Deno.test("StateFile: under random stalls and faults, no record is skipped, and a sync succeeds only once its data is on disk", () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = new SeededRandom(seed);
    const { clock, process, disk, storage, state, file, count, lines } = counter(60);
    let open = 0;
    const sync = (wanted = state.value) => {
      open++;
      file.sync((error) => {
        open--;
        ok(
          error !== undefined || (lines(disk.syncedBytes).at(-1) ?? 0) >= wanted,
          `seed ${seed}: not on the disk`,
        );
      });
    };
    const steps = [
      ...[count, count, count, sync, () => clock.runFor(random.below(20_000)), () => file.flush()],
      ...[() => disk.stall(), () => disk.resume(), () => disk.repair(), () => disk.tornAt = 0.5],
      ...[() => disk.failsToReplace = true, () => disk.failsToSync = true],
    ];
    for (let step = 0; step < 200; step++) {
      steps[random.below(steps.length)]!();
      ok(lines().every((value, i, all) => i === 0 || value === all[i - 1]! + 1), `seed ${seed}: ${lines()}`);
    }
    disk.repair();
    disk.stall();
    count();
    file.close();
    equal(process.armedCount, 0);
    disk.resume();
    deepEqual(
      [lines(disk.syncedBytes).at(-1), open, storage.isClosed],
      [state.value, 0, true],
      `seed ${seed}`,
    );
  }
});

Deno.test("StateFile: a sync does not wait for the disk if no record has arrived since the last one", () => {
  const { clock, disk, writes, file, count, lines } = counter();
  let synced = 0;
  const sync = () => {
    file.sync((error) => error === undefined && synced++);
    clock.runFor(1_000);
  };
  // The earlier process may not have synced its last lines.
  sync();
  sync();
  deepEqual([writes, synced], [["sync"], 2]);
  count();
  clock.runFor(1_000);
  sync();
  deepEqual([writes, synced, lines(disk.syncedBytes)], [["sync", "append", "sync"], 3, [1]]);
});
