import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { NO_BYTES } from "../../../../lib/base/bytes.ts";
import { SenderLog } from "../../../../lib/serf/event_log/sender_log.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";
import { ACTIVE_MS, KEEP_MS, LOGS_MAX, LogStore } from "../../../../lib/serf/event_log/log_store.ts";
import { parsePositions, POSITIONS_HEADER } from "../../../../lib/serf/event_log/position_lines.ts";

const NO_LISTENER = { onCrowded() {}, onForgotten() {} };

const createLog = () => new SenderLog(1, { atMs: 0, lTime: 0n });

function add(log: SenderLog, number: number): boolean {
  const event = { number, lTime: BigInt(number), atMs: number, message: NO_BYTES };
  return log.lacks(number) && log.add({ ...event, isGossiped: false, isDone: false }, 0);
}

function takeAll(log: SenderLog): number[] {
  const numbers: number[] = [];
  for (let next; (next = log.next) !== undefined; log.take()) numbers.push(next.number);
  return numbers;
}

const arrivals = fc.array(fc.integer({ min: 1, max: 40 }), { maxLength: 80 });

Deno.test("a log delivers each event once and in order, whatever the order of arrival", async () => {
  await fc.assert(fc.property(arrivals, (numbers) => {
    const log = createLog();
    const all = Array.from({ length: 40 }, (_, i) => i + 1);
    deepEqual([...numbers, ...all].flatMap((number) => add(log, number) ? takeAll(log) : []), all);
    deepEqual(log.gaps, []);
  }));
});

Deno.test("a log always delivers the lowest-numbered waiting event next, even after late arrivals and drops", async () => {
  const steps = fc.array(fc.oneof(fc.integer({ min: 1, max: 40 }), fc.constantFrom("take", "drop")), {
    maxLength: 120,
    size: "max",
  });
  await fc.assert(fc.property(steps, (steps) => {
    const log = createLog();
    const waiting = new Set<number>();
    for (const step of steps) {
      if (step === "drop") log.drop(Math.ceil(log.firstWaiting / 2));
      else if (step !== "take") add(log, step) && waiting.add(step);
      else if (waiting.delete(Math.min(...waiting))) log.take();
      for (const gap of log.gaps) gap.isReported = true;
      equal(log.next?.number ?? Infinity, Math.min(...waiting));
    }
  }));
});

Deno.test("a restored log lacks exactly the events that were not delivered", async () => {
  await fc.assert(fc.property(arrivals, arrivals, (early, late) => {
    const log = createLog();
    const restored = createLog();
    for (const number of early) add(log, number);
    for (const gap of log.gaps) gap.isReported = true;
    const delivered = takeAll(log);
    for (const number of late) add(log, number);
    const ranges = log.doneRanges();
    restored.restore(ranges, 0, 0);
    for (let number = 1; number <= 41; number++) equal(restored.lacks(number), !delivered.includes(number));
  }));
});

Deno.test("a log with 64 gaps refuses an event that would open another, until the gaps have been reported", () => {
  const log = createLog();
  for (let i = 1; i <= 64; i++) ok(add(log, 2 * i));
  equal(add(log, 130), false);
  for (const gap of log.gaps) gap.isReported = true;
  ok(add(log, 130));
  equal(log.gaps.length, 64);
});

Deno.test("lastBefore() returns an event only if neither its wall-clock time nor its Lamport time is later, even for a dropped event", () => {
  const log = createLog();
  for (let number = 1; number <= 9; number++) add(log, number);
  deepEqual([log.lastBefore({ atMs: 4, lTime: 7n }), log.lastBefore({ atMs: 7, lTime: 5n })], [4, 5]);
  takeAll(log);
  log.drop(6);
  deepEqual([log.lastBefore({ atMs: 6, lTime: 9n }), log.lastBefore({ atMs: 9, lTime: 5n })], [6, 0]);
});

/** Adds an event to a log in the store, and delivers it if possible. */
function store(logs: LogStore, id: number, number: number, { atMs = 0, message = NO_BYTES } = {}): SenderLog {
  const event = { number, lTime: BigInt(number), atMs, message, isGossiped: false, isDone: false };
  const log = logs.open(id, event);
  logs.add(log, event, atMs);
  takeAll(log);
  return log;
}

Deno.test("LogStore evicts the least recently active logs every time it fills up", () => {
  let forgotten = 0;
  const logs = new LogStore(makeEngine(), { ...NO_LISTENER, onForgotten: () => forgotten++ });
  const count = LOGS_MAX + 1_100;
  for (let id = 1; id <= count; id++) {
    store(logs, id, 1, { atMs: id === 1 ? count : id });
    ok(logs.size <= LOGS_MAX);
  }
  deepEqual([1, 2, 5_000].map((id) => logs.get(id)?.id), [1, undefined, 5_000]);
  equal(forgotten, count - logs.size);
  const rest = new LogStore(makeEngine(), NO_LISTENER);
  for (const { id } of logs.all()) store(rest, id, 1);
  deepEqual([logs.bytes, logs.digest, logs.listedDigest], [rest.bytes, rest.digest, rest.listedDigest]);
});

Deno.test("LogStore stays near 16 MiB during a long flood, at the expense of the flooding sender", () => {
  const logs = new LogStore(makeEngine(), NO_LISTENER);
  const message = new Uint8Array(16_000);
  const quiet = store(logs, 1, 1, { message });
  for (let number = 1; number <= 2_000; number++) {
    store(logs, 2, number, { message });
    const mib = logs.bytes / 2 ** 20;
    ok(mib < 16.1 && (number < 1_100 || mib > 15), `${mib}`);
  }
  deepEqual([quiet.events.length, logs.bytes], [1, quiet.bytes + logs.get(2).bytes]);
});

Deno.test("LogStore expires events and reported gaps first, and later stops comparing the idle log", () => {
  const engine = makeEngine();
  const logs = new LogStore(engine, NO_LISTENER);
  const log = store(logs, 1, 2);
  log.gaps[0].isReported = true;
  takeAll(log);
  engine.eventClock.witness(1_000n);
  const keptAfter = (ms) => {
    engine.clock.runFor(ms);
    const { bytes, digest, listedDigest } = logs;
    return Object.entries({ bytes, gaps: logs.lacking.size, digest, listedDigest }).flatMap(([key, value]) =>
      value ? key : []
    );
  };
  deepEqual(keptAfter(KEEP_MS / 2), ["bytes", "gaps", "digest", "listedDigest"]);
  deepEqual(keptAfter(KEEP_MS), ["digest", "listedDigest"]);
  deepEqual(keptAfter(ACTIVE_MS), ["listedDigest"]);
  deepEqual(keptAfter(2 * ACTIVE_MS), []);
  equal(logs.get(1).lacks(2), false);
});

Deno.test("LogStore narrows a difference down to a few logs, and takes turns if too many differ", () => {
  const [ours, theirs] = [new LogStore(makeEngine(), NO_LISTENER), new LogStore(makeEngine(), NO_LISTENER)];
  const differing = () => ours.differing(theirs.buckets(), 20).map(({ id }) => id);
  for (let id = 1; id <= 60; id++) for (const logs of [ours, theirs]) store(logs, id, 1);
  deepEqual(differing(), []);
  store(ours, 37, 2);
  ok(differing().includes(37) && differing().length < 10);
  for (let id = 1; id <= 60; id++) store(ours, id, 3);
  equal(differing().length, 20);
  equal(new Set(Array.from({ length: 50 }, differing).flat()).size, 60);
});

Deno.test("saved positions are read up to the first damaged line", () => {
  const good = {
    clock: `${2n ** 64n - 1n}`,
    atMs: 0,
    node: "a",
    joined: [1, 2, "3"],
    floor: 2 ** 48 - 1,
    logs: [[1, 2, "3", 0, [1, 1, 3, 9]]],
    copies: [["key", false]],
  };
  const textOf = (...lines) => POSITIONS_HEADER + lines.map((line) => `${JSON.stringify(line)}\n`).join("");
  const damages = [
    ...[1, "", "x1", "1x", `${2n ** 64n}`].map((clock) => ({ clock })),
    ...[[0, 1], [1, 2, 5, 4], [1], ["1", "2"]].map((done) => ({
      logs: [good.logs[0], [1, 2, "3", 0, done]],
    })),
    { atMs: -1 },
    { atMs: 0.5 },
    { node: 1 },
    { floor: 2 ** 48 },
    { joined: [1, 2, "3", 4] },
    { copies: [["key", 1]] },
    { names: {} },
    { records: {} },
  ];
  for (const bad of [null, ...damages.map((damage) => ({ ...good, ...damage }))]) {
    deepEqual(parsePositions(textOf(good, bad, good)), [good], JSON.stringify(bad));
  }
  deepEqual(parsePositions(textOf(good).replace("events 1", "events 2")), []);
});

Deno.test("a log with 64 gaps refuses an event that would split one, but accepts one at a gap's edge", () => {
  const log = createLog();
  for (let i = 1; i <= 64; i++) add(log, 4 * i);
  deepEqual([add(log, 2), add(log, 1), add(log, 7), log.gaps.length], [false, true, true, 64]);
});

Deno.test("skipping part of a gap leaves the rest of it missing", () => {
  const log = createLog();
  add(log, 5);
  log.skip(2, log.last);
  deepEqual([1, 2, 3, 4, 5].filter((number) => log.lacks(number)), [3, 4]);
});
