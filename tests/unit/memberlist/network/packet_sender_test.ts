/** Outbound packets. protocol.md A.4 to A.10. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { Keyring } from "../../../../lib/memberlist/network/keyring.ts";
import { decompressMessage, MessageType } from "../../../../lib/memberlist/messages/messages.ts";
import { checkCrcHeader } from "../../../../lib/wire/crc32.ts";
import { messagesOf, ping, World, type WorldOptions } from "../../../support/fakes/memberlist.ts";

const QUIET = { probeIntervalMs: 1e9, pushPullIntervalMs: 0 };
const PEER = Address.fromHost("127.0.0.9", 7946);
const PING = ping({ seqNo: 1, sourceNode: "peer" });

/** A user message of `length` bytes. */
const user = (length: number, fill = 7) => new Uint8Array(length).fill(fill).with(0, 8);

/** Creates a memberlist with empty queues. */
function quiet(chosen: WorldOptions = {}): World {
  const world = new World({ ...chosen, options: { ...QUIET, ...chosen.options } });
  world.addNode("peer", 9);
  while (world.memberlist.counters.packetsSent < 8) world.memberlist.onPacket(PEER, PING);
  world.transport.take();
  return world;
}

/** The packet with the ack to a ping. */
function answer(world: World): Uint8Array {
  world.memberlist.onPacket(PEER, PING);
  const packets = world.transport.take();
  equal(packets.length, 1);
  return packets[0]!.bytes;
}

Deno.test("a packet with a single direct message has no compound header and no CRC (A.5)", () => {
  equal(answer(quiet())[0], MessageType.ack);
});

Deno.test("gossip is added to a direct message, without CRC (A.10)", () => {
  const world = quiet();
  world.delegate.queue.push(user(10), user(20));
  const packet = answer(world);
  equal(packet[0], MessageType.compound);
  equal(packet[1], 3);
  deepEqual(messagesOf(packet).map(({ type }) => type), [2, 8, 8]);
});

Deno.test("gossip added to a direct message can fill the rest of the 1400 bytes, minus the CRC and compound headers (A.10)", () => {
  const world = quiet();
  const ackBytes = answer(world).length;
  const most = 1400 - 5 - ackBytes - 2 - 2;
  world.delegate.queue.push(user(most + 1));
  equal(messagesOf(answer(world)).length, 1);
  world.delegate.queue[0] = user(most);
  const packet = answer(world);
  equal(messagesOf(packet).length, 2);
  equal(packet.length, 1397, "the first message's own length field is not counted, by anybody");
});

Deno.test("Serf's messages get a place in every other packet, even if membership messages could fill them all", () => {
  const world = quiet();
  for (let i = 0; i < 200; i++) world.addNode(`node-${i}`, 10);
  const sizes = Array.from({ length: 6 }, () => {
    world.delegate.queue.splice(0, 1, user(1000));
    return messagesOf(answer(world)).filter(({ user }) => user !== undefined).length;
  });
  deepEqual(sizes.toSorted(), [0, 0, 0, 1, 1, 1]);
});

Deno.test("no message is lost when the buffer grows while a packet is being built", () => {
  const world = quiet({ options: { packetBytesMax: 9_000 } });
  world.delegate.queue.push(user(2_000, 1), user(2_000, 2), user(2_000, 3), user(2_000, 4));
  const parts = messagesOf(answer(world)).slice(1).map((
    { user },
  ) => [user!.length, user!.at(0), user!.at(-1)]);
  deepEqual(parts, [1, 2, 3, 4].map((fill) => [1_999, fill, fill]));
});

Deno.test("a gossip packet has room for 1400 - 5 - 2 bytes, minus the overhead of label and encryption (A.10)", () => {
  const key = new Keyring([new Uint8Array(16)]);
  for (
    const [chosen, most] of [
      [{}, 1391],
      [{ options: { label: "abc" } }, 1386],
      [{ keyring: key }, 1362],
    ] as [WorldOptions, number][]
  ) {
    for (const [length, fits] of [[most, true], [most + 1, false]] as const) {
      const whole = { ...chosen, options: { ...QUIET, ...chosen.options } };
      const world = new World(whole);
      learnOther(world, whole);
      world.runFor(10_000);
      world.transport.take();
      world.delegate.queue.push(user(10), user(length - 12));
      world.memberlist.onBroadcastQueued("own");
      world.runFor(1000);
      equal(world.transport.take().length, fits ? 1 : 2, `${length}`);
    }
  }
});

/** Adds the node "other" by a push/pull with the options and keys of `chosen`. */
function learnOther(world: World, chosen: WorldOptions): void {
  const address = Address.fromHost("127.0.0.2", 7946);
  const peer = new World({ ...chosen, name: "other", local: { address } });
  world.memberlist.pushPullWith(address, true, () => {});
  const { request, sink } = world.transport.exchanges.at(-1)!;
  sink.onReply(peer.exchange(PEER, request));
  ok(world.memberlist.node("other") !== undefined);
}

Deno.test("a compound has at most 255 messages; the others stay queued (A.4)", () => {
  const world = quiet();
  for (let i = 0; i < 400; i++) world.delegate.queue.push(user(1));
  const packet = answer(world);
  equal(packet[1], 255);
  equal(messagesOf(packet).length, 255);
  equal(world.delegate.queue.length, 400 - 254);
});

Deno.test("a packet is compressed only if that makes it shorter (A.6)", () => {
  const world = quiet({ options: { compression: true } });
  const random = user(600);
  world.random.fill(random.subarray(1));
  world.memberlist.sendUser(PEER, random);
  world.memberlist.sendUser(PEER, user(600));
  const [incompressible, compressible] = world.transport.take();
  deepEqual([...incompressible!.bytes], [...random]);
  equal(compressible!.bytes[0], MessageType.compress);
  ok(compressible!.bytes.length < 100);
  deepEqual(decompressMessage(compressible!.bytes, 1, compressible!.bytes.length, 1000), user(600));
});

Deno.test("small packets, such as an ack with a broadcast, are never compressed", () => {
  const world = quiet({ options: { compression: true } });
  world.memberlist.sendUser(PEER, user(399));
  world.memberlist.sendUser(PEER, user(400));
  deepEqual(world.transport.take().map(({ bytes }) => bytes[0]), [8, 9]);
});

Deno.test("with compression off, no packet is compressed", () => {
  const world = quiet();
  world.memberlist.sendUser(PEER, user(600));
  equal(world.transport.take()[0]!.bytes[0], MessageType.user);
});

Deno.test("the order of the wrappers is label, encryption, CRC, compression, compound (A.9)", () => {
  const keyring = new Keyring([new Uint8Array(32).fill(3)]);
  const chosen = { options: { ...QUIET, label: "lab", compression: true }, keyring };
  const world = new World(chosen);
  learnOther(world, chosen);
  world.runFor(10_000);
  world.transport.take();
  world.delegate.queue.push(user(300), user(300));
  world.memberlist.onBroadcastQueued("own");
  world.runFor(1000);
  const { bytes } = world.transport.take()[0]!;
  deepEqual([...bytes.subarray(0, 6)], [0xf4, 3, 0x6c, 0x61, 0x62, 1]);
  const plain = keyring.open(bytes, 5, bytes.length, new TextEncoder().encode("lab"));
  equal(plain[0], MessageType.crc);
  equal(checkCrcHeader(plain, 0, plain.length), 5);
  equal(plain[5], MessageType.compress);
  const inner = decompressMessage(plain, 6, plain.length, 5000);
  deepEqual([...inner.subarray(0, 6)], [7, 2, 1, 44, 1, 44]);
  equal(inner.length, 606);
});

Deno.test("every encrypted packet has a new nonce", () => {
  const world = new World({ options: QUIET, keyring: new Keyring([new Uint8Array(16)]) });
  for (let i = 0; i < 3; i++) world.memberlist.sendUser(PEER, user(20));
  const nonces = world.transport.take().map(({ bytes }) => bytes.subarray(1, 13).join());
  equal(new Set(nonces).size, 3);
});

Deno.test("a small message can be sent after one of 60 KB", () => {
  for (const keyring of [undefined, new Keyring([new Uint8Array(16)])]) {
    const world = new World({ options: QUIET, ...(keyring === undefined ? {} : { keyring }) });
    world.memberlist.sendUser(PEER, user(60_000));
    world.memberlist.sendUser(PEER, user(20, 5));
    const [large, small] = world.transport.take().map(({ bytes }) =>
      keyring === undefined ? bytes : keyring.open(bytes, 0, bytes.length, new Uint8Array(0))
    );
    deepEqual(Uint8Array.from(large!), user(60_000));
    deepEqual(Uint8Array.from(small!), user(20, 5));
  }
});

Deno.test("packets that the operating system refuses are counted", () => {
  const world = quiet();
  world.transport.isRefusing = true;
  world.memberlist.sendUser(PEER, user(20));
  equal(world.memberlist.counters.sendsRefused, 1);
});
