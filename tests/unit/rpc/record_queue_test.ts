import { deepEqual, equal, ok } from "../../support/assert.ts";
import { QUEUED_RECORDS_MAX, RecordQueue, type RecordSource } from "../../../lib/rpc/record_queue.ts";

const source = (seq: number): RecordSource => ({ seq, queued: 0, isStopped: false });

Deno.test("RecordQueue is first in, first out for all sources together", () => {
  const queue = new RecordQueue();
  const a = source(1);
  const b = source(2);
  for (let i = 0; i < 100; i++) queue.push(i % 3 === 0 ? b : a, `line ${i}`);
  for (let i = 0; i < 100; i++) {
    const record = queue.shift()!;
    deepEqual([record.source.seq, record.body], [i % 3 === 0 ? 2 : 1, `line ${i}`]);
  }
  equal(queue.shift(), undefined);
  ok(queue.isEmpty);
});

Deno.test("RecordQueue accepts 512 records per source", () => {
  const queue = new RecordQueue();
  const full = source(1);
  const other = source(2);
  for (let i = 0; i < QUEUED_RECORDS_MAX; i++) {
    ok(queue.hasRoom(full, "x"));
    queue.push(full, "x");
  }
  ok(!queue.hasRoom(full, "x"));
  ok(queue.hasRoom(other, "x"));
  queue.shift();
  ok(queue.hasRoom(full, "x"));
});

Deno.test("RecordQueue accepts five mebibytes, and a single record of any size", () => {
  const queue = new RecordQueue();
  const each = source(1);
  const huge = new Uint8Array(6 << 20);
  ok(queue.hasRoom(each, huge));
  queue.push(each, huge);
  ok(!queue.hasRoom(each, "x"));
  queue.shift();
  const part = new Uint8Array(100_000);
  let taken = 0;
  while (queue.hasRoom(source(taken), part)) queue.push(source(taken++), part);
  equal(taken, 52);
});

Deno.test("RecordQueue skips the records of a stopped source", () => {
  const queue = new RecordQueue();
  const stopped = source(1);
  const other = source(2);
  queue.push(stopped, "a");
  queue.push(other, "b");
  queue.push(stopped, "c");
  stopped.isStopped = true;
  equal(queue.shift()!.body, "b");
  equal(queue.shift(), undefined);
  equal(stopped.queued, 0);
});

Deno.test("RecordQueue stays small after many records", () => {
  const queue = new RecordQueue();
  const each = source(1);
  for (let i = 0; i < 300; i++) queue.push(each, `${i}`);
  for (let i = 300; i < 100_000; i++) {
    queue.push(each, `${i}`);
    equal(queue.shift()!.body, `${i - 300}`);
  }
  equal(each.queued, 300);
});
