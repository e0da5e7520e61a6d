/** What handlers and RPC streams receive after a crash, and how soon: Serf's events pass through the agent's outlet. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { EventOutlet } from "../../lib/agent/event_outlet.ts";
import { serfCluster } from "../support/serf_world.ts";
import { seeds, sized } from "../support/size.ts";

interface Delivery {
  readonly atMs: number;
  readonly observer: string;
  readonly type: string;
  readonly members: readonly string[];
}

/** A cluster that has rested, and a list of all later deliveries to the handlers of its members. */
function restingCluster(size: number, seed: number) {
  const deliveries: Delivery[] = [];
  const outlets = new Map<string, EventOutlet>();
  const cluster = serfCluster(size, ({ name }) => ({
    onEvent: (event) => outlets.get(name)?.onEvent(event),
  }), seed);
  const { clock } = cluster.world;
  for (const { name, logger } of cluster.nodes) {
    const outlet = new EventOutlet(clock, logger);
    outlets.set(name, outlet);
    outlet.subscribe((event) => {
      if (event.type === "user" || event.type === "query") return;
      const members = event.members.map((member) => member.name).sort();
      deliveries.push({ atMs: clock.nowMs(), observer: name, type: event.type, members });
    });
  }
  cluster.form();
  cluster.runFor(20_000 + seed * 137);
  deliveries.length = 0;
  return { cluster, deliveries, clock };
}

Deno.test("handlers run on all other members within 2.7 seconds of a crash", () => {
  for (const seed of seeds(5, 20)) {
    const { cluster, deliveries, clock } = restingCluster(10, seed);
    const crashMs = clock.nowMs();
    cluster.node(1).crash();
    cluster.runFor(20_000);
    deepEqual(deliveries.map(({ type, members }) => `${type} ${members}`), Array(9).fill("member-failed n1"));
    equal(new Set(deliveries.map(({ observer }) => observer)).size, 9);
    const lastMs = deliveries.at(-1)!.atMs - crashMs;
    ok(lastMs <= 2_700, `seed ${seed}: ${lastMs} ms`);
  }
});

Deno.test("members that crash together are one event for nearly all handlers", () => {
  const clusters = sized(4, 10);
  let events = 0;
  for (let seed = 1; seed <= clusters; seed++) {
    const { cluster, deliveries } = restingCluster(12, seed);
    for (const index of [3, 4, 5, 6]) cluster.node(index).crash();
    cluster.runFor(60_000);
    equal(deliveries.flatMap(({ members }) => members).length, 4 * 8, "each failure is delivered once");
    events += deliveries.length;
  }
  ok(events <= 1.1 * 8 * clusters, `${events} events in ${clusters} clusters, for 8 handlers each`);
});

Deno.test("handlers learn of a crash, and then of the return, even if it follows within a second", () => {
  for (const returnsMs of [2_800, 3_300, 5_000]) {
    const { cluster, deliveries } = restingCluster(5, 1);
    const node = cluster.node(1);
    node.crashAndRestart(returnsMs, () => cluster.join(node, cluster.node(0)));
    cluster.runFor(30_000);
    for (const { name } of cluster.nodes) {
      if (node.name === name) continue;
      const seen = deliveries.filter(({ observer }) => observer === name);
      deepEqual(seen.map(({ type, members }) => `${type} ${members}`), [
        "member-failed n1",
        "member-join n1",
      ]);
    }
  }
});
