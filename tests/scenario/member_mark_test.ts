/** How members know of each other whether they have the extensions of the protocol. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { encodeTags } from "../../lib/serf/members/tags.ts";
import type { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { removeMark } from "../support/standard_member.ts";
import { formed } from "../support/simulated_queries.ts";

/** For each running member: whether it takes the member `name` for extended. */
function opinions(cluster: SerfCluster, name: string): boolean[] {
  ok(cluster.settles(() => cluster.membersConverged()));
  return cluster.running.map(({ life }) => life.serf.member(name)!.isExtended);
}

function tagsOf(bytes: number): Map<string, string> {
  const tags = new Map([["k", "\x01".repeat(bytes - 7)]]);
  equal(encodeTags(tags, 5).length, bytes);
  return tags;
}

Deno.test("cluster: members detect a peer's support for our extensions, with no tags or tags of any size", () => {
  const cluster = formed(
    1,
    3,
    ({ name }) => ({ options: { tags: name === "n1" ? tagsOf(512) : new Map() } }),
  );
  deepEqual(opinions(cluster, "n0"), [true, true, true]);
  deepEqual(opinions(cluster, "n1"), [true, true, true]);
  for (const bytes of [511, 512, 510, 512, 40]) {
    cluster.node(0).life.serf.setTags(tagsOf(bytes), () => {});
    deepEqual(opinions(cluster, "n0"), [true, true, true], `${bytes} bytes`);
    deepEqual(cluster.node(2).life.serf.member("n0")!.tags, tagsOf(bytes));
  }
  equal(cluster.node(2).life.serf.member("n0")!.versions.pMin, 1);
});

Deno.test("cluster: a member with Serf protocol 2 does not announce our extensions, and keeps its role", () => {
  const options = { tags: new Map([["role", "r".repeat(512)]]) };
  const cluster = formed(
    2,
    2,
    ({ name }) => name === "n1" ? { options, memberlist: { delegateProtocol: 2 } } : {},
  );
  deepEqual(opinions(cluster, "n1"), [false, false]);
  deepEqual(cluster.node(0).life.serf.member("n1")!.tags, options.tags);
});

Deno.test("cluster: all members notice a peer's downgrade and upgrade, without a member-update event", () => {
  const cluster = formed(3, 4, () => ({ options: { tags: tagsOf(100) } }));
  const node = cluster.node(1);
  cluster.clearEvents();
  removeMark(node);
  deepEqual(opinions(cluster, "n1"), [false, false, false, false]);
  equal(cluster.countEvents("member-update"), 0);
  node.crash();
  node.start();
  cluster.join(node, cluster.node(0));
  deepEqual(opinions(cluster, "n1"), [true, true, true, true]);
  equal(cluster.countEvents("member-update"), 0);
});
