import { deepEqual, equal, ok } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import { ANY_HOST, CutKind, type LinkConditions } from "../../../lib/sim/faults.ts";
import { MemberlistLife } from "../../../lib/sim/memberlist_life.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimCluster } from "../../../lib/sim/sim_cluster.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { TraceHash } from "../../../lib/sim/trace_hash.ts";
import { ContractSink, framed, Holder, Outcome } from "../../contract/transport_fakes.ts";

/** Two hosts with a latency of 10 ms. Both hold the stream of one exchange. */
function heldPair(conditions: Partial<LinkConditions> = {}, seed = 1) {
  const clock = new SimClock();
  const trace = new TraceHash();
  const network = new SimNetwork(clock, seed, undefined, trace);
  network.faults.setEverywhere({ latencyMs: 10, jitterMs: 0, ...conditions });
  const attach = (host: string) => {
    const transport = network.attach(Address.fromHost(host, 7946));
    const sink = new ContractSink();
    transport.start(sink);
    return { transport, sink, host: transport.bound.toString(), process: transport.process };
  };
  const a = { ...attach("10.0.0.1"), holder: new Holder() };
  const b = { ...attach("10.0.0.2"), holder: new Holder() };
  b.sink.holder = b.holder;
  b.sink.answer = () => framed(Uint8Array.of(2));
  const outcome = new Outcome(true, a.holder);
  a.transport.openExchange(b.transport.bound, framed(Uint8Array.of(1)), 5000, outcome);
  ok(clock.runUntil(() => outcome.count === 1, 5000));
  equal(outcome.error, undefined);
  return { clock, network, trace, a, b };
}

/** Opens an exchange from `a` to `b`. @returns its result. */
function dial({ clock, a, b }: ReturnType<typeof heldPair>): string {
  const outcome = new Outcome();
  a.transport.openExchange(b.transport.bound, framed(Uint8Array.of(1)), 1000, outcome);
  ok(clock.runUntil(() => outcome.count === 1, 1000));
  return outcome.error?.kind ?? "reply";
}

Deno.test("SimProcess.kill() closes the process's idle streams, and the peer notices after the network latency", () => {
  const { clock, network, a, b } = heldPair();
  b.process.kill();
  clock.runFor(9);
  deepEqual(a.holder.ends, []);
  clock.runFor(1);
  deepEqual([a.holder.ends, b.holder.ends], [[false], []]);
  deepEqual([network.counters.streamsKeptOpen, network.counters.streamsEnded], [2, 1]);
});

Deno.test("idle streams: a blocked process keeps its streams open, and notices a close only when it resumes", () => {
  const { clock, a, b } = heldPair();
  b.process.blockFor(500);
  clock.runFor(400);
  deepEqual(a.holder.ends, []);
  a.holder.stream!.close();
  clock.runFor(99);
  deepEqual(b.holder.ends, []);
  clock.runFor(1);
  deepEqual(b.holder.ends, [true]);
});

Deno.test("idle streams: a peer notices a close once a short network outage ends, but never after a long outage", () => {
  for (const [cutMs, ends] of [[1_000, [false]], [300_000, []]] as const) {
    const { clock, network, a, b } = heldPair();
    network.faults.cut(b.host, a.host);
    b.process.kill();
    clock.runFor(cutMs);
    deepEqual(a.holder.ends, []);
    network.faults.heal();
    clock.runFor(60_000);
    deepEqual(a.holder.ends, ends);
  }
});

Deno.test("idle streams: a middlebox that forgets a stream can reset one side, both or none, and drops later segments", () => {
  for (const [resets, ends] of [["none", [0, 0]], ["near", [1, 0]], ["both", [1, 1]]] as const) {
    const { clock, a, b } = heldPair();
    const [atOpener] = a.process.connections;
    atOpener!.forget(resets);
    clock.runFor(100);
    deepEqual([a.holder.ends.length, b.holder.ends.length], ends);
    a.process.kill();
    b.holder.stream!.close();
    clock.runFor(200_000);
    deepEqual([a.holder.ends.length, b.holder.ends.length], ends);
  }
});

Deno.test("LinkConditions.idleLimitMs: the network forgets an idle stream after this time, if the limit still applies", () => {
  const conditions = { idleLimitMs: 60_000, idleResets: "both" } as const;
  const { clock, a, b } = heldPair(conditions);
  clock.runFor(59_900);
  deepEqual(a.holder.ends, []);
  clock.runFor(200);
  deepEqual([a.holder.ends, b.holder.ends], [[false], [false]]);
  const spared = heldPair(conditions);
  spared.network.faults.setEverywhere({ idleLimitMs: Infinity });
  spared.clock.runFor(120_000);
  deepEqual([spared.a.holder.ends, spared.network.counters.streamsForgotten], [[], 0]);
});

Deno.test("CutKind.connections refuses new connections from one host or from all, but leaves datagrams and open streams alone", () => {
  const pair = heldPair();
  const { clock, network: { faults }, a, b } = pair;
  faults.cut("10.0.0.9:7946", b.host, CutKind.connections);
  equal(dial(pair), "reply");
  for (const asker of [a.host, ANY_HOST]) {
    faults.cut(asker, b.host, CutKind.connections);
    equal(dial(pair), "refused");
    a.transport.sendPacket(b.transport.bound, Uint8Array.of(1));
    clock.runFor(20);
    equal(b.sink.packets.splice(0).length, 1);
    faults.cut(asker, b.host);
    equal(dial(pair), "timeout");
    faults.repair(asker, b.host);
    equal(dial(pair), "refused");
    faults.repair(asker, b.host, CutKind.connections);
    equal(dial(pair), "reply");
  }
  equal(faults.stopped.byRefusal, 4);
  b.holder.stream!.close();
  clock.runFor(20);
  deepEqual(a.holder.ends, [true]);
});

Deno.test("SimNode.crashWithNetwork() refuses connections at first, and then lets them time out until the node restarts", () => {
  const cluster = new SimCluster<MemberlistLife>(
    { seed: 1, size: 2 },
    (node, ports) => new MemberlistLife(node, ports, {}),
  );
  cluster.form();
  const { world } = cluster;
  const caller = world.network.attach(world.address(9));
  caller.start(new ContractSink());
  const victim = cluster.node(1);
  const dialVictim = () => {
    const outcome = new Outcome(false);
    caller.openExchange(victim.address, framed(Uint8Array.of(1)), 500, outcome);
    cluster.runFor(600);
    return outcome.error?.kind;
  };
  victim.crashWithNetwork();
  equal(dialVictim(), "refused");
  equal(dialVictim(), "timeout");
  victim.start();
  equal(dialVictim(), undefined);
  victim.crashWithNetwork();
  victim.start();
  cluster.runFor(100);
  equal(dialVictim(), undefined, "a life that begins within the 20 ms keeps its network");
});

Deno.test("idle streams have the same trace for the same seed", () => {
  const run = (seed: number) => {
    const { clock, trace, a } = heldPair({ jitterMs: 5, lossRatio: 0.3 }, seed);
    a.process.kill();
    clock.runFor(10_000);
    return trace.digest();
  };
  equal(run(1), run(1));
  ok(run(1) !== run(2));
});
