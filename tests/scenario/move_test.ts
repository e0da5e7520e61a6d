/** A member returns with the same name and a new address. The members ask the old address before they accept that. */
import { equal, ok } from "../support/assert.ts";
import { Address } from "../../lib/base/address.ts";
import { ANY_HOST } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import type { AddressFamily } from "../../lib/base/address.ts";
import { seeds, sized } from "../support/size.ts";

type Member = SimNode<SerfLife>;

/** Creates a complete cluster without recorded events. */
function running(seed: number, size: number): SerfCluster {
  const cluster = new SerfCluster({ seed, size, checked: size < 50 });
  cluster.formAtOnce();
  cluster.runFor(5_000);
  cluster.clearEvents();
  return cluster;
}

/** Starts a stopped member at another address, and joins it through another member. */
function startElsewhere(cluster: SerfCluster, member: Member, index = 500): void {
  member.address = cluster.world.address(index);
  member.start();
  cluster.join(member, cluster.running.find((other) => other !== member)!);
}

function isListed(cluster: SerfCluster, member: Member): boolean {
  return cluster.running.every(({ life }) => {
    const listed = life.serf.member(member.name);
    return life.sight(member.name) === "alive" && listed!.address.equals(member.address);
  });
}

/** Fails if a member does not list `member` as alive, at its current address, within `limitMs`. */
function requireListed(cluster: SerfCluster, member: Member, limitMs = 3_000): void {
  ok(cluster.runUntil(() => isListed(cluster, member), limitMs), cluster.describeMembers());
}

/** The number of failures that were reported about other members than `moved`. */
function otherFailures(cluster: SerfCluster, ...moved: Member[]): number {
  const all = cluster.countEvents("member-failed");
  return moved.reduce((count, { name }) => count - cluster.countEvents("member-failed", name), all);
}

for (const size of sized([2, 3, 10], [2, 3, 10, 100])) {
  Deno.test(`move: among ${size} members, a member that crashed is listed at its new address within 3 s`, () => {
    let seed = size;
    for (const downMs of [300, 1_000, 3_000, 10_000]) {
      for (const isSilent of size < 100 ? [false, true] : [true]) {
        const cluster = running(seed++, size);
        const member = cluster.node(size - 1);
        const oldHost = member.host;
        member.crash();
        if (isSilent) {
          cluster.world.faults.cut(oldHost, ANY_HOST);
          cluster.world.faults.cut(ANY_HOST, oldHost);
        }
        cluster.runFor(downMs);
        startElsewhere(cluster, member);
        requireListed(cluster, member);
        cluster.runFor(20_000);
        ok(isListed(cluster, member) && !member.life.quit);
        equal(otherFailures(cluster, member), 0);
        // No member reports a name conflict.
        equal(cluster.nodes.filter(({ logger }) => logger.count(/onflict/) > 0).length, 0);
      }
    }
  });
}

Deno.test("move: a lossy network does not give the name of a running member to another host", () => {
  for (const seed of seeds(8, 20)) {
    const cluster = running(seed, 3 + seed % 8);
    cluster.world.faults.setEverywhere({ lossRatio: 0.2 });
    const first = cluster.node(1);
    const twin = cluster.twinOf(first, cluster.world.address(70));
    twin.start();
    cluster.join(twin, cluster.node(0));
    cluster.runFor(30_000);
    ok(!first.life.quit, `seed ${seed}`);
  }
});

Deno.test("move: a member that cannot reach the old address keeps it, because others still get an answer there", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = running(seed, 6);
    const [asking, first] = [cluster.node(0), cluster.node(1)];
    cluster.world.faults.cut(asking.host, first.host);
    cluster.world.faults.cut(first.host, asking.host);
    const twin = cluster.twinOf(first, cluster.world.address(70));
    twin.start();
    cluster.join(twin, asking);
    cluster.runFor(10_000);
    ok(twin.life.quit && !first.life.quit);
    ok(asking.life.serf.member(first.name)!.address.equals(first.address));
  }
});

Deno.test("move: a member whose own packets are lost does not give a name to a second agent", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const cluster = running(seed, 10);
    const [mute, first] = [cluster.node(2), cluster.node(1)];
    cluster.world.faults.cut(mute.host, ANY_HOST);
    cluster.runFor(2_500);
    const twin = cluster.twinOf(first, cluster.world.address(70));
    twin.start();
    cluster.join(twin, cluster.node(0));
    const hasMoved = () => !mute.life.serf.member(first.name)!.address.equals(first.address);
    ok(!cluster.runUntil(hasMoved, 5_000), `seed ${seed}`);
  }
});

Deno.test("move: two hosts that swap their names are both listed at their new addresses", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const cluster = running(seed, 6);
    const [a, b] = [cluster.node(2), cluster.node(4)];
    a.crash();
    b.crash();
    [a.address, b.address] = [b.address, a.address];
    cluster.runFor(1_000);
    for (const member of [a, b]) {
      member.start();
      cluster.join(member, cluster.node(0));
    }
    ok(
      cluster.runUntil(() => isListed(cluster, a) && isListed(cluster, b), 3_000),
      cluster.describeMembers(),
    );
    cluster.runFor(20_000);
    ok(isListed(cluster, a) && isListed(cluster, b));
    equal(otherFailures(cluster, a, b), 0);
  }
});

Deno.test("move: a member that moves twice within a second is listed at its last address", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = running(seed, 8);
    const member = cluster.node(3);
    member.crash();
    cluster.runFor(1_000);
    startElsewhere(cluster, member, 500);
    cluster.runFor(100 * seed);
    member.crash();
    startElsewhere(cluster, member, 501);
    requireListed(cluster, member);
  }
});

Deno.test("move: a member with another port and a new tag is listed with both, also over IPv6", () => {
  for (const family of ["ipv4", "ipv6"] as const) changePortAndTag(family);
});

function changePortAndTag(family: AddressFamily): void {
  const cluster = new SerfCluster({ seed: 1, size: 6, family });
  cluster.formAtOnce();
  const member = cluster.node(3);
  const { ip, port } = member.address;
  member.crash();
  cluster.runFor(1_000);
  member.address = Address.fromBytes(ip, port + 1)!;
  member.start();
  cluster.join(member, cluster.node(0));
  cluster.runFor(200);
  member.life.setTags({ role: "db" });
  requireListed(cluster, member);
  ok(cluster.runUntil(() => cluster.membersConverged(), 1_000), cluster.describeMembers());
}

Deno.test("move: a new member at the address of a crashed one does not keep the old name alive", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const cluster = new SerfCluster({ seed, size: 8 });
    const [old, newer] = [cluster.node(3), cluster.node(7)];
    cluster.formAtOnce(cluster.nodes.slice(0, 7));
    cluster.runFor(5_000);
    old.crash();
    cluster.runFor(500);
    newer.address = old.address;
    newer.start();
    cluster.join(newer, cluster.node(0));
    ok(
      cluster.runUntil(() => cluster.allSeeMember(old, "failed", "unknown"), 10_000),
      cluster.describeMembers(),
    );
    ok(isListed(cluster, newer));
  }
});

Deno.test("move: an agent that starts at its new address before the old agent exits keeps running, and is listed soon", () => {
  for (const overlapMs of [100, 1_000, 2_500]) {
    const cluster = running(overlapMs, 8);
    const old = cluster.node(3);
    const newer = cluster.twinOf(old, cluster.world.address(500));
    newer.start();
    cluster.join(newer, cluster.node(0));
    cluster.runFor(overlapMs);
    old.crash();
    ok(cluster.runUntil(() => isListed(cluster, newer), 6_000), cluster.describeMembers());
    cluster.runFor(10_000);
    ok(isListed(cluster, newer) && !newer.life.quit);
  }
});

/** Starts a stopped member that advertises `to`, and still answers at its old address. */
function startAtBoth(cluster: SerfCluster, member: Member, to: Address): void {
  const { network } = cluster.world;
  const old = member.address;
  member.address = to;
  member.start();
  network.host(old).listener = network.host(to).listener;
  cluster.join(member, cluster.running.find((other) => other !== member)!);
}

for (const size of [2, 3, 6, 20]) {
  Deno.test(`move: among ${size} members, a member that still answers at its old address causes no name conflict`, () => {
    for (const seed of seeds(3, 10)) {
      const cluster = running(seed, size);
      const member = cluster.node(size - 1);
      const { address } = member;
      for (const to of [cluster.world.address(500), address.withPort(7950), address]) {
        member.crash();
        cluster.runFor(seed * 300);
        startAtBoth(cluster, member, to);
        requireListed(cluster, member);
        cluster.runFor(20_000);
        ok(isListed(cluster, member) && !member.life.quit, cluster.describeMembers());
      }
      equal(otherFailures(cluster, member), 0);
      equal(cluster.nodes.filter(({ logger }) => logger.count(/onflict/) > 0).length, 0);
    }
  });
}

Deno.test("move: a second agent at the old address of a member that has moved does not get its name", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = running(seed, 6);
    const member = cluster.node(3);
    const old = member.address;
    member.crash();
    startAtBoth(cluster, member, cluster.world.address(500));
    requireListed(cluster, member);
    cluster.runFor(10_000);
    cluster.world.network.host(old).listener = undefined;
    const twin = cluster.twinOf(member, old);
    twin.start();
    cluster.join(twin, cluster.node(0));
    cluster.runFor(30_000);
    ok(twin.life.quit && !member.life.quit && isListed(cluster, member), cluster.describeMembers());
  }
});
