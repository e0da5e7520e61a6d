import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { BlockPool, SendQueue } from "../../../../lib/platform/net/send_queue.ts";

Deno.test("SendQueue returns the added bytes in order, for any sizes of reads and writes", async () => {
  const pool = new BlockPool();
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.integer({ min: 0, max: 150_000 }), fc.integer({ min: 1, max: 100_000 })), {
        maxLength: 12,
      }),
      (steps) => {
        const queue = new SendQueue(pool);
        const scratch = new Uint8Array(150_000);
        let added = 0;
        let taken = 0;
        const take = (count: number) => {
          const front = queue.front();
          const size = Math.min(count, front.length);
          for (let i = 0; i < size; i += 997) equal(front[i], (taken + i) % 251);
          queue.consume(size);
          taken += size;
        };
        for (const [adding, taking] of steps) {
          const bytes = scratch.subarray(0, adding);
          for (let i = 0; i < adding; i++) bytes[i] = (added + i) % 251;
          queue.add(bytes);
          added += adding;
          if (queue.length > 0) take(taking);
          equal(queue.length, added - taken);
        }
        while (queue.length > 0) take(150_000);
        equal(taken, added);
      },
    ),
    { numRuns: 50 },
  );
});

Deno.test("SendQueue.front() returns bytes that do not change while more bytes are added", () => {
  const queue = new SendQueue(new BlockPool());
  queue.add(Uint8Array.of(1, 2));
  const front = queue.front();
  queue.add(new Uint8Array(200_000).fill(9));
  deepEqual(front, Uint8Array.of(1, 2));
  queue.consume(2);
  equal(queue.front()[0], 9);
});

Deno.test("SendQueue uses the same memory blocks for the next large reply, also in another queue", () => {
  const pool = new BlockPool();
  const blocksOf = (queue: SendQueue) => {
    const blocks = new Set<ArrayBufferLike>();
    while (queue.length > 0) {
      blocks.add(queue.front().buffer);
      queue.consume(queue.front().length);
    }
    return blocks;
  };
  const first = new SendQueue(pool);
  const second = new SendQueue(pool);
  first.add(new Uint8Array(139_000));
  const known = blocksOf(first);
  equal(known.size, 3);
  second.add(new Uint8Array(139_000));
  for (const block of blocksOf(second)) ok(known.has(block));
});

Deno.test("SendQueue keeps at most 32 memory blocks after a burst, and does not reuse a block that is still being written", () => {
  const pool = new BlockPool();
  const queue = new SendQueue(pool);
  queue.add(new Uint8Array(100));
  const writing = queue.front().buffer;
  equal(writing.byteLength, 4096);
  queue.clear();
  equal(queue.length, 0);
  queue.add(new Uint8Array(100));
  ok(queue.front().buffer !== writing);
  queue.add(new Uint8Array(8_000_000));
  while (queue.length > 0) queue.consume(queue.front().length);
  const kept = new Set<Uint8Array>();
  for (let i = 0; i < 50; i++) kept.add(pool.take(true));
  const fresh = new BlockPool();
  for (const block of kept) fresh.give(block);
  let known = 0;
  for (let i = 0; i < 50; i++) if (kept.has(fresh.take(true))) known++;
  equal(known, 32);
});
