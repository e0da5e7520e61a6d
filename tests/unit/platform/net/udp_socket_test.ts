import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { datagramsOf, IPV6, needing } from "../../../support/capabilities.ts";
import { DUAL_STACK, hasAddress } from "../../../support/loopback.ts";
import { Address } from "../../../../lib/base/address.ts";
import { TransportCounters } from "../../../../lib/base/transport_counters.ts";
import { FaultHook } from "../../../../lib/platform/faults.ts";
import { datagramSocket } from "../../../../lib/platform/net/deno_datagrams.ts";
import type { DatagramSocket } from "../../../../lib/platform/net/sockets.ts";
import { UdpSocket } from "../../../../lib/platform/net/udp_socket.ts";
import { until, World } from "../fakes.ts";
import { nextTurn } from "../../../lab/waiting.ts";

/**
 * A socket whose sends settle when the test calls {@linkcode settle}, and whose receives the test defines.
 */
class FakeConn {
  readonly sent: { bytes: Uint8Array; hostname: string }[] = [];
  readonly #settles: { resolve: (count: number) => void; reject: (error: Error) => void }[] = [];
  receive: () => Promise<[Uint8Array, Deno.Addr]> = () => new Promise(() => {});

  send(bytes: Uint8Array, to: Deno.NetAddr): Promise<number> {
    this.sent.push({ bytes, hostname: to.hostname });
    return new Promise((resolve, reject) => this.#settles.push({ resolve, reject }));
  }

  async settle(failing = false): Promise<void> {
    for (const { resolve, reject } of this.#settles.splice(0)) failing ? reject(new Error("x")) : resolve(1);
    await undefined;
  }

  close(): void {}

  get conn(): DatagramSocket {
    return datagramSocket(this as unknown as Deno.DatagramConn, new FaultHook());
  }
}

const SOMEBODY = Address.fromHost("127.0.10.7", 7946);

Deno.test("UdpSocket does not reuse a buffer before its send has settled", async () => {
  const fake = new FakeConn();
  const socket = new UdpSocket(fake.conn, "v4", new TransportCounters());
  for (let i = 0; i < 100; i++) socket.send(SOMEBODY, Uint8Array.of(i));
  deepEqual(fake.sent.map(({ bytes }) => bytes[0]), Array.from({ length: 100 }, (_, i) => i));
  equal(new Set(fake.sent.map(({ bytes }) => bytes.buffer)).size, 100);
  await fake.settle();
  const first = fake.sent.splice(0).map(({ bytes }) => bytes.buffer);
  for (let i = 0; i < 100; i++) socket.send(SOMEBODY, Uint8Array.of(i));
  // Settled buffers are reused, so that sending allocates no memory.
  deepEqual(new Set(fake.sent.map(({ bytes }) => bytes.buffer)), new Set(first));
});

Deno.test("UdpSocket drops and counts datagrams when too many sends are in progress", async () => {
  const fake = new FakeConn();
  const counters = new TransportCounters();
  const socket = new UdpSocket(fake.conn, "v4", counters);
  for (let i = 0; i < 600; i++) equal(socket.send(SOMEBODY, Uint8Array.of(1)), true);
  equal(fake.sent.length, 512);
  equal(counters.packetsDropped, 88);
  await fake.settle();
  equal(counters.packetsSent, 512);
  equal(socket.send(SOMEBODY, new Uint8Array(60_000).fill(3)), true);
  equal(fake.sent.at(-1)!.bytes.length, 60_000);
  await fake.settle(true);
  equal(counters.packetErrors, 1);
  equal(counters.packetsDropped, 88);
});

Deno.test("UdpSocket reports each failed send with its destination, until it is closed", async () => {
  const fake = new FakeConn();
  const failures: string[] = [];
  const socket = new UdpSocket(fake.conn, "v4", new TransportCounters(), (to, error) => {
    failures.push(`${to.port} ${error}`);
  });
  for (const port of [1, 2, 3]) {
    socket.send(SOMEBODY.withPort(port), Uint8Array.of(1));
    if (port === 3) socket.close();
    await fake.settle(true);
  }
  deepEqual(failures, ["1 write udp 127.0.10.7:1: sendto: x", "2 write udp 127.0.10.7:2: sendto: x"]);
});

Deno.test("UdpSocket.send() refuses datagrams that it can never send", () => {
  const v4 = Address.fromHost("127.0.0.1", 1);
  const v6 = Address.fromHost("::1", 1);
  const of = (reach: "v4" | "v6" | "dual") => {
    const fake = new FakeConn();
    return { fake, socket: new UdpSocket(fake.conn, reach, new TransportCounters()) };
  };
  equal(of("v4").socket.send(v6, Uint8Array.of(1)), false);
  equal(of("v6").socket.send(v4, Uint8Array.of(1)), false);
  equal(of("v4").socket.send(v4.withPort(0), Uint8Array.of(1)), false);
  equal(of("v4").socket.send(v4, new Uint8Array(65_508)), false);
  const { socket, fake } = of("dual");
  equal(socket.send(v4, Uint8Array.of(1)), true);
  equal(socket.send(v6, Uint8Array.of(1)), true);
  equal(socket.send(Address.fromBytes(Address.fromHost("::ffff:1.2.3.4", 5).ip, 5)!, Uint8Array.of(1)), true);
  deepEqual(fake.sent.map(({ hostname }) => hostname), ["::ffff:127.0.0.1", "::1", "::ffff:1.2.3.4"]);
  socket.close();
  equal(socket.send(v4, Uint8Array.of(1)), false);
});

Deno.test("UdpSocket continues after failed receives, without a busy loop", async () => {
  const fake = new FakeConn();
  const counters = new TransportCounters();
  const socket = new UdpSocket(fake.conn, "v4", counters);
  const from = { transport: "udp" as const, hostname: "127.0.0.1", port: 5 };
  let calls = 0;
  fake.receive = () => {
    calls++;
    if (calls === 12) return Promise.resolve([Uint8Array.of(9), from]);
    return calls > 12 ? new Promise(() => {}) : Promise.reject(new Error("connection reset"));
  };
  const received: string[] = [];
  socket.start({ onPacket: (sender, bytes) => void received.push(`${sender} ${bytes}`) });
  await nextTurn();
  equal(calls, 8);
  await until(() => received.length === 1, "the packet after the failures");
  deepEqual(received, ["127.0.0.1:5 9"]);
  equal(counters.packetErrors, 11);
  socket.close();
});

Deno.test(
  needing(
    [await datagramsOf(65_507)],
    "UdpSocket transfers datagrams of 0 and 65507 bytes in both directions",
  ),
  async () => {
    const a = new World("127.0.0.1");
    const b = new World("127.0.0.1");
    try {
      for (const length of [0, 65_507]) {
        const bytes = new Uint8Array(length).map((_, i) => i % 251);
        equal(a.transport.sendPacket(b.transport.bound, bytes), true);
        await until(() => b.sink.packets.length === 1, `${length} bytes`);
        deepEqual(b.sink.packets.pop()!.bytes, bytes);
      }
      equal(a.transport.counters.packetsSent, 2);
      equal(b.transport.counters.packetsReceived, 2);
    } finally {
      await a.close();
      await b.close();
    }
  },
);

Deno.test("UdpSocket returns the same Address object for all packets of a sender", async () => {
  const a = new World("127.0.0.1");
  const b = new World("127.0.0.1");
  try {
    for (let i = 0; i < 3; i++) a.transport.sendPacket(b.transport.bound, Uint8Array.of(i));
    await until(() => b.sink.packets.length === 3, "three packets");
    const [first, second, third] = b.sink.packets;
    ok(first!.from === second!.from && second!.from === third!.from);
    equal(first!.from.toString(), a.transport.bound.toString());
  } finally {
    await a.close();
    await b.close();
  }
});

Deno.test("UdpSocket reports the right sender for each packet of a flood with forged senders", async () => {
  const fake = new FakeConn();
  const socket = new UdpSocket(fake.conn, "v4", new TransportCounters());
  // There are many more senders than slots in the cache, so that they replace each other. Each sender sends two
  // consecutive packets.
  const hostOf = (i: number) => `10.${i >> 16}.${i >> 8 & 255}.${i & 255}`;
  let count = 0;
  let wrong = 0;
  let known = 0;
  let last: Address | undefined;
  fake.receive = () => {
    const i = count++ >> 1;
    if (i === 20_000) return new Promise(() => {});
    return Promise.resolve([Uint8Array.of(1), {
      transport: "udp",
      hostname: hostOf(i % 10_000),
      port: i % 7 + 1,
    }]);
  };
  socket.start({
    onPacket: (from) => {
      const i = count - 1 >> 1;
      if (from.host !== hostOf(i % 10_000) || from.port !== i % 7 + 1) wrong++;
      if (from === last) known++;
      last = from;
    },
  });
  await until(() => count > 40_000, "the flood");
  equal(wrong, 0);
  equal(known, 20_000);
  socket.close();
});

Deno.test(
  needing(
    [IPV6, DUAL_STACK],
    "DenoTransport: a wildcard address serves IPv4 and IPv6 peers, with plain addresses",
  ),
  async () => {
    const wild = new World("0.0.0.0");
    const v4 = new World("127.0.0.1");
    const v6 = new World("::1");
    try {
      const { port } = wild.transport.bound;
      equal(wild.transport.bound.toString(), `0.0.0.0:${port}`);
      v4.transport.sendPacket(
        Address.fromHost(hasAddress("127.0.0.2") ? "127.0.0.2" : "127.0.0.1", port),
        Uint8Array.of(4),
      );
      v6.transport.sendPacket(Address.fromHost("::1", port), Uint8Array.of(6));
      await until(() => wild.sink.packets.length === 2, "both packets");
      const senders = wild.sink.packets.map(({ from }) => from.toString()).sort();
      deepEqual(senders, [v4.transport.bound.toString(), v6.transport.bound.toString()].sort());
      for (const { from } of wild.sink.packets) wild.transport.sendPacket(from, Uint8Array.of(1));
      await until(() => v4.sink.packets.length === 1 && v6.sink.packets.length === 1, "both answers");
    } finally {
      for (const world of [wild, v4, v6]) await world.close();
    }
  },
);

Deno.test("UdpSocket reports an error of a packet's handler, and delivers the next packet", async () => {
  const a = new World("127.0.0.1");
  const b = new World("127.0.0.1");
  try {
    b.sink.onPacketHook = () => {
      throw new Error("bug");
    };
    a.transport.sendPacket(b.transport.bound, Uint8Array.of(1));
    a.transport.sendPacket(b.transport.bound, Uint8Array.of(2));
    await until(() => b.reported.length === 2, "both faults");
    deepEqual(b.sink.packets.map(({ bytes }) => bytes[0]).sort(), [1, 2]);
  } finally {
    await a.close();
    await b.close();
  }
});

Deno.test("UdpSocket lets timers fire while packets never stop arriving", async () => {
  const fake = new FakeConn();
  const from = { transport: "udp", hostname: "127.0.10.7", port: 7946 };
  let hasFired = false;
  let received = 0;
  // The limit only ends a receive loop that never yields.
  fake.receive = () =>
    hasFired || ++received > 20_000_000
      ? Promise.reject(new Deno.errors.BadResource())
      : Promise.resolve([new Uint8Array(1), from]);
  const fired = nextTurn().then(() => hasFired = true);
  new UdpSocket(fake.conn, "v4", new TransportCounters()).start({ onPacket() {} });
  await fired;
  ok(received <= 20_000_000);
  await nextTurn();
});
