import { deepEqual, equal, ok } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import {
  STREAM_LIMITS,
  StreamBudget,
  streamLimits,
  type StreamShare,
} from "../../../lib/base/transport_limits.ts";

const LIMITS = { openMax: 3, smallBytes: 100, largeBytesMax: 500, largeWritesMax: 4 };

/** A {@linkcode StreamBudget}, and the hosts of the streams that the budget evicted. */
class Scene {
  readonly budget: StreamBudget;
  readonly evicted: string[] = [];

  constructor(limits = LIMITS) {
    this.budget = new StreamBudget(limits);
  }

  open(host: string): StreamShare {
    const share = this.budget.admit(Address.fromHost(host, 1), () => {
      this.evicted.push(host);
      share.close();
    });
    return share;
  }
}

Deno.test("StreamBudget.admit() evicts the least recently active stream", () => {
  const scene = new Scene();
  const first = scene.open("10.0.0.1");
  for (const host of ["10.0.0.1", "10.0.0.2"]) scene.open(host);
  deepEqual(scene.evicted, []);
  // A stream counts as active after 4096 bytes, not after fewer.
  first.onTransferred(4096);
  scene.open("10.0.0.3");
  deepEqual(scene.evicted, ["10.0.0.1"]);
  equal(scene.budget.open, 3);
  first.onTransferred(4095);
  scene.open("10.0.0.4");
  deepEqual(scene.evicted, ["10.0.0.1", "10.0.0.2"]);
  first.close();
  first.close();
  equal(scene.budget.open, 2);
});

Deno.test("StreamBudget counts all addresses of an IPv6 /64 network as one host", () => {
  const scene = new Scene();
  for (const host of ["2001:db8::1", "10.0.0.1", "2001:db8::ffff:2", "2001:db8::3"]) scene.open(host);
  deepEqual(scene.evicted, ["2001:db8::1"]);
});

Deno.test("StreamShare.resize(): at the memory limit, a small buffer is still allowed, and a large one evicts a stream of the host that uses the most", () => {
  const scene = new Scene({ ...LIMITS, openMax: 10 });
  const attackers = [scene.open("10.0.0.1"), scene.open("10.0.0.1")];
  for (const share of attackers) ok(share.resize(250));
  const small = scene.open("10.0.0.2");
  const large = scene.open("10.0.0.3");
  ok(small.resize(100));
  equal(scene.budget.largeBuffers.total, 500);
  deepEqual(scene.evicted, []);
  ok(large.resize(250));
  deepEqual(scene.evicted, ["10.0.0.1"]);
  equal(large.resize(501), false);
  equal(scene.budget.largeBuffers.total, 500);
  for (const share of [small, large, ...attackers]) share.close();
  deepEqual([scene.budget.open, scene.budget.largeBuffers.total], [0, 0]);
});

Deno.test("StreamShare.close(): the stream no longer counts as open, but its write counts until it ends", () => {
  const scene = new Scene({ ...LIMITS, openMax: 10 });
  const { budget } = scene;
  const first = scene.open("10.0.0.1");
  const second = scene.open("10.0.0.1");
  const third = scene.open("10.0.0.1");
  ok(first.resize(200));
  ok(first.beginWrite(1e6));
  first.close();
  first.close();
  deepEqual([budget.open, budget.largeWrites.total, budget.largeBuffers.total], [2, 1, 0]);
  ok(second.beginWrite(1e6));
  equal(third.beginWrite(16_385), false);
  equal(third.beginWrite(16_384), true);
  second.endWrite();
  second.endWrite();
  ok(third.beginWrite(1e6));
  equal(second.beginWrite(1e6), false);
  first.endWrite();
  first.endWrite();
  ok(second.beginWrite(1e6));
  for (const share of [second, third]) {
    share.close();
    share.endWrite();
  }
  deepEqual([budget.open, budget.largeWrites.total], [0, 0]);
});

Deno.test("StreamShare.beginWrite(): a host that never reads cannot block large writes to other hosts", () => {
  const scene = new Scene({ ...LIMITS, openMax: 10 });
  const attackers = Array.from({ length: 6 }, () => scene.open("10.0.0.1"));
  const writing = attackers.filter((share) => share.beginWrite(1e6));
  for (const share of writing) share.close();
  equal(writing.length, 2);
  ok(scene.open("10.0.0.2").beginWrite(1e6));
});

Deno.test("StreamShare.beginWrite() counts an IPv6 /64 network as one host", () => {
  const scene = new Scene({ ...LIMITS, openMax: 10 });
  ok(scene.open("2001:db8::1").beginWrite(1e6));
  ok(scene.open("2001:db8::ffff:2").beginWrite(1e6));
  equal(scene.open("2001:db8::3").beginWrite(1e6), false);
  ok(scene.open("2001:db8:0:1::3").beginWrite(1e6));
});

Deno.test("streamLimits() reserves part of the limit for closed streams that still have a pending write", () => {
  deepEqual(streamLimits(Infinity), STREAM_LIMITS);
  deepEqual(streamLimits(100), { ...STREAM_LIMITS, openMax: 80, largeWritesMax: 20 });
});
