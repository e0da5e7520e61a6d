import { deepEqual, equal } from "../../../support/assert.ts";
import { AckRegistry, type AckSink } from "../../../../lib/memberlist/state/ack_registry.ts";

class Recorder implements AckSink {
  acks: Uint8Array[] = [];
  nacks = 0;
  onAck(payload: Uint8Array): void {
    this.acks.push(payload);
  }
  onNack(): void {
    this.nacks++;
  }
}

Deno.test("AckRegistry counts up from the given sequence number, and wraps to 0 after 2^32 - 1", () => {
  const acks = new AckRegistry(2 ** 32 - 2);
  deepEqual([acks.register(new Recorder()), acks.register(new Recorder())], [2 ** 32 - 1, 0]);
});

Deno.test("AckRegistry.onAck() passes on the first ack only, and ignores unknown numbers", () => {
  const acks = new AckRegistry(0);
  const sink = new Recorder();
  const seqNo = acks.register(sink);
  equal(acks.onAck(seqNo + 1, Uint8Array.of(1)), false);
  equal(acks.onAck(seqNo, Uint8Array.of(2)), true);
  equal(acks.onAck(seqNo, Uint8Array.of(3)), false);
  deepEqual(sink.acks, [Uint8Array.of(2)]);
  equal(acks.size, 0);
});

Deno.test("AckRegistry.onNack() keeps the entry, because an ack can follow", () => {
  const acks = new AckRegistry(0);
  const sink = new Recorder();
  const seqNo = acks.register(sink);
  acks.onNack(seqNo);
  acks.onNack(seqNo);
  equal(sink.nacks, 2);
  equal(acks.onAck(seqNo, new Uint8Array(0)), true);
  equal(acks.onNack(seqNo), false);
});

Deno.test("AckRegistry.release() removes the entry", () => {
  const acks = new AckRegistry(0);
  const sink = new Recorder();
  const seqNo = acks.register(sink);
  acks.release(seqNo);
  acks.release(seqNo);
  equal(acks.onAck(seqNo, new Uint8Array(0)), false);
  deepEqual(sink.acks, []);
});

Deno.test("AckRegistry is full with 1024 pending pings, until one of them is acknowledged", () => {
  const acks = new AckRegistry(0);
  let last = 0;
  while (!acks.isFull) last = acks.register(new Recorder());
  equal(acks.size, 1024);
  acks.onAck(last, new Uint8Array(0));
  equal(acks.isFull, false);
});

Deno.test("AckRegistry stores several pings, and their acks and releases can come in any order", () => {
  const acks = new AckRegistry(0);
  const sinks = [0, 1, 2, 3].map(() => new Recorder());
  const seqNos = sinks.map((sink) => acks.register(sink));
  equal(acks.size, 4);
  acks.onAck(seqNos[3]!, Uint8Array.of(3));
  acks.release(seqNos[1]!);
  equal(acks.onNack(seqNos[2]!), true);
  acks.onAck(seqNos[2]!, Uint8Array.of(2));
  equal(acks.register(new Recorder()), seqNos[3]! + 1);
  acks.onAck(seqNos[0]!, Uint8Array.of(0));
  deepEqual(sinks.map(({ acks }) => acks.map(([byte]) => byte)), [[0], [], [2], [3]]);
  deepEqual(sinks.map(({ nacks }) => nacks), [0, 0, 1, 0]);
  equal(acks.size, 1);
});
