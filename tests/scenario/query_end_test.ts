import { deepEqual, equal, ok } from "../support/assert.ts";
import { encodeText } from "../../lib/base/byte_text.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { encodeQueryResponse, ResponseFlag } from "../../lib/serf/queries/query_messages.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { answering, ask, formed, sendQuery } from "../support/simulated_queries.ts";

/** All times are virtual. A packet takes at most 1 ms, and a round of gossip 200 ms. */
const SOON_MS = 50;
/** The default timeout among fewer than ten members. */
const TIMEOUT_MS = 3200;

/** The nodes in `names` may still respond, but never do. So do HashiCorp's agents without a handler. */
const silent = (...names: string[]) => ({ name }: SimNode<SerfLife>): SerfLifeOptions =>
  names.includes(name) ? { onQuery: (query) => query.claim() } : {};

Deno.test("serf: query end: a query ends when every member has responded or declined", () => {
  const cluster = formed(40, 9, (node) => node.name < "n4" ? answering(node) : {});
  const { acks, answers, asked, declined, tookMs } = ask(cluster, cluster.node(8), { requestAck: true });
  const names = cluster.nodes.map(({ name }) => name);
  ok(tookMs < SOON_MS, `${tookMs} ms`);
  deepEqual(acks, names);
  deepEqual([...asked!].sort(), names);
  deepEqual(Object.keys(answers).sort(), names.slice(0, 4));
  deepEqual(declined.sort(), names.slice(4));
});

Deno.test("serf: query end: a member that neither responds nor declines is awaited until the timeout", () => {
  const cluster = formed(41, 5, silent("n3"));
  const { declined, tookMs } = ask(cluster, cluster.node(0));
  equal(tookMs, TIMEOUT_MS);
  deepEqual(declined.sort(), ["n0", "n1", "n2", "n4"]);
  equal(ask(cluster, cluster.node(0), { timeoutMs: 777.5 }).tookMs, 777.5);
});

Deno.test("serf: query end: a member that claims a query and then declines it is no longer awaited", () => {
  const cluster = formed(42, 3, ({ name }) => name !== "n1" ? {} : { onQuery: (query) => query.claim() });
  const result = sendQuery(cluster, cluster.node(0));
  cluster.runFor(1000);
  equal(result.tookMs, -1);
  cluster.node(1).life.queries[0]!.release();
  cluster.runFor(SOON_MS);
  ok(result.tookMs > 0);
});

Deno.test("serf: query end: only members that match the filters are awaited", () => {
  const cluster = formed(43, 6, (node) => ({ ...answering(node), ...silent("n5")(node) }));
  const node = cluster.node(0);
  const byName = ask(cluster, node, { filterNodes: ["n1", "n4", "unknown"] });
  const byTag = ask(cluster, node, { filterTags: new Map([["role", "^data"], ["none", "^$"]]) });
  const byNothing = ask(cluster, node, { filterTags: new Map([["role", "cache"]]) });
  for (const { tookMs } of [byName, byTag, byNothing]) ok(tookMs < SOON_MS, `${tookMs} ms`);
  deepEqual([...byName.asked!].sort(), ["n1", "n4"]);
  deepEqual([...byTag.asked!].sort(), ["n0", "n1", "n2"]);
  deepEqual(Object.keys(byTag.answers).sort(), ["n0", "n1", "n2"]);
  deepEqual(byNothing.asked, []);
  const byError = ask(cluster, node, { filterTags: new Map([["role", "("]]) });
  equal(byError.tookMs, TIMEOUT_MS);
  equal(byError.asked, undefined);
});

Deno.test("serf: query end: a member that fails or leaves during the query is not awaited any longer", () => {
  for (const end of ["crash", "leave"] as const) {
    const cluster = formed(44, 5, silent("n3"));
    const result = sendQuery(cluster, cluster.node(0), { timeoutMs: 60_000 });
    cluster.runFor(1000);
    equal(result.tookMs, -1);
    if (end === "crash") cluster.node(3).crash();
    else cluster.leave(cluster.node(3));
    ok(cluster.runUntil(() => result.tookMs >= 0, 30_000), end);
    equal(result.declined.at(-1), "n3");
  }
});

Deno.test("serf: query end: members that failed before the query, or join during it, are not awaited", () => {
  const cluster = new SerfCluster({ seed: 45, size: 5 }, silent("n2", "n4"));
  const early = cluster.nodes.slice(0, 4);
  for (const node of early) node.start();
  for (const node of early.slice(1)) cluster.join(node, cluster.node(0));
  cluster.runFor(3000);
  cluster.node(3).crash();
  ok(cluster.runUntil(() => cluster.node(0).life.sight("n3") === "failed", 30_000));
  const result = sendQuery(cluster, cluster.node(0), { timeoutMs: 60_000 });
  cluster.runFor(100);
  cluster.node(4).start();
  cluster.join(cluster.node(4), cluster.node(0));
  cluster.runFor(1000);
  equal(result.tookMs, -1);
  cluster.node(2).life.queries[0]!.release();
  cluster.runFor(SOON_MS);
  ok(result.tookMs > 0);
  deepEqual([...result.asked!].sort(), ["n0", "n1", "n2"]);
});

Deno.test("serf: query end: forged messages of others cannot replace the response of a member", () => {
  const cluster = formed(46, 5, silent("n3"));
  const [asker, other] = cluster.nodes;
  const result = sendQuery(cluster, asker!);
  cluster.runFor(100);
  const { lTime, id } = asker!.life.queries[0]!;
  for (const from of ["n1", "n1", "n2", "n4", "stranger", "stranger2"]) {
    for (const flags of [0, ResponseFlag.decline, ResponseFlag.ack | ResponseFlag.decline]) {
      const writer = new MsgpackWriter().byte(MessageType.user);
      encodeQueryResponse(writer, { lTime, id, from, flags, payload: null });
      asker!.memberlist.onPacket(other!.address, writer.copy());
    }
  }
  cluster.runFor(100);
  equal(result.tookMs, -1);
  equal(result.declined.length, 4, "one decline of each member that was asked");
  ok(cluster.runUntil(() => result.tookMs >= 0, 60_000));
  equal(result.tookMs, TIMEOUT_MS);
});

Deno.test("serf: query end: among 150 members with delayed responses, no response is lost", () => {
  const cluster = new SerfCluster({ seed: 47, size: 150, checked: false, traced: false }, (node) => ({
    onQuery: (query) => query.respond(encodeText(node.name)),
  }));
  cluster.formAtOnce();
  cluster.runFor(3000);
  const { acks, answers, tookMs } = ask(cluster, cluster.node(0), { requestAck: true });
  equal(Object.keys(answers).length, 150);
  equal(acks.length, 150);
  ok(tookMs < 1000, `${tookMs} ms`);
});

Deno.test("serf: query end: responses that only arrive through relays end the query, and complete the acks", () => {
  const cluster = formed(48, 9, answering);
  const [asker, mute] = [cluster.node(0), cluster.node(7)];
  cluster.world.network.faults.cut(`${mute.address}`, `${asker.address}`);
  equal(ask(cluster, asker, { requestAck: true }).tookMs, TIMEOUT_MS);
  const relayed = ask(cluster, asker, { requestAck: true, relayFactor: 3 });
  // The second query can reach a member only with a later round of gossip.
  ok(relayed.tookMs < 3 * 200 + SOON_MS, `${relayed.tookMs} ms`);
  equal(relayed.acks.length, 9);
  equal(Object.keys(relayed.answers).length, 9);
});

Deno.test("serf: query end: internal queries last until their timeout", () => {
  const cluster = formed(49, 3);
  const { acks, tookMs } = ask(cluster, cluster.node(0), { requestAck: true }, "_serf_ping");
  equal(tookMs, TIMEOUT_MS);
  equal(acks.length, 3);
});

Deno.test("serf: query end: a response above the limit of a datagram arrives whole, over TCP", () => {
  const long = "0123456789".repeat(5000);
  const cluster = formed(50, 5, ({ name }) => ({
    onQuery: (query) => query.respond(encodeText(name + long)),
  }));
  const { answers, tookMs } = ask(cluster, cluster.node(0));
  ok(tookMs < SOON_MS, `${tookMs} ms`);
  deepEqual(answers, Object.fromEntries(cluster.nodes.map(({ name }) => [name, name + long])));
});
