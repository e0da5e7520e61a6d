import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { BroadcastQueue } from "../../../../lib/memberlist/state/broadcast_queue.ts";
import type { BroadcastSink } from "../../../../lib/memberlist/state/broadcast_queue.ts";

/** A packet with a size limit. Each message takes its length and two more bytes. */
class Packet implements BroadcastSink {
  readonly messages: string[] = [];
  #reservedBytes = 0;
  constructor(public leftBytes: number) {}
  reserve(messageBytes: number): boolean {
    if (messageBytes + 2 > this.leftBytes) return false;
    this.leftBytes -= messageBytes + 2;
    this.#reservedBytes += messageBytes;
    return true;
  }
  add(message: Uint8Array): void {
    this.#reservedBytes -= message.length;
    ok(this.#reservedBytes >= 0);
    this.messages.push(new TextDecoder().decode(message));
  }
}

const bytes = (text: string) => new TextEncoder().encode(text);

function queueOf(nodeCount = 1, retransmitMult = 1, first: "oldest" | "newest" = "oldest") {
  const counts = { queued: 0 };
  const queue = new BroadcastQueue({
    retransmitMult,
    nodeCount: () => nodeCount,
    onBroadcastQueued: () => counts.queued++,
    first,
  });
  return { queue, counts };
}

function take(queue: BroadcastQueue, packetBytes: number): string[] {
  const packet = new Packet(packetBytes);
  queue.fill(packet);
  return packet.messages;
}

Deno.test("BroadcastQueue sends a message as often as the transmit limit allows (C.12)", () => {
  for (const [nodes, times] of [[1, 4], [4, 4], [5, 8], [100, 12]] as const) {
    const { queue } = queueOf(nodes, 4);
    queue.queue(bytes("x"));
    let handedOut = 0;
    while (queue.size > 0) handedOut += take(queue, 100).length;
    equal(handedOut, times);
  }
});

Deno.test("BroadcastQueue adds each message to a packet at most once", () => {
  const { queue } = queueOf(4, 4);
  queue.queue(bytes("a"));
  deepEqual(take(queue, 1000), ["a"]);
});

Deno.test("BroadcastQueue: earlier messages go into earlier packets; within a packet the newest is first", () => {
  const { queue } = queueOf(4, 4);
  for (const text of ["1111", "22", "3333", "444", "5"]) queue.queue(bytes(text));
  deepEqual(take(queue, 16), ["3333", "22", "1111"]);
  deepEqual(take(queue, 8), ["5", "444"]);
});

Deno.test("BroadcastQueue sends the least transmitted messages first, and the oldest first in a tie", () => {
  const { queue } = queueOf(4, 4);
  queue.queue(bytes("old"));
  take(queue, 5);
  for (const text of ["aa", "bb", "cc"]) queue.queue(bytes(text));
  deepEqual(take(queue, 8), ["bb", "aa"]);
  deepEqual(take(queue, 9), ["cc", "old"]);
  deepEqual(take(queue, 8), ["bb", "aa"]);
});

Deno.test("BroadcastQueue in newest-first mode puts a refutation in the next packet, even if thousands of messages are queued", () => {
  const { queue } = queueOf(4, 4, "newest");
  for (let i = 0; i < 5_000; i++) queue.queue(bytes(`${i}`), `${i}`);
  queue.queue(bytes("refutation"), "self");
  deepEqual(take(queue, 24), ["refutation", "4999", "4998"]);
  deepEqual(take(queue, 6), ["4997"]);
});

Deno.test("BroadcastQueue.fill() continues with shorter messages if a long one does not fit", () => {
  const { queue } = queueOf(4, 4);
  for (const text of ["aaaaaaaaaa", "cccccccc", "bbbbbb", "dd"]) queue.queue(bytes(text));
  deepEqual(take(queue, 20), ["bbbbbb", "aaaaaaaaaa"]);
  deepEqual(take(queue, 20), ["dd", "cccccccc"]);
});

Deno.test("BroadcastQueue.fill() gives up after 32 messages that do not fit", () => {
  const { queue } = queueOf(4, 4);
  for (let i = 0; i < 5_000; i++) queue.queue(bytes("x".repeat(50)));
  let asked = 0;
  queue.fill({ reserve: () => ++asked < 0, add: () => {} });
  equal(asked, 32);
  equal(queue.size, 5_000);
});

Deno.test("BroadcastQueue: a message larger than any packet is never sent, and does not block others", () => {
  const { queue } = queueOf(10, 0.5);
  queue.queue(bytes("x".repeat(200)));
  queue.queue(bytes("small"));
  deepEqual(take(queue, 100), ["small"]);
  deepEqual(take(queue, 100), []);
  equal(queue.size, 1);
});

Deno.test("BroadcastQueue.queue() replaces a message with the same key, and calls the onFinished of the old message", () => {
  const { queue } = queueOf(4, 4);
  const finished: string[] = [];
  queue.queue(bytes("one"), "node", () => finished.push("one"));
  queue.queue(bytes("other"), "other");
  take(queue, 100);
  queue.queue(bytes("two"), "node", () => finished.push("two"));
  deepEqual(finished, ["one"]);
  equal(queue.size, 2);
  deepEqual(take(queue, 5), ["two"]);
  deepEqual(take(queue, 100), ["two", "other"]);
});

Deno.test("BroadcastQueue: messages without a key never replace each other", () => {
  const { queue } = queueOf(4, 4);
  for (let i = 0; i < 3; i++) queue.queue(bytes("same"));
  equal(queue.size, 3);
});

Deno.test("BroadcastQueue calls onFinished once at the transmit limit, and the callback can safely use the queue", () => {
  const { queue } = queueOf(10, 1);
  let finished = 0;
  queue.queue(bytes("x"), "k", () => {
    finished++;
    queue.queue(bytes("next"), "k");
    deepEqual(take(queue, 100), ["next"]);
  });
  take(queue, 100);
  equal(finished, 0);
  take(queue, 100);
  equal(finished, 1);
  equal(queue.size, 1);
});

Deno.test("BroadcastQueue.queue() copies the message and calls onBroadcastQueued", () => {
  const { queue, counts } = queueOf();
  const message = bytes("abc");
  queue.queue(message);
  equal(counts.queued, 1);
  message.fill(0);
  deepEqual(take(queue, 100), ["abc"]);
});

Deno.test("BroadcastQueue.prune() drops the messages with the most transmissions first, and the oldest first in a tie", () => {
  const { queue } = queueOf(4, 4);
  const dropped: string[] = [];
  const add = (text: string, key?: string) => queue.queue(bytes(text), key, () => dropped.push(text));
  add("sent1");
  add("sent2", "key");
  take(queue, 100);
  add("a");
  add("longer");
  add("c");
  queue.prune(4);
  deepEqual(dropped, ["sent1"]);
  queue.prune(2);
  deepEqual(dropped.slice(1), ["sent2", "a"]);
  deepEqual(take(queue, 100), ["c", "longer"]);
  queue.prune(0);
  equal(queue.size, 0);
  add("again", "key");
  equal(queue.size, 1);
});

/** A simple and slow implementation of the queue, for comparison. */
class Model {
  constructor(readonly first: "oldest" | "newest") {}
  /** Entries with the same number of transmissions are in the order in which they reached that number. */
  entries: { text: string; key: string | undefined; transmits: number; id: number }[] = [];
  #id = 0;
  queue(text: string, key: string | undefined): void {
    if (key !== undefined) this.entries = this.entries.filter((entry) => entry.key !== key);
    this.entries.push({ text, key, transmits: 0, id: this.#id++ });
  }
  fill(packetBytes: number, limit: number): string[] {
    const taken: typeof this.entries = [];
    let left = packetBytes;
    const waiting = this.first === "oldest" ? [...this.entries] : [...this.entries].reverse();
    for (const entry of waiting.sort((a, b) => a.transmits - b.transmits)) {
      if (entry.text.length > left - 2) continue;
      left -= entry.text.length + 2;
      taken.push(entry);
    }
    taken.sort((a, b) => a.id - b.id);
    const others = this.entries.filter((entry) => !taken.includes(entry));
    for (const entry of taken) entry.transmits++;
    this.entries = [...others, ...taken.filter((entry) => entry.transmits < limit)];
    return taken.reverse().map(({ text }) => text);
  }
}

Deno.test("BroadcastQueue agrees with a simple model for random operations", async () => {
  const step = fc.oneof(
    fc.record({
      kind: fc.constant("queue" as const),
      text: fc.string({ minLength: 1, maxLength: 12, unit: "grapheme-ascii" }),
      key: fc.option(fc.constantFrom("a", "b", "c"), { nil: undefined }),
    }),
    fc.record({ kind: fc.constant("fill" as const), room: fc.integer({ min: 0, max: 60 }) }),
  );
  const first = fc.constantFrom("oldest" as const, "newest" as const);
  await fc.assert(fc.property(first, fc.array(step, { maxLength: 60 }), (first, steps) => {
    const { queue } = queueOf(4, 3, first);
    const model = new Model(first);
    for (const step of steps) {
      if (step.kind === "queue") {
        queue.queue(bytes(step.text), step.key);
        model.queue(step.text, step.key);
      } else deepEqual(take(queue, step.room), model.fill(step.room, 3));
      equal(queue.size, model.entries.length);
    }
  }));
});

Deno.test("BroadcastQueue.prune() can drop 300 000 messages at once", () => {
  const queue = new BroadcastQueue({
    retransmitMult: 4,
    nodeCount: () => 1,
    onBroadcastQueued: () => {},
    first: "oldest",
  });
  const message = new Uint8Array(8);
  for (let i = 0; i < 300_000; i++) queue.queue(message);
  queue.prune(10);
  equal(queue.size, 10);
});
