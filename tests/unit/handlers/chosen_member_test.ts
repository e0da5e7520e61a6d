import { deepEqual, equal, ok } from "../../support/assert.ts";
import { localShare } from "../../../lib/handlers/chosen_member.ts";
import type { SerfEvent } from "../../../lib/serf/events.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";
import { FakeCluster } from "./fake_cluster.ts";
import { member, memberEvent, queryEvent, userEvent } from "./handler_events.ts";

const NAMES = Array.from({ length: 10 }, (_, index) => `web${index}`);
const NO_TAGS = new Map<string, string>();

/** The same member list, as each member sees it. */
function views(names: readonly string[], change: (cluster: FakeCluster) => void = () => {}) {
  return names.map((self) => {
    const cluster = new FakeCluster(self);
    for (const name of names) cluster.set(name);
    change(cluster);
    return cluster;
  });
}

/** The members that handle the event. */
function chosen(event: SerfEvent, clusters: readonly FakeCluster[], tags = NO_TAGS): string[] {
  return clusters.filter((cluster) => localShare(event, tags, cluster) !== undefined)
    .map((cluster) => cluster.localMember().name);
}

Deno.test("localShare(): exactly one member handles each event, and all get a similar number", () => {
  const clusters = views(NAMES);
  const counts = new Map(NAMES.map((name) => [name, 0]));
  for (let lTime = 1; lTime <= 1_000; lTime++) {
    const names = chosen(
      lTime % 2 === 0 ? userEvent("deploy", "", lTime) : queryEvent(`q${lTime}`),
      clusters,
    );
    equal(names.length, 1, `event ${lTime}`);
    counts.set(names[0]!, counts.get(names[0]!)! + 1);
  }
  for (const [name, count] of counts) ok(count > 60 && count < 140, `${name}: ${count} of 1000`);
});

Deno.test("localShare() chooses among the live members with the tags", () => {
  const clusters = views(NAMES, (cluster) => {
    cluster.set("web3", { tags: { role: "db" } }).set("web4", { tags: { role: "db" } });
    cluster.set("web5", { tags: { role: "db" }, status: MemberStatus.failed });
    cluster.set("web6", { tags: { role: "db" }, status: MemberStatus.leaving });
  });
  const names = new Set<string>();
  for (let lTime = 1; lTime <= 50; lTime++) {
    const [name, ...others] = chosen(userEvent("backup", "", lTime), clusters, new Map([["role", "db"]]));
    deepEqual(others, []);
    names.add(name!);
  }
  deepEqual([...names].sort(), ["web3", "web4"]);
});

Deno.test("localShare() changes the choice only for the events of a member that failed", () => {
  const before = views(NAMES);
  const after = views(NAMES, (cluster) => cluster.set("web0", { status: MemberStatus.failed }));
  for (let lTime = 1; lTime <= 100; lTime++) {
    const [old] = chosen(userEvent("e", "", lTime), before);
    const [now] = chosen(userEvent("e", "", lTime), after);
    ok(old === "web0" ? now !== undefined : now === old);
  }
});

Deno.test("localShare() assigns each member in an event exactly once, however each agent coalesced the events", () => {
  const clusters = views(NAMES);
  const failed = Array.from({ length: 20 }, (_, index) => member(`gone${index}`));
  const handled: string[] = [];
  clusters.forEach((cluster, index) => {
    // The members receive the failures in groups of different sizes: 1, 2, 3 and so on.
    for (let at = 0; at < failed.length; at += index + 1) {
      const event = memberEvent("member-failed", ...failed.slice(at, at + index + 1));
      const share = localShare(event, NO_TAGS, cluster);
      if (share?.type === "member-failed") handled.push(...share.members.map(({ name }) => name));
    }
  });
  deepEqual(handled.sort(), failed.map(({ name }) => name).sort());
});

Deno.test("localShare(): a member that joins does not handle the joins of older members again", () => {
  const order = (cluster: FakeCluster) =>
    NAMES.forEach((name, index) => cluster.set(name, { statusTime: index }));
  const clusters = views(NAMES, order);
  NAMES.forEach((name, index) => {
    const event = memberEvent("member-join", member(name));
    // Members that joined before receive the event at once. Members that join later receive it at their own join.
    const older = clusters.slice(0, index + 1);
    const younger = clusters.slice(index + 1);
    equal(chosen(event, older).length, 1, name);
    deepEqual(chosen(event, younger), [], name);
  });
});

Deno.test("localShare(): exactly one other member handles the return of a failed member", () => {
  NAMES.forEach((name, returned) => {
    const clusters = views(NAMES, (cluster) => {
      NAMES.forEach((other, index) =>
        cluster.set(other, { statusTime: index, goneMs: index === returned ? 5_000 : 0 })
      );
    });
    // A member does not receive an event about its own return.
    clusters.splice(returned, 1);
    equal(chosen(memberEvent("member-join", member(name)), clusters).length, 1, name);
  });
});

Deno.test("localShare(): the oldest candidate handles the join of a member that is older still, or whose join time is unknown", () => {
  const balancers = ["lb1", "lb2", "lb3"];
  const tags = { role: "lb" };
  const clusters = views(balancers, (cluster) => {
    balancers.forEach((name, index) => cluster.set(name, { tags, statusTime: 5 + index }));
    cluster.set("old", { statusTime: 2 }).set("unknown", { statusTime: 0 });
  });
  for (const name of ["old", "unknown"]) {
    const event = memberEvent("member-join", member(name));
    deepEqual(chosen(event, clusters, new Map(Object.entries(tags))), ["lb1"], name);
  }
});
