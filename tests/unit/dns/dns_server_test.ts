/** Who gets an answer from the DNS server, and its limits. The sockets are fakes, so no packet is sent. */
import { answersOf, decodeReply, encodeQuery } from "../../lab/dns_client.ts";
import { Address } from "../../../lib/base/address.ts";
import { concatBytes, readUint } from "../../../lib/base/bytes.ts";
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import type { TransportSink } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { type DnsOptions, DnsServer } from "../../../lib/dns/dns_server.ts";
import type { StreamConnection } from "../../../lib/platform/platform.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";
import { FakeMembers } from "../../support/fakes/dns_members.ts";

const QUERY = encodeQuery("web.service.serf", "A", { udpPayloadSize: 65_535 });

/** Values that a test puts in, and that the server waits for. */
class Queue<T> {
  readonly #values: T[] = [];
  #wake = () => {};

  put(value: T): void {
    this.#values.push(value);
    this.#wake();
  }

  async take(): Promise<T> {
    if (this.#values.length === 0) await new Promise<void>((resolve) => this.#wake = resolve);
    return this.#values.shift()!;
  }
}

class FakeConnection implements StreamConnection {
  readonly input = new Queue<Uint8Array | null>();
  readonly queuedBytes = 0;
  isClosed = false;
  /** False for a client that does not read. Its socket is never released. */
  isReading = true;
  readonly #written: Uint8Array[] = [];
  readonly #closed = Promise.withResolvers<void>();

  constructor(readonly remote: string) {}

  read = () => this.input.take();
  write = (bytes: Uint8Array) => this.#written.push(bytes.slice());
  drained = () => this.isReading ? Promise.resolve() : this.#closed.promise;
  released = () => this.isReading ? this.#closed.promise : new Promise<void>(() => {});

  close(): void {
    this.isClosed = true;
    this.input.put(null);
    this.#closed.resolve();
  }

  /** The number of records in each reply. */
  get replies(): number[] {
    const counts = [];
    for (
      let bytes = concatBytes(this.#written);
      bytes.length > 0;
      bytes = bytes.subarray(2 + readUint(bytes, 0, 2))
    ) {
      counts.push(decodeReply(bytes.subarray(2, 2 + readUint(bytes, 0, 2))).answers.length);
    }
    return counts;
  }
}

class World {
  readonly clock = new SimClock();
  readonly logger = new RecordingLogger();
  readonly server: DnsServer;
  readonly sent: Uint8Array[] = [];
  options: DnsOptions;
  turn: Promise<void> | undefined;
  readonly #accepted = new Queue<StreamConnection | null>();
  #sink!: Pick<TransportSink, "onPacket">;
  #reply: Uint8Array | undefined;

  constructor(
    members: FakeMembers,
    { allowedNetworks = [] as string[], host = "10.0.0.1", expectsMembers = false } = {},
  ) {
    this.options = { dnsDomain: "serf", dnsTtlMs: 0, allowedNetworks };
    this.server = new DnsServer({
      overdueYield: () => this.turn,
      bound: Address.fromHost(host, 53),
      listener: { port: 53, accept: () => this.#accepted.take(), close: () => this.#accepted.put(null) },
      datagrams: {
        start: (sink) => this.#sink = sink,
        send: (_, bytes) => this.sent.push(this.#reply = bytes.slice()),
        close() {},
      },
    }, {
      serf: members.serf,
      clock: this.clock,
      random: new SeededRandom(1, "dns"),
      logger: this.logger,
      metrics: NO_METRICS,
      options: () => this.options,
      expectsMembers,
      socketsMax: 8,
    });
  }

  /** Delivers a datagram. @returns the reply, if there is one. */
  send(host: string, bytes = QUERY, port = 40_000): Uint8Array | undefined {
    this.#reply = undefined;
    this.#sink.onPacket(Address.fromHost(host, port), bytes);
    return this.#reply;
  }

  async connect(host: string, ...chunks: Uint8Array[]): Promise<FakeConnection> {
    const connection = new FakeConnection(`${host}:40000`);
    this.#accepted.put(connection);
    return await write(connection, ...chunks);
  }

  async pass(ms: number): Promise<void> {
    this.clock.runFor(ms);
    await settle();
  }
}

async function write(connection: FakeConnection, ...chunks: Uint8Array[]): Promise<FakeConnection> {
  for (const chunk of chunks) connection.input.put(chunk);
  await settle();
  return connection;
}

async function settle(): Promise<void> {
  for (let i = 0; i < 500; i++) await undefined;
}

function framed(message: Uint8Array): Uint8Array {
  return Uint8Array.of(message.length >> 8, message.length, ...message);
}

Deno.test("dns: allowed_networks applies to other hosts, over UDP and TCP, even after a reload", async () => {
  const world = new World(new FakeMembers().addService(2), { allowedNetworks: ["10.1.0.0/16"] });
  for (const host of ["10.1.2.3", "::ffff:10.1.2.3", "127.0.0.1", "::1", "10.0.0.1"]) {
    ok(world.send(host), host);
  }
  deepEqual(world.logger.lines, []);
  for (let i = 0; i < 100; i++) equal(world.send("10.2.0.1"), undefined);
  const refused = await world.connect("[fd00::1]", framed(QUERY));
  const allowed = await world.connect("10.1.2.3", framed(QUERY));
  deepEqual([refused.isClosed, refused.replies, allowed.isClosed, allowed.replies], [true, [], false, [2]]);
  equal(world.server.counters.dropped.network, 101);
  deepEqual(
    world.logger.lines,
    Array(5).fill("WARN agent.dns: Query refused: 10.2.0.1 is not in allowed_networks"),
  );
  world.options = { ...world.options, allowedNetworks: ["10.2.0.0/16"] };
  await write(allowed, framed(QUERY));
  deepEqual([allowed.isClosed, allowed.replies, world.send("10.1.2.3")], [true, [2], undefined]);
  ok(world.send("10.2.0.1"));
});

Deno.test("dns: a server that is open to other hosts logs advice to set allowed_networks at startup", () => {
  const linesAt = (host: string) =>
    new World(new FakeMembers(), { host }).logger.matching("Set allowed_networks").length;
  deepEqual(["0.0.0.0", "10.0.0.1", "127.0.0.1", "::1"].map(linesAt), [1, 1, 0, 0]);
});

Deno.test("dns: over its rate limit, a remote host gets truncated replies no larger than its queries, but can still use TCP", async () => {
  const world = new World(new FakeMembers().addService(100));
  const extraBytes = (count: number, hostOf: (i: number) => string) => {
    let sum = 0;
    for (let i = 0; i < count; i++) sum += world.send(hostOf(i))!.length - QUERY.length;
    return sum;
  };
  ok(world.send("10.0.0.2")!.length <= 1_232);
  ok(extraBytes(500, () => "10.0.0.2") < 65_000);
  const limited = decodeReply(world.send("10.0.0.2")!);
  deepEqual([limited.flag_tc, limited.answers], [true, []]);
  const missing = encodeQuery("x.serf");
  equal(world.send("10.0.0.2", missing)!.length, missing.length);
  ok(world.server.counters.rateLimited > 400 && world.logger.matching("rate limit").length <= 5);
  deepEqual((await world.connect("10.0.0.2", framed(QUERY))).replies, [100]);
  ok(extraBytes(1, () => "10.0.0.3") > 1_000, "other hosts keep their budget");
  ok(extraBytes(1_500, (i) => `10.9.${i >> 8}.${i & 255}`) < 1_000_000, "all hosts have a common budget");
  equal(extraBytes(100, () => "127.0.0.1"), 100 * 100 * 16, "this host has no limit");
  await world.pass(1_000);
  ok(extraBytes(1, () => "10.0.0.2") > 1_000);
});

Deno.test("dns: the server ignores replies, incomplete headers, and garbage from a well-known port", () => {
  const world = new World(new FakeMembers().addService(1));
  const garbage = new TextEncoder().encode("!\"#$%&'()*+,-./0123456789");
  for (const bytes of [world.send("127.0.0.1")!, QUERY.slice(0, 11), new Uint8Array()]) {
    equal(world.send("127.0.0.1", bytes), undefined);
  }
  equal(world.send("127.0.0.1", garbage, 19), undefined);
  equal(world.send("127.0.0.1", garbage)!.length, 12);
  ok(world.send("127.0.0.1", QUERY, 53));
  equal(world.server.counters.dropped.malformed, 4);
});

Deno.test("dns: until the agent has joined, unknown names get SERVFAIL instead of NXDOMAIN, for at most ten seconds", async () => {
  const members = new FakeMembers().set("own", "127.0.0.1");
  const [joining, lonely] = [members, new FakeMembers()].map((each) =>
    new World(each, { expectsMembers: true })
  );
  const ask = (world: World, name: string) => decodeReply(world.send("127.0.0.1", encodeQuery(name))!);
  equal(ask(joining!, "web.service.serf").rcode, "SERVFAIL");
  deepEqual(answersOf(ask(joining!, "own.node.serf")), ["127.0.0.1"]);
  equal(ask(new World(members), "web.service.serf").rcode, "NXDOMAIN");
  members.set("other", "127.0.0.2");
  equal(ask(joining!, "web.service.serf").rcode, "NXDOMAIN");
  await lonely!.pass(10_000);
  equal(ask(lonely!, "web.service.serf").rcode, "NXDOMAIN");
});

Deno.test("dns: over TCP, queries can come in pieces and together, and a bad one ends the connection", async () => {
  const world = new World(new FakeMembers().addService(3));
  const query = framed(QUERY);
  const pieces = await world.connect("127.0.0.1", ...Array.from(query, (byte) => Uint8Array.of(byte)));
  const together = await world.connect(
    "127.0.0.1",
    concatBytes([query, framed(encodeQuery("web1.node.serf")), query]),
  );
  deepEqual([pieces.replies, together.replies], [[3], [3, 1, 3]]);
  for (const bad of [Uint8Array.of(0, 0), Uint8Array.of(0xff, 0xff), framed(QUERY.with(2, 0x80))]) {
    const connection = await world.connect("127.0.0.1", query, bad, query);
    deepEqual([connection.isClosed, connection.replies], [true, [3]]);
  }
  world.server.close();
  await settle();
  deepEqual([pieces.isClosed, together.isClosed, world.clock.armedCount], [true, true, 0]);
});

Deno.test("dns: slow clients lose their connections, and one host cannot take all of them", async () => {
  const world = new World(new FakeMembers().addService(1));
  const query = framed(QUERY);
  const [busy, slow, deaf] = [
    await world.connect("10.0.0.2"),
    await world.connect("10.0.0.3"),
    await world.connect("10.0.0.4"),
  ];
  deaf.isReading = false;
  await write(deaf, query, query);
  for (let i = 0; i < 5; i++) {
    await write(busy, query);
    await write(slow, query.subarray(i, i + 1));
    await world.pass(2_500);
  }
  deepEqual([busy.isClosed, slow.isClosed, deaf.isClosed, deaf.replies], [false, true, true, [1]]);
  const flood = [];
  for (let i = 0; i < 20; i++) flood.push(await world.connect("10.0.0.9"));
  deepEqual([busy.isClosed, flood.filter(({ isClosed }) => !isClosed).length], [false, 3]);
  deepEqual((await world.connect("10.0.0.5", query)).replies, [1]);
  equal(world.server.counters.dropped.over_limit, 18);
});

Deno.test("dns: an internal error ends one connection, and not the agent", async () => {
  const members = new FakeMembers().addService(1);
  const world = new World(members);
  const { memberlist } = members;
  const { node } = memberlist;
  memberlist.node = () => {
    throw new Error("a bug");
  };
  ok((await world.connect("127.0.0.1", framed(QUERY))).isClosed);
  equal(world.logger.matching("internal error").length, 1);
  memberlist.node = node;
  deepEqual((await world.connect("127.0.0.1", framed(QUERY))).replies, [1]);
});

Deno.test("dns: queries over TCP wait while the agent's other work is overdue", async () => {
  const world = new World(new FakeMembers().addService(1));
  const turn = Promise.withResolvers<void>();
  world.turn = turn.promise;
  const connection = await world.connect("127.0.0.1", framed(QUERY));
  deepEqual(connection.replies, []);
  world.turn = undefined;
  turn.resolve();
  await settle();
  deepEqual(connection.replies, [1]);
});

Deno.test("queries wait while a large cluster is indexed in steps, and see the changes made meanwhile", async () => {
  const members = new FakeMembers().addService(4_000);
  const world = new World(members);
  const ask = (name: string) => encodeQuery(`${name}.node.serf`, "A");
  const buffer = ask("web3999");
  equal(world.send("127.0.0.1", buffer), undefined);
  buffer.fill(0);
  for (let i = 0; i < 99; i++) world.send("127.0.0.1", ask("web0"));
  const query = ask("web3998");
  const connection = await world.connect("127.0.0.1", Uint8Array.of(0, query.length), query);
  members.set("web0", "127.1.0.0", {}, "failed");
  deepEqual([world.sent, connection.replies], [[], []]);

  await world.pass(100);
  deepEqual(world.sent.map((bytes) => decodeReply(bytes).answers.length), [1, ...Array(99).fill(0)]);
  deepEqual(connection.replies, [1]);

  for (let i = 1; i < 4_000; i++) members.erase(`web${i}`);
  equal(world.send("127.0.0.1", ask("web3999")), undefined);
  await world.pass(100);
  equal(decodeReply(world.sent[100]!).answers.length, 0);
});

Deno.test("a limited number of queries waits for the index, and none is answered after closing", async () => {
  const world = new World(new FakeMembers().addService(4_000));
  for (let i = 0; i < 16_390; i++) world.send("127.0.0.1");
  equal(world.server.counters.dropped.over_limit, 6);
  world.server.close();
  await world.pass(100);
  deepEqual(world.sent, []);
});

Deno.test("TCP clients that arrive during the indexing don't use up the connection limit", async () => {
  const world = new World(new FakeMembers().addService(4_000));
  const query = encodeQuery("web0.node.serf", "A");
  const connections = [];
  for (let i = 0; i < 6; i++) {
    connections.push(await world.connect("127.0.0.1", Uint8Array.of(0, query.length), query));
  }
  equal(world.server.counters.dropped.over_limit, 0);
  await world.pass(100);
  deepEqual(connections.map(({ replies }) => replies), Array(6).fill([1]));
});
