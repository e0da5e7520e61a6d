import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { NO_METRICS } from "../../../../lib/base/metrics.ts";
import { type Logger, LogLevel, STORAGE_BYTES_MAX } from "../../../../lib/base/ports.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { NOT_A_SNAPSHOT } from "../../../../lib/report/report.ts";
import { LamportClock } from "../../../../lib/serf/lamport/lamport_clock.ts";
import type { ListedMember, MemberEventType } from "../../../../lib/serf/members/member.ts";
import { Snapshot } from "../../../../lib/serf/snapshot/snapshot.ts";
import { SIM_EPOCH_MS, SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SimProcess } from "../../../../lib/sim/sim_process.ts";
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

/** A disk, and the consecutive runs of an agent that uses it. */
class World {
  readonly clock = new SimClock();
  readonly disk = new SimDisk();
  readonly lines: string[] = [];
  readonly samples: string[] = [];
  process = new SimProcess(this.clock);
  memberClock = new LamportClock();
  eventClock = new LamportClock();
  queryClock = new LamportClock();
  snapshot!: Snapshot;

  constructor(content = "") {
    this.disk.content = new TextEncoder().encode(content);
    this.disk.syncedBytes = this.disk.content.length;
  }

  start(rejoinAfterLeave = false): this {
    this.process.kill();
    this.process = new SimProcess(this.clock);
    const logger: Logger = {
      enabled: () => true,
      log: (level, text) => void (level >= LogLevel.warn && this.lines.push(text)),
    };
    const metrics = {
      ...NO_METRICS,
      sample: (name: string, ms: number) => void this.samples.push(`${name} ${ms}`),
    };
    const engine = makeEngine({
      ports: { clock: this.process, logger, metrics },
      options: { rejoinAfterLeave },
    });
    this.memberClock = engine.memberClock;
    this.eventClock = engine.eventClock;
    this.queryClock = engine.queryClock;
    this.memberClock.increment();
    this.snapshot = new Snapshot(engine, this.disk.open());
    this.memberClock.witness(this.snapshot.state.clock);
    this.eventClock.witness(this.snapshot.state.eventClock);
    this.queryClock.witness(this.snapshot.state.queryClock);
    this.snapshot.start();
    return this;
  }

  userEvent(lTime: bigint): void {
    this.eventClock.witness(lTime);
    this.snapshot.onUserEvent(lTime);
  }

  query(lTime: bigint): void {
    this.queryClock.witness(lTime);
    this.snapshot.onQuery(lTime);
  }

  member(type: MemberEventType, ...names: string[]): void {
    const members = names.map((name, i): ListedMember => ({
      name,
      ip: Address.fromHost(`10.0.${i >> 8}.${i & 255}`, 1).ip,
      port: 7946,
      tags: new Map(),
      status: 1,
      versions: { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 },
      revision: 1,
    }));
    this.snapshot.onMemberEvent({ type, members });
  }

  get text(): string {
    return new TextDecoder().decode(this.disk.content);
  }

  get alive(): string[] {
    return [...this.snapshot.state.alive.keys()];
  }
}

Deno.test("Snapshot records joins, leaves, failures and reaps, but not updates", () => {
  const world = new World().start();
  world.member("member-join", "a");
  world.member("member-join", "b c");
  world.member("member-update", "a");
  world.member("member-failed", "b c");
  world.member("member-reap", "b c");
  world.member("member-join", "d", "e");
  world.member("member-leave", "d");
  world.member("member-reap", "e");
  world.snapshot.stop();
  equal(
    world.text,
    "alive: a 10.0.0.0:7946\nalive: b c 10.0.0.0:7946\nnot-alive: b c\n# failed: b c 10.0.0.0:7946\n" +
      `# failed-at: b c ${world.clock.wallMs()}\n` +
      "not-alive: b c\nalive: d 10.0.0.0:7946\nalive: e 10.0.0.1:7946\nnot-alive: d\nnot-alive: e\n",
  );
  deepEqual(world.start().alive, ["a"]);
});

Deno.test("A compacted snapshot has only the latest entry of each member, and marks the node's own", () => {
  const world = new World().start();
  world.member("member-join", "me", "back", "failed", "left", "abandoned");
  world.snapshot.abandon("abandoned");
  world.snapshot.abandon("back");
  world.member("member-failed", "back", "failed");
  world.member("member-leave", "left");
  world.member("member-join", "back");
  world.clock.runFor(1_000);
  const appended = world.text;
  world.disk.failsToSync = true;
  world.snapshot.leave();
  world.disk.repair();
  world.snapshot.stop();
  equal(
    world.text,
    "alive: me 10.0.0.0:7946\nalive: abandoned 10.0.0.4:7946\nalive: back 10.0.0.0:7946\n" +
      "clock: 0\nevent-clock: 0\nquery-clock: 0\n# failed: failed 10.0.0.1:7946\n" +
      `# failed-at: failed ${SIM_EPOCH_MS}\n# self: me\n# abandoned: abandoned\nleave\n`,
  );
  deepEqual(new World(appended).start().snapshot.state, world.snapshot.state);
});

Deno.test("Snapshot syncs to disk at once after the first join, but not after the next", () => {
  const world = new World().start();
  world.member("member-leave", "unknown");
  equal(world.disk.syncs, 0);
  world.memberClock.witness(3n);
  world.member("member-join", "a");
  equal(world.disk.syncedBytes, world.text.length);
  ok(world.text.endsWith("alive: a 10.0.0.0:7946\nclock: 3\n"));
  world.member("member-join", "b");
  equal(world.disk.syncs, 1);
});

Deno.test("Snapshot writes only a not-alive line for a member with an invalid address", () => {
  const world = new World().start();
  const members = [{ name: "odd", ip: new Uint8Array(3), port: 7946 }];
  for (const type of ["member-join", "member-failed"]) world.snapshot.onMemberEvent({ type, members });
  world.snapshot.stop();
  equal(world.text, "not-alive: odd\n");
});

Deno.test("Snapshot keeps its member list unchanged after a leave, so that -rejoin finds every member", () => {
  const world = new World().start();
  world.member("member-join", "a", "b");
  world.snapshot.forget("unlisted");
  world.snapshot.leave();
  world.snapshot.forget("a");
  world.snapshot.abandon("b");
  world.snapshot.stop();
  equal(world.text, "alive: a 10.0.0.0:7946\nalive: b 10.0.0.1:7946\nleave\n");
});

Deno.test("Snapshot records a leave at once, even while it is waiting to retry a write", () => {
  const world = new World().start();
  world.disk.failsToWrite = true;
  world.member("member-join", "a");
  world.disk.repair();
  world.snapshot.leave();
  ok(world.text.endsWith("leave\n"));
});

Deno.test("Snapshot records the last Lamport times of events, queries and member changes", () => {
  const world = new World().start();
  for (const time of [3n, 2n, 3n, 5n]) world.userEvent(time);
  for (const time of [9n, 4n]) world.query(time);
  world.memberClock.witness(41n);
  world.member("member-join", "a");
  world.snapshot.stop();
  equal(
    world.text,
    "event-clock: 3\nevent-clock: 5\nquery-clock: 9\nalive: a 10.0.0.0:7946\nclock: 41\n",
  );
});

Deno.test("Snapshot writes each line within 500 ms, and arms no timer when no lines are pending", () => {
  const world = new World().start();
  equal(world.process.armedCount, 0);
  world.member("member-join", "a");
  equal(world.text, "alive: a 10.0.0.0:7946\n", "the first at once");
  world.member("member-join", "b");
  world.member("member-join", "c");
  equal(world.text.split("\n").length, 2, "the others are being collected");
  world.clock.runFor(501);
  equal(world.text.split("\n").length, 4);
  equal(world.process.armedCount, 0);
  world.memberClock.witness(7n);
  equal(world.process.armedCount, 1);
  world.clock.runFor(501);
  ok(world.text.endsWith("clock: 7\n"));
  world.clock.runFor(10_000);
  equal(world.process.armedCount, 0);
});

Deno.test("Snapshot.leave() syncs at once; afterwards only the times of user events and a last clock line are written", () => {
  const world = new World().start();
  world.member("member-join", "a");
  world.memberClock.witness(5n);
  world.snapshot.leave();
  const rest = "alive: a 10.0.0.0:7946\nleave\n";
  equal(world.text, rest);
  equal(world.disk.syncedBytes, rest.length);
  world.memberClock.witness(8n);
  world.member("member-leave", "a");
  world.userEvent(3n);
  world.query(3n);
  world.clock.runFor(5000);
  equal(world.text, `${rest}event-clock: 3\n`);
  world.snapshot.stop();
  world.snapshot.stop();
  equal(world.text, `${rest}event-clock: 3\nclock: 8\n`);
  equal(world.disk.syncedBytes, world.disk.content.length);
  deepEqual(world.start().alive, []);
  deepEqual(world.start(true).alive, ["a"]);
});

Deno.test("Snapshot compacts a file that is too long, but not if compaction would not make it shorter", () => {
  const world = new World().start();
  for (let i = 0; i < 4200; i++) {
    world.member("member-join", `node-${i % 10}`);
    world.member("member-failed", `node-${i % 10}`);
    if (i % 100 === 0) world.clock.runFor(600);
  }
  ok(world.disk.replacements >= 1 && world.disk.replacements < 5, `${world.disk.replacements}`);
  ok(world.text.length < 140_000);
  world.member("member-join", "last");
  world.snapshot.stop();
  deepEqual(world.start().alive, ["last"]);

  const many = new World().start();
  many.member("member-join", ...Array.from({ length: 1000 }, (_, i) => `${"x".repeat(150)}-${i}`));
  deepEqual([many.text.length > 140_000, many.disk.replacements], [true, 0], "below 256 bytes per member");

  const large = new World().start();
  large.member("member-join", ...Array.from({ length: 2000 }, (_, i) => `${"x".repeat(200)}-${i}`));
  large.clock.runFor(1000);
  ok(large.disk.replacements <= 2, `${large.disk.replacements}`);
});

Deno.test("Snapshot: a compaction after a leave keeps the leave line", () => {
  const world = new World().start();
  world.member("member-join", "a");
  world.disk.failsToWrite = true;
  world.snapshot.leave();
  world.disk.failsToWrite = false;
  world.snapshot.stop();
  equal(world.text, "alive: a 10.0.0.0:7946\nclock: 0\nevent-clock: 0\nquery-clock: 0\nleave\n");
});

Deno.test("Snapshot with a full disk: nothing is appended to an incomplete line, and the file is complete once there is space", () => {
  const world = new World().start();
  world.member("member-join", "a");
  world.disk.capacityBytes = world.text.length + 10;
  world.clock.runFor(1000);
  world.member("member-join", "torn");
  ok(world.text.endsWith("\nalive: tor"), world.text);
  deepEqual(world.lines, [
    "serf: Failed to update snapshot: write snapshot: no space left on device",
    "serf: Compaction failed, will reattempt after 30s: write snapshot.compact: no space left on device",
  ]);
  equal(world.snapshot.fault?.text, "write snapshot.compact: no space left on device");
  world.member("member-join", "missed");
  world.userEvent(4n);
  world.clock.runFor(29_000);
  equal(world.lines.length, 2, "it is tried again after 30 s, not before");
  world.clock.runFor(60_000);
  equal(world.lines.length, 4);
  world.disk.capacityBytes = Infinity;
  world.clock.runFor(31_000);
  equal(world.process.armedCount, 0);
  equal(world.snapshot.fault, undefined);
  world.member("member-join", "after");
  world.clock.runFor(1000);
  equal(world.lines.length, 4);
  world.start();
  deepEqual(world.alive, ["a", "torn", "missed", "after"]);
  equal(world.snapshot.state.eventClock, 4n);
});

Deno.test("Snapshot replaces the file after a failed sync", () => {
  const world = new World().start();
  world.member("member-join", "a");
  world.disk.failsToSync = true;
  world.snapshot.leave();
  equal(world.lines.length, 2);
  world.disk.failsToSync = false;
  world.clock.runFor(31_000);
  equal(world.disk.replacements, 1);
  equal(world.disk.syncedBytes, world.text.length);
  deepEqual(world.start().alive, []);
});

Deno.test("Snapshot: a file that cannot be compacted continues to grow, with at most one error per 30 s", () => {
  const world = new World().start();
  world.disk.failsToReplace = true;
  for (let i = 0; i < 6000; i++) {
    world.member("member-join", "node");
    world.member("member-failed", "node");
  }
  equal(world.lines.length, 1);
  world.clock.runFor(1000);
  ok(world.text.length > 131_072);
  world.disk.failsToReplace = false;
  world.clock.runFor(30_000);
  world.member("member-join", "node");
  equal(world.disk.replacements, 1);
  deepEqual(world.start().alive, ["node"]);
});

Deno.test("Snapshot replaces a file with an incomplete last line before it appends", () => {
  const world = new World("alive: a 10.0.0.1:7946\nalive: b 10.0.0.2:79").start();
  world.clock.runFor(1_000);
  world.member("member-join", "c");
  world.snapshot.stop();
  deepEqual(world.lines, []);
  ok(!world.text.includes("alive: b"));
  deepEqual(world.samples, ["serf.snapshot.compact 0", "serf.snapshot.appendLine 0"]);
  deepEqual(world.start().alive, ["a", "c"]);
});

Deno.test("Snapshot: if an incomplete file cannot be replaced, an error is logged, and nothing is appended until it can", () => {
  const torn = "alive: a 10.0.0.1:7946\nalive: b 10.0.0.2:79";
  const world = new World(torn);
  world.disk.failsToReplace = true;
  world.start();
  deepEqual(world.lines, ["serf: Failed to update snapshot: open snapshot.compact: input/output error"]);
  world.member("member-join", "c");
  world.clock.runFor(20_000);
  equal(world.text, torn);
  world.disk.failsToReplace = false;
  world.clock.runFor(20_000);
  deepEqual(world.start().alive, ["a", "c"]);
});

Deno.test("Snapshot.stop() leaves no armed timer", () => {
  const world = new World().start();
  for (const name of ["a", "b"]) world.member("member-join", name);
  equal(world.process.armedCount, 1);
  world.memberClock.witness(5n);
  world.snapshot.stop();
  equal(world.process.armedCount, 0);
  world.memberClock.witness(9n);
  equal(world.process.armedCount, 0);
});

Deno.test("Snapshot records nothing after it has stopped, even if its last write is still waiting", () => {
  const world = new World().start();
  world.disk.stall();
  world.member("member-join", "a");
  world.snapshot.stop();
  world.member("member-join", "late");
  // The waiting append fails, so the whole file is written.
  world.disk.tornAt = 0.5;
  world.disk.resume();
  deepEqual(world.start().alive, ["a"]);
});

Deno.test("Snapshot writes no negative time when the membership clock wraps around", () => {
  const world = new World("clock: 7\n").start();
  for (const time of [2n ** 63n, 2n ** 64n - 1n]) world.memberClock.witness(time);
  world.snapshot.stop();
  equal(world.text, "clock: 7\n");
});

Deno.test("Snapshot: names with newlines are not recorded", () => {
  const world = new World().start();
  world.member("member-join", "good", "evil\nleave\nx");
  world.snapshot.stop();
  equal(world.text, "alive: good 10.0.0.0:7946\n");
});

Deno.test("Snapshot logs the malformed lines of a file at a bounded rate", () => {
  const world = new World("rubbish\n".repeat(10_000) + "clock: 7\n").start();
  ok(world.lines.length >= 10 && world.lines.length <= 25, `${world.lines.length}`);
});

Deno.test("Snapshot neither changes a file that is not a snapshot, nor logs its content", () => {
  const files = {
    "keyring": '["secret"]',
    "keyring in lines": '[\n  "secret"\n]\n',
    "tags": "{}",
    "script": "#!/bin/sh\n\necho secret\n",
    "history": "serf-history 1\n",
    "UTF-16": "\ufeff{\0\n\0}\0",
    "UTF-16 that begins with a zero": "\0{\0}",
    "video": "\0\0\0\x18ftypmp42\0\0",
    "YAML with a key like an entry": "name: secret\nclock: utc\nalive: true\n",
    "an entry at the end of a line": "secret to leave\n",
    "an entry at the start of a line": "leave the secret\n",
    "indented": `${" ".repeat(40)}secret\n`,
    "last line like the start of an entry": "secret\na",
    "longer than a snapshot may be": "secret\n".repeat(50_000),
  };
  for (const [kind, content] of Object.entries(files)) {
    const world = new World(content).start();
    world.member("member-join", "a");
    world.userEvent(1n);
    world.query(1n);
    world.memberClock.witness(5n);
    world.clock.runFor(60_000);
    world.snapshot.leave();
    world.snapshot.stop();
    deepEqual(world.disk.content, new TextEncoder().encode(content), kind);
    equal(world.snapshot.fault?.text, NOT_A_SNAPSHOT, kind);
    equal(world.lines.length, 1, kind);
    ok(world.lines[0]!.includes(NOT_A_SNAPSHOT) && !world.lines[0]!.includes("secret"), kind);
  }
});

Deno.test("Snapshot closes a file above 64 MiB, and says that it is too long", () => {
  for (const size of [STORAGE_BYTES_MAX, STORAGE_BYTES_MAX + 1]) {
    const world = new World();
    const storage = Object.assign(world.disk.open(), { size });
    world.disk.open = () => storage;
    const isTooLong = size > STORAGE_BYTES_MAX;
    deepEqual([world.start().snapshot.isUsable, storage.isClosed], [!isTooLong, isTooLong]);
    equal(world.lines.join().includes("snapshot is too long: the limit is 64 MiB"), isTooLong);
  }
});

Deno.test("Snapshot accepts an empty file, and a file that a crash truncated or zeroed at any offset", () => {
  const entries = ["alive: b 10.0.0.1:7946", "not-alive: b", "clock: 1", "event-clock: 1", "query-clock: 1"];
  const damaged = [...entries, "leave", "coordinate: {}", "# a comment"].flatMap((entry) =>
    Array.from(`${entry}\n`, (_, i) => [
      entry.slice(0, i),
      `${entry.slice(0, i)}\0\0`,
      `${entry.slice(0, i)}\0\0:7946\nclock: 2\n`,
    ]).flat()
  );
  // Other versions append their entries to any file.
  for (
    const content of [
      ...damaged,
      "\n",
      " \r\n",
      "# a comment\n",
      "{}\nclock: 1\n",
      "{}\nclock: 12\n",
      '{}\ncoordinate: {"Vec":[]}\n',
      "aliclock: 1\n\0clock: 2\n",
    ]
  ) {
    const world = new World(content).start();
    world.member("member-join", "a");
    world.snapshot.stop();
    deepEqual(world.start().alive, ["a"], JSON.stringify(content));
  }
});

Deno.test("Snapshot: after crashes, power failures and full disks, the file has a state that is not older than the last sync", () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = new SeededRandom(seed);
    const world = new World().start();
    let synced = 0;
    for (let step = 1; step <= 60; step++) {
      world.memberClock.witness(BigInt(step));
      world.member(random.below(3) === 0 ? "member-failed" : "member-join", `n ${random.below(5)}`);
      world.userEvent(BigInt(step));
      if (random.below(4) === 0) world.clock.runFor(random.below(1500));
      if (random.below(10) === 0) world.disk.capacityBytes = world.text.length + random.below(100);
      if (random.below(10) === 0) world.disk.capacityBytes = Infinity;
      if (random.below(12) !== 0) continue;
      if (random.below(2) === 0) {
        world.disk.capacityBytes = Infinity;
        world.snapshot.stop();
        synced = step;
      } else if (random.uniform() < 0.5) world.disk.cutPower(random);
      world.start();
      const { clock, eventClock } = world.snapshot.state;
      ok(clock <= step && eventClock <= step, `seed ${seed}: the future was read`);
      ok(eventClock >= synced, `seed ${seed}: what was synced is lost: ${eventClock} < ${synced}`);
      for (const [name, address] of world.snapshot.state.alive) {
        ok(
          /^n [0-4]$/.test(name) && address.toString() === "10.0.0.0:7946",
          `seed ${seed}: ${name} ${address}`,
        );
      }
      equal(world.lines.filter((line) => line.includes("Unrecognized")).length, 0, `seed ${seed}`);
    }
  }
});
