import { deepEqual, equal } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { encodeAccusation, MessageType } from "../../../lib/memberlist/messages/messages.ts";
import { encodeUserEvent } from "../../../lib/serf/events/event_messages.ts";
import { encodeJoin, encodeLeave } from "../../../lib/serf/intents/intent_messages.ts";
import { decodeQueryResponse, encodeQuery } from "../../../lib/serf/queries/query_messages.ts";
import type { SimCluster } from "../../../lib/sim/sim_cluster.ts";
import { encodeCompound } from "../../../lib/wire/compound.ts";
import { encoded } from "../../support/fakes/serf_parts.ts";
import type { SerfLife } from "../../../lib/sim/serf_life.ts";
import { formedCluster, untilAllSee } from "../../support/serf_world.ts";

const MINUTE = 60_000;

/** Sends a Serf message to a node, as a datagram from outside the cluster. */
function inject(cluster: SimCluster<SerfLife>, index: number, message: Uint8Array): void {
  cluster.node(index).memberlist.onPacket(Address.fromHost("10.9.9.9", 7946), Uint8Array.of(8, ...message));
}

function figures(cluster: SimCluster<SerfLife>, name: string): string[] {
  return cluster.running.map(({ life }) => life.serf.stats()[name]!);
}

Deno.test("D.4: a user event that reaches one node reaches all, and then gossip ends", () => {
  const cluster = formedCluster(5);
  inject(
    cluster,
    0,
    encoded((writer) => {
      encodeUserEvent(writer, { lTime: 41n, name: "deploy", payload: null, coalesce: true });
    }),
  );
  equal(cluster.runUntil(() => figures(cluster, "event_time").every((time) => time === "42"), 5000), true);
  cluster.runFor(10_000);
  deepEqual(figures(cluster, "event_queue"), ["0", "0", "0", "0", "0"]);
});

Deno.test("D.2: if both leave messages of a node arrive in one packet, the node is reported as left, not as failed", () => {
  const cluster = formedCluster(3);
  const observer = cluster.node(0);
  const { incarnation } = cluster.node(2).memberlist.local;
  cluster.node(2).crash();
  cluster.clearEvents();
  // Every agent puts memberlist's messages before those of Serf.
  const dead = encoded((writer) => {
    encodeAccusation(writer, MessageType.dead, { incarnation, node: "n2", from: "n2", refused: false });
  });
  const leave = encoded((writer) =>
    encodeLeave(writer.byte(MessageType.user), { lTime: 100n, node: "n2", prune: false })
  );
  const packet = encoded((writer) => encodeCompound(writer, [dead, leave]));
  observer.memberlist.onPacket(cluster.node(1).address, packet);
  deepEqual(observer.events.map(({ type, subject }) => `${type} ${subject}`), ["member-leave n2"]);
});

Deno.test("D.8: a node that joins later receives old user events in the push/pull", () => {
  const cluster = formedCluster(3);
  cluster.node(2).crash();
  inject(
    cluster,
    0,
    encoded((writer) => {
      encodeUserEvent(writer, { lTime: 41n, name: "deploy", payload: null, coalesce: true });
    }),
  );
  cluster.runFor(10_000);
  cluster.node(2).start();
  cluster.join(cluster.node(2), cluster.node(1));
  cluster.runFor(1000);
  equal(cluster.node(2).life.serf.stats()["event_time"], "42");
  equal(cluster.node(2).life.serf.stats()["event_queue"], "0");
});

Deno.test("D.5: all nodes send their ack of a query directly to the node that sent it", () => {
  const cluster = formedCluster(4);
  const address = Address.fromHost("10.9.9.9", 7946);
  const outside = cluster.world.network.attach(address);
  const acks: string[] = [];
  outside.start({
    onPacket: (_from, bytes) => {
      equal(bytes[0], 8);
      const response = decodeQueryResponse(bytes, 2, bytes.length);
      equal(response.id, 4711);
      acks.push(`${response.from} ${response.flags}`);
    },
    newFrameReader: () => ({ scan: () => 0 }),
    onExchange: () => null,
    onExchangeFailed: () => {},
  });
  inject(
    cluster,
    2,
    encoded((writer) =>
      encodeQuery(writer, {
        lTime: 9n,
        id: 4711,
        addr: address.ip,
        port: 7946,
        sourceNode: "outside",
        filters: [],
        flags: 1,
        relayFactor: 0,
        timeoutNs: 3_200_000_000,
        name: "_serf_ping",
        payload: null,
      })
    ),
  );
  cluster.runFor(5000);
  deepEqual(acks.sort(), ["n0 1", "n1 1", "n2 1", "n3 1"]);
  deepEqual(figures(cluster, "query_time"), ["10", "10", "10", "10"]);
});

Deno.test("a live node refutes a stale leave intent, so that its later crash is reported as a failure", () => {
  const cluster = formedCluster(3);
  inject(cluster, 0, encoded((writer) => encodeLeave(writer, { lTime: 50n, node: "n2", prune: false })));
  equal(cluster.node(0).life.view["n2"], "leaving");
  equal(untilAllSee(cluster, "n2", "alive", 5000), true);
  cluster.runFor(5000);
  deepEqual(figures(cluster, "member_time"), ["52", "52", "52"]);
  // If the leave were still in effect, this failure would be reported as a leave.
  cluster.node(2).crash();
  equal(untilAllSee(cluster, "n2", "failed", 20_000), true);
});

Deno.test("D.3: an intent about an unknown node is gossiped once", () => {
  const cluster = formedCluster(3);
  const unknown = encoded((writer) => encodeJoin(writer, { lTime: 30n, node: "unknown" }));
  inject(cluster, 0, unknown);
  cluster.runFor(3000);
  deepEqual(figures(cluster, "member_time"), ["31", "31", "31"]);
  cluster.runFor(10 * MINUTE);
  deepEqual(figures(cluster, "intent_queue"), ["0", "0", "0"]);
});

Deno.test("Serf: user messages with random bytes do not change any member list", () => {
  const cluster = formedCluster(3);
  const random = new SeededRandom(7);
  for (let i = 0; i < 500; i++) {
    const message = new Uint8Array(random.below(40));
    random.fill(message);
    if (message.length > 0) message[0] = random.below(12);
    inject(cluster, i % 3, message);
  }
  cluster.runFor(10_000);
  for (const { life } of cluster.nodes) deepEqual(life.view, { n0: "alive", n1: "alive", n2: "alive" });
});

/** A few minutes of random crashes, restarts, leaves, force-leaves and partitions. */
function makeTrouble(cluster: SimCluster<SerfLife>, random: SeededRandom): void {
  const { faults } = cluster.world;
  for (let round = 0; round < 12; round++) {
    const node = cluster.node(1 + random.below(cluster.nodes.length - 1));
    const dice = random.below(6);
    if (!node.running) {
      node.start();
      cluster.join(node, cluster.node(0));
    } else if (dice === 0) node.crash();
    else if (dice === 1 && node.life.serf.state === "alive") cluster.leave(node);
    else if (dice === 2) cluster.node(0).life.serf.forceLeave(node.name, false, () => {});
    else if (dice === 3) cluster.partition([[0, 1], [2, 3, 4]]);
    else if (dice === 4) faults.heal();
    cluster.runFor(1000 + random.below(20_000));
    // Nodes that have left are shut down after some time.
    for (const each of cluster.running) if (each.life.serf.state === "left") each.shutdown();
  }
  faults.heal();
}

Deno.test("Serf: after random faults all running nodes see each other alive, and agree on left and failed members", () => {
  let failures = 0;
  let leaves = 0;
  for (let seed = 1; seed <= 8; seed++) {
    const cluster = formedCluster(5, () => ({}), seed);
    cluster.world.faults.setEverywhere({ lossRatio: 0.1 });
    makeTrouble(cluster, new SeededRandom(seed, "trouble"));
    cluster.runUntil(() => cluster.running.every(({ life }) => life.serf.state !== "leaving"), 15_000);
    for (const node of cluster.running) if (node.life.serf.state === "left") node.shutdown();
    // A node that could not reach another node at its start is alone. It joins again.
    for (const node of cluster.running) if (node.name !== "n0") cluster.join(node, cluster.node(0));
    const views = (name: string) =>
      new Set(cluster.running.map(({ life }) => life.view[name]).filter((status) => status !== undefined));
    const agreed = () =>
      cluster.nodes.every((node) => views(node.name).size <= 1) &&
      cluster.running.every((node) => views(node.name).has("alive"));
    const all = () => JSON.stringify(cluster.running.map(({ life }) => life.view));
    equal(cluster.runUntil(agreed, 15 * MINUTE, 500), true, `seed ${seed}: ${all()}`);
    failures += cluster.countEvents("member-failed");
    leaves += cluster.countEvents("member-leave");
  }
  // The faults had an effect.
  equal(failures > 10 && leaves > 3, true, `${failures} failures, ${leaves} leaves`);
});
