/** What a simulated member answers over DNS while other members change their tags, leave and fail. */
import { answersOf, decodeReply, encodeQuery } from "../lab/dns_client.ts";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { Responder } from "../../lib/dns/responder.ts";
import { Zone } from "../../lib/dns/zone.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";

const QUERY = encodeQuery("web.service.serf");

/** Ten members. All but the first have the tag `web`, and the first one answers. */
function start(seed: number) {
  const cluster = new SerfCluster({ seed, size: 10, checked: false, traced: false });
  cluster.formAtOnce();
  for (const node of cluster.nodes.slice(1)) node.life.setTags({ web: "8080" });
  const responder = new Responder(
    new Zone(cluster.node(0).life.serf, new SeededRandom(seed, "dns")),
    () => false,
  );
  const ask = () => answersOf(decodeReply(responder.answer(QUERY, { dnsDomain: "serf", dnsTtlMs: 0 }).bytes));
  ok(cluster.settles(() => ask().length === 9));
  return { cluster, ask, lacks: (index: number) => !ask().includes(cluster.node(index).address.host) };
}

Deno.test("dns: an unreachable host leaves DNS in a median of at most 3 s, before it is declared failed, and returns when it recovers", () => {
  const { cluster, ask, lacks } = start(1);
  const timesMs = [];
  for (let trial = 0; trial < 20; trial++) {
    const index = 1 + trial % 9;
    const startMs = cluster.world.clock.nowMs();
    cluster.partition([[index], [...cluster.nodes.keys()].filter((other) => other !== index)]);
    ok(cluster.runUntil(() => lacks(index), 20_000, 100));
    timesMs.push(cluster.world.clock.nowMs() - startMs);
    equal(cluster.node(0).life.sight(`n${index}`), "alive");
    cluster.world.faults.heal();
    cluster.runFor(3_370);
    ok(cluster.settles(() => ask().length === 9));
  }
  ok(timesMs.sort((a, b) => a - b)[10]! <= 3_000, `${timesMs}`);
});

Deno.test("dns: answers reflect tag changes and leaves, and stay correct with half of the hosts down", () => {
  const { cluster, ask, lacks } = start(2);
  cluster.node(1).life.setTags({});
  cluster.leave(cluster.node(2));
  ok(cluster.runUntil(() => lacks(1) && lacks(2), 2_000));
  for (const node of cluster.nodes.slice(2, 7)) node.crash();
  ok(cluster.runUntil(() => ask().length === 3, 20_000, 100));
  cluster.runFor(30_000);
  deepEqual(ask(), cluster.nodes.slice(7).map(({ address }) => address.host).sort());
});
