import { deepEqual, ok } from "../../support/assert.ts";
import { IdleCollector } from "../../../lib/daemon/idle_collector.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";

const MIB = 1024 * 1024;
const REST_MS = 4_000;

/** A process that has 50 MiB after each garbage collection. */
class FakeProcess {
  readonly clock = new SimClock();
  usedBytes = 12 * MIB;
  residentBytes = 50 * MIB;
  cpuMs = 140;
  collections = 0;

  cpuTimeMs(): number {
    return this.cpuMs;
  }

  memoryUsage() {
    return { usedBytes: this.usedBytes, residentBytes: this.residentBytes };
  }

  collectGarbage(): void {
    this.collections++;
    this.residentBytes = 50 * MIB;
  }

  /** Advances the clock by {@linkcode REST_MS}. The agent uses `cpuMs` of CPU time. */
  run(cpuMs: number): void {
    this.cpuMs += cpuMs;
    this.clock.runFor(REST_MS);
  }
}

/** Creates a process and its collector, runs the first collection, and resets the count of collections. */
function create() {
  const process = new FakeProcess();
  const collector = new IdleCollector(process, () => false);
  process.run(8);
  process.collections = 0;
  return { process, collector };
}

Deno.test("IdleCollector collects garbage once after startup", () => {
  const process = new FakeProcess();
  process.residentBytes = 58 * MIB;
  new IdleCollector(process, () => false);
  for (let i = 0; i < 100; i++) process.run(8);
  deepEqual(process.collections, 1);
});

Deno.test("IdleCollector collects once after a burst", () => {
  const { process } = create();
  process.residentBytes = 70 * MIB;
  for (let i = 0; i < 100; i++) process.run(8);
  deepEqual(process.collections, 1);
});

Deno.test("IdleCollector collects the garbage that checks leave over time, without any burst", () => {
  const { process } = create();
  let mostBytes = 0;
  for (let i = 0; i < 300; i++) {
    process.residentBytes += MIB / 10;
    mostBytes = Math.max(mostBytes, process.residentBytes);
    process.run(20);
  }
  ok(mostBytes < 53 * MIB, `${mostBytes / MIB} MiB`);
  ok(process.collections <= 15, `${process.collections} collections`);
});

Deno.test("IdleCollector compacts the heap each time memory has grown by 8 MiB despite ordinary collections", () => {
  const { process } = create();
  const thoroughAt = [];
  process.collectGarbage = (isThorough) => void (isThorough && thoroughAt.push(process.residentBytes / MIB));
  for (const mib of [53, 56, 59, 62, 65, 68]) {
    process.residentBytes = mib * MIB;
    process.run(8);
  }
  deepEqual(thoroughAt, [59, 68]);
});

Deno.test("IdleCollector notices growth even after the system has reclaimed some of the process's memory", () => {
  const { process } = create();
  process.residentBytes = 30 * MIB;
  process.run(8);
  process.residentBytes = 35 * MIB;
  process.run(8);
  deepEqual(process.collections, 1);
});

Deno.test("IdleCollector waits until the agent is idle", () => {
  const { process } = create();
  process.residentBytes = 70 * MIB;
  for (let i = 0; i < 5; i++) process.run(400);
  deepEqual(process.collections, 0);
  process.run(8);
  deepEqual(process.collections, 1);
});

Deno.test("IdleCollector does not collect after small growth, or if the heap is large", () => {
  const { process } = create();
  process.residentBytes = 51 * MIB;
  process.run(8);
  process.residentBytes = 120 * MIB;
  process.usedBytes = 60 * MIB;
  process.run(8);
  deepEqual(process.collections, 0);
});

Deno.test("IdleCollector does not collect after stop()", () => {
  const { process, collector } = create();
  process.residentBytes = 70 * MIB;
  collector.stop();
  process.run(8);
  deepEqual(process.collections, 0);
});

Deno.test("IdleCollector waits while the agent is busy, even if it gets little CPU time", () => {
  const process = new FakeProcess();
  let isBusy = true;
  new IdleCollector(process, () => isBusy);
  for (let i = 0; i < 10; i++) process.run(8);
  deepEqual(process.collections, 0);
  isBusy = false;
  process.run(8);
  deepEqual(process.collections, 1);
});
