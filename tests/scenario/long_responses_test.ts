/** Responses that are too long for a datagram wait for their turn, or the asker learns of them. protocol.md D.5. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { attempt } from "../../lib/base/attempt.ts";
import { LIBRARY_STREAMS_MAX } from "../../lib/base/transport_limits.ts";
import { CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { removeMark } from "../support/standard_member.ts";
import { ask, type QueryResult, sendQuery } from "../support/simulated_queries.ts";

const TO_N1 = { filterNodes: ["n1"] };

/** Each member responds with as many bytes as the name of the query says. */
function formed(seed: number, streamsMax = LIBRARY_STREAMS_MAX, size = 3): SerfCluster {
  const cluster = new SerfCluster({ seed, size, checked: false, traced: false }, () => ({
    memberlist: { compression: false },
    options: { queryBytesMax: 60 * 1024 },
    onQuery: (query) => void attempt(() => query.respond(new Uint8Array(Number(query.name)).fill(120))),
  }));
  cluster.world.network.streamsMax = streamsMax;
  cluster.formAtOnce();
  cluster.runFor(3_000);
  return cluster;
}

function askAtOnce(cluster: SerfCluster, count: number, bytes: number, timeoutMs = 0): QueryResult[] {
  const send = () => sendQuery(cluster, cluster.node(0), { ...TO_N1, timeoutMs }, `${bytes}`);
  return Array.from({ length: count }, send);
}

const answered = (results: QueryResult[]) => results.filter(({ answers }) => "n1" in answers).length;

Deno.test("long response: 200 queries in a row are all answered", () => {
  const cluster = formed(1);
  equal(answered(Array.from({ length: 200 }, () => ask(cluster, cluster.node(0), TO_N1, "2000"))), 200);
});

Deno.test("long response: 100 at once all arrive, even if the member can open only a few connections", () => {
  for (const streamsMax of [LIBRARY_STREAMS_MAX, 10]) {
    const cluster = formed(2, streamsMax);
    const results = askAtOnce(cluster, 100, 17_000);
    cluster.runFor(3_200);
    equal(answered(results), 100, `${streamsMax} streams`);
    ok(results.every(({ lost }) => lost === undefined));
  }
});

Deno.test("long response: on a slow link, the querying member gets each one or learns that it is lost", () => {
  const cluster = formed(3);
  cluster.world.faults.setEverywhere({ latencyMs: 50 });
  const results = askAtOnce(cluster, 100, 2_000, 1_000);
  cluster.runFor(2_000);
  ok(answered(results) > 10 && answered(results) < 90, `${answered(results)} answered`);
  for (const { answers, lost } of results) {
    deepEqual(lost, "n1" in answers ? undefined : { n1: "it did not arrive before the end of the query" });
  }
  ok(cluster.node(0).logger.count(/Lost the response from n1 for query 2000/) > 0);
  ok(cluster.node(1).logger.count(/response to n0: it did not get its turn before the deadline/) > 0);
});

Deno.test("long response: the querying member learns at once why a response was not sent", () => {
  const cluster = formed(4);
  const asker = cluster.node(0);
  const tooLong = ask(cluster, asker, { requestAck: true, filterNodes: ["n1"] }, "70000");
  deepEqual([tooLong.lost, tooLong.acks], [{ n1: "response exceeds limit of 61440 bytes" }, ["n1"]]);
  cluster.world.faults.cut(cluster.node(1).host, asker.host, CutKind.connections);
  const refused = ask(cluster, asker, {}, "2000");
  match(refused.lost!["n1"]!, /connection refused/);
  deepEqual([Object.keys(refused.answers).sort(), refused.acks], [["n0", "n2"], []]);
  ok(tooLong.tookMs < 100 && refused.tookMs < 100);
});

Deno.test("long response: a querying member that does not read fills only its own share of the queue", () => {
  const cluster = formed(5);
  cluster.world.faults.cut(cluster.node(1).host, cluster.node(0).host, CutKind.exchanges);
  const results = askAtOnce(cluster, 200, 60_000, 500);
  cluster.runFor(10);
  results.push(...askAtOnce(cluster, 100, 60_000, 500));
  equal(ask(cluster, cluster.node(2), TO_N1, "60000").answers["n1"]?.length, 60_000);
  cluster.runFor(1_000);
  deepEqual(
    new Set(results.map(({ lost }) => lost?.["n1"])),
    new Set([
      "it did not arrive before the end of the query",
      "too many long responses",
    ]),
  );
});

Deno.test("long response: a standard member gets it without an announcement", () => {
  const cluster = formed(6);
  const asker = cluster.node(0);
  removeMark(asker);
  ok(cluster.settles());
  equal(ask(cluster, asker, TO_N1, "2000").answers["n1"]?.length, 2_000);
  cluster.world.faults.cut(cluster.node(1).host, asker.host, CutKind.exchanges);
  equal(ask(cluster, asker, TO_N1, "2000").lost, undefined);
});

Deno.test("long query: it reaches all 40 members, although its sender is limited to 26 large writes at a time", () => {
  const cluster = formed(7, LIBRARY_STREAMS_MAX, 40);
  // Only the sender can reach the others.
  for (const from of cluster.nodes.slice(1)) {
    for (const to of cluster.nodes.slice(1)) cluster.world.faults.cut(from.host, to.host, CutKind.exchanges);
  }
  const result = sendQuery(cluster, cluster.node(0), {}, "1", new Uint8Array(20_000));
  cluster.runFor(1_000);
  equal(Object.keys(result.answers).length, 40);
});
