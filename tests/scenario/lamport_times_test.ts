/** After forged Lamport times, events, queries and force-leave still work, also after restarts. protocol.md D.1. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { Address } from "../../lib/base/address.ts";
import { encodeText } from "../../lib/base/byte_text.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { encodeJoin, encodeLeave, encodeQuery, encodeUserEvent } from "../support/serf_messages.ts";
import { QUERY_DEFAULTS } from "../../lib/serf/queries/query_sender.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";

const NO_BYTES = new Uint8Array(0);
const FORGER = Address.fromHost("127.0.0.99", 7946);

/** A packet for each kind of message with a Lamport time. */
function forgedPackets(lTime: bigint): Uint8Array[] {
  const packet = (encode: (writer: MsgpackWriter) => void) => {
    const writer = new MsgpackWriter().byte(MessageType.user);
    encode(writer);
    return writer.copy();
  };
  const query = {
    lTime,
    id: 1,
    addr: FORGER.ip,
    port: FORGER.port,
    sourceNode: "forger",
    filters: [],
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1e9,
    name: "forged",
    payload: null,
  };
  return [
    packet((writer) => encodeUserEvent(writer, { lTime, name: "forged", payload: null, coalesce: false })),
    packet((writer) => encodeQuery(writer, query)),
    packet((writer) => encodeJoin(writer, { lTime, node: "n1" })),
    packet((writer) => encodeLeave(writer, { lTime, node: "n2", prune: false })),
    packet((writer) => encodeLeave(writer, { lTime, node: "unknown", prune: false })),
  ];
}

/** Each running node sends an event and a query. All nodes must receive the event, and respond to the query. */
function checkAll(cluster: SerfCluster, round: string): void {
  const { running } = cluster;
  for (const sender of running) {
    const name = `${round} ${sender.name}`;
    const answers = new Set<string>();
    sender.life.serf.userEvent(name, NO_BYTES, false);
    sender.life.serf.query(name, NO_BYTES, { ...QUERY_DEFAULTS, requestAck: true }, {
      onAck: (from) => answers.add(from),
      onResponse: () => {},
      onDone: () => {},
    });
    cluster.runFor(2_000);
    const hears = running.filter(({ life }) => life.userEvents.some((event) => event.name === name));
    deepEqual(hears.map((node) => node.name), running.map((node) => node.name), `event ${name}`);
    deepEqual([...answers].sort(), running.map((node) => node.name).sort(), `query ${name}`);
  }
}

const HALF = 2n ** 63n;
const LAST = 2n ** 64n - 1n;
const TIMES: readonly (readonly [text: string, ...lTimes: bigint[]])[] = [
  ["2^53-2", 2n ** 53n - 2n],
  ["2^53", 2n ** 53n],
  ["2^60", 2n ** 60n],
  ["2^63-1", HALF - 1n],
  ["2^63+2^40", HALF + 2n ** 40n],
  ["2^64-2", LAST - 1n],
  ["2^64-1", LAST],
  ["2^63, then 2^64-2", HALF, LAST - 1n],
  ["2^63, then 2^64-1", HALF, LAST],
  ["2^63, then 2^64-2^31", HALF, LAST - 2n ** 31n + 1n],
];

for (const [text, ...lTimes] of TIMES) {
  Deno.test(`Lamport times: events, queries and force-leave work after forged messages with the time ${text}, even after a restart`, () => {
    const disks = Array.from({ length: 5 }, () => new SimDisk());
    const cluster = new SerfCluster(
      // Clocks wrap to 0 after 2^64-1. The checker of invariants would report this.
      { seed: 1, size: 5, checked: lTimes.length === 1 },
      ({ name }) => name === "n4" ? {} : { storage: disks[Number(name.slice(1))]!.open() },
    );
    const [n0, n1, n2, n3, n4] = cluster.nodes;
    for (const node of [n0!, n1!, n2!, n3!]) node.start();
    for (const node of [n1!, n2!, n3!]) cluster.join(node, n0!);
    cluster.runFor(3_000);
    for (const lTime of lTimes) {
      for (const packet of forgedPackets(lTime)) n0!.memberlist.onPacket(FORGER, packet);
      cluster.runFor(3_000);
    }
    checkAll(cluster, "forged");

    n1!.crashAndRestart(100, () => {});
    cluster.runFor(10_000);
    n4!.start();
    cluster.join(n4!, n2!);
    // This is the time for two rounds of push/pulls. The clock of n4 starts at 1. A clock near 2^64 accepts the times
    // of n4 as times after the wrap to 0. So this clock continues after the latest time of n4.
    cluster.runFor(60_000);
    checkAll(cluster, "restarted");

    n3!.crash();
    ok(cluster.runUntil(() => cluster.allSeeMember(n3!, "failed"), 60_000), cluster.describeMembers());
    n0!.life.serf.forceLeave("n3", false, () => {});
    ok(cluster.runUntil(() => cluster.allSeeMember(n3!, "left"), 10_000), cluster.describeMembers());
    equal(n1!.life.sight("n2"), "alive");
  });
}

Deno.test("Lamport times: a node with a very high time in its snapshot and the other nodes receive each other's messages", () => {
  // HashiCorp's agents write all these times. Version 0.1 of this agent did not accept them, except the first.
  for (const time of [2n ** 53n, 2n ** 53n - 2n, HALF - 1n, LAST - 2n ** 31n, LAST - 1n, LAST]) {
    const disk = new SimDisk();
    disk.content = encodeText(`clock: ${time}\nevent-clock: ${time}\nquery-clock: ${time}\n`);
    disk.syncedBytes = disk.content.length;
    const cluster = new SerfCluster(
      { seed: 1, size: 3 },
      ({ name }) => name === "n0" ? { storage: disk.open() } : {},
    );
    cluster.form();
    cluster.runFor(3_000);
    checkAll(cluster, `snapshot with ${time}`);
  }
});

Deno.test("Lamport times: a force-leave with the last time before the wrap is applied", () => {
  const cluster = new SerfCluster({ seed: 1, size: 3, checked: false });
  cluster.form();
  const [n0, , n2] = cluster.nodes;
  n2!.crash();
  ok(cluster.runUntil(() => cluster.allSeeMember(n2!, "failed"), 60_000), cluster.describeMembers());
  for (const lTime of [HALF, LAST - 1n]) {
    const aboutUnknown = forgedPackets(lTime).at(-1)!;
    n0!.memberlist.onPacket(FORGER, aboutUnknown);
  }
  equal(n0!.life.serf.lamportTimes.member, LAST);
  n0!.life.serf.forceLeave("n2", false, () => {});
  ok(cluster.runUntil(() => cluster.allSeeMember(n2!, "left"), 10_000), cluster.describeMembers());
});
