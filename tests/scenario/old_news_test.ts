/** Old news about a member arrives after newer news, or just before it. */
import { equal, ok } from "../support/assert.ts";
import { MessageType } from "../../lib/memberlist/messages/messages.ts";
import { encodeLeave } from "../../lib/serf/intents/intent_messages.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { dead, suspect } from "../support/fakes/memberlist.ts";

const SEEDS = [1, 2, 3, 4];

function formed(seed: number, checked = true): SerfCluster {
  const cluster = new SerfCluster({ seed, size: 6, checked });
  cluster.formAtOnce();
  cluster.runFor(5_000);
  return cluster;
}

Deno.test("members that were cut off report no leave if a running member is forced to leave as the partition heals", () => {
  for (const seed of SEEDS) {
    const cluster = formed(seed);
    cluster.partition([[4, 5], [0, 1, 2, 3]]);
    ok(
      cluster.runUntil(
        () => cluster.nodes.slice(4).every(({ life }) => life.sight("n1") === "failed"),
        60_000,
      ),
    );
    cluster.runFor(40_000);
    cluster.world.faults.heal();
    // The message comes first, and reaches them before anything else does.
    const writer = new MsgpackWriter().byte(MessageType.user);
    encodeLeave(writer, { lTime: cluster.node(0).life.serf.lamportTimes.member, node: "n1", prune: false });
    for (const { address } of cluster.nodes) cluster.node(0).memberlist.sendUser(address, writer.view());
    cluster.runFor(15_000);
    ok(cluster.membersConverged(), `seed ${seed}: ${cluster.describeMembers()}`);
    equal(cluster.countEvents("member-leave", "n1"), 0, `seed ${seed}`);
  }
});

Deno.test("a crashed member is revived by its own restart, but not by a peer that was paused during the crash", () => {
  for (const seed of SEEDS) {
    const cluster = formed(seed);
    const crashed = cluster.node(4);
    const sleeper = cluster.node(5);
    sleeper.process.blockFor(60_000);
    cluster.partition([[5], [0, 1, 2, 3, 4]]);
    crashed.crash();
    cluster.runFor(60_001);
    equal(cluster.node(0).memberlist.node("n4"), undefined);
    cluster.clearEvents();
    cluster.world.faults.heal();
    cluster.join(sleeper, cluster.node(0));
    cluster.runFor(15_000);
    equal(cluster.countEvents("member-join", "n4"), 0, `seed ${seed}`);
    cluster.runFor(45_000);
    crashed.start();
    cluster.join(crashed, cluster.node(0));
    ok(cluster.runUntil(() => cluster.allSeeMember(crashed, "alive"), 1_000), `seed ${seed}`);
  }
});

Deno.test("after a restart, a member can change its tags even if a forged message exhausted its incarnation numbers", () => {
  const cases = [
    ["a silent end", suspect("n4", 0xfffffffe, "n0"), true],
    ["a crash", suspect("n4", 0xfffffffd, "n0"), false],
    ["a forged leave", dead("n4", 0xffffffff, "n4"), false],
  ] as const;
  for (const [what, message, isSilent] of cases) {
    const cluster = formed(1, false);
    const member = cluster.node(4);
    cluster.node(0).memberlist.onPacket(cluster.node(1).address, message);
    cluster.runFor(2_000);
    if (isSilent) cluster.partition([[4], [0, 1, 2, 3, 5]]);
    member.crash();
    cluster.runFor(90_000);
    cluster.world.faults.heal();
    member.start();
    cluster.join(member, cluster.node(0));
    cluster.runFor(2_000);
    member.life.serf.setTags(new Map([["role", "web"]]), () => {});
    cluster.runFor(2_000);
    equal(cluster.node(0).life.serf.member("n4")!.tags.get("role"), "web", `after ${what}`);
  }
});
