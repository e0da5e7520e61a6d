import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { Roles } from "../../../../lib/sim/experiments/roles.ts";
import { resolveScenario, type Scenario } from "../../../../lib/sim/experiments/scenario.ts";
import { SerfCluster } from "../../../../lib/sim/serf_cluster.ts";

Deno.test("resolveScenario() has defaults, for example a partition that lasts half of the run", () => {
  const scenario = resolveScenario({ nodes: 7, durationMs: 10_000 });
  deepEqual([scenario.nodes, scenario.kill, scenario.events, scenario.partitionMs], [7, 1, 1, 5_000]);
  equal(resolveScenario({}).nodes, 100);
});

Deno.test("resolveScenario() names the field with an invalid value", () => {
  const cases: [Partial<Scenario>, string, string][] = [
    [{ nodes: 1 }, "nodes", "1 is not a whole number between 2 and 10000"],
    [{ nodes: 10_001 }, "nodes", "10001 is not a whole number between 2 and 10000"],
    [{ nodes: 2.5 }, "nodes", "2.5 is not a whole number between 2 and 10000"],
    [{ seed: 2 ** 33 }, "seed", "8589934592 is not a whole number between -2147483648 and 4294967295"],
    [{ nodes: 5, kill: 5 }, "kill", "5 is not a whole number between 0 and 4"],
    [{ nodes: 5, slow: -1 }, "slow", "-1 is not a whole number between 0 and 4"],
    [{ nodes: 5, slow: 3, kill: 2 }, "kill", "at least one member must be neither killed nor slow"],
    [{ profile: "moon" as "lan" }, "profile", "moon is not one of lan, wan or local"],
    [{ lossRatio: 1.01 }, "lossRatio", "1.01 is not between 0 and 1 (or 0% and 100%)"],
    [{ duplicateRatio: NaN }, "duplicateRatio", "NaN is not between 0 and 1 (or 0% and 100%)"],
    [{ partitionRatio: 0.6 }, "partitionRatio", "0.6 is not between 0 and 0.5 (or 0% and 50%)"],
    [{ durationMs: 4_999 }, "durationMs", "4.999s is not between 5s and 24h"],
    [{ latencyMs: -1 }, "latencyMs", "-1ms is not between 0s and 1m"],
    [{ slowBlockedMs: 0 }, "slowBlockedMs", "0s is not between 1ms and 10m"],
    [{ events: 1_001 }, "events", "1001 is not a whole number between 0 and 1000"],
    [{ churnPerMinute: 6_001 }, "churnPerMinute", "6001 is not a whole number between 0 and 6000"],
    [
      { nodes: 30, kill: 5, slow: 4, churnPerMinute: 61 },
      "churnPerMinute",
      "61 per minute is too many for a cluster of this size. The maximum is 60",
    ],
  ];
  for (const [overrides, option, message] of cases) {
    throws(() => resolveScenario(overrides), { name: "OptionError", option, message });
  }
});

function assign(overrides: Partial<Scenario>) {
  const scenario = resolveScenario(overrides);
  const { nodes } = new SerfCluster({ seed: 1, size: scenario.nodes, checked: false });
  return { nodes, roles: new Roles(nodes, scenario, new SeededRandom(3)) };
}

Deno.test("Roles gives each member at most one role, and at least one member has none", () => {
  const { nodes, roles } = assign({
    nodes: 12,
    kill: 3,
    slow: 4,
    churnPerMinute: 12,
    partitionRatio: 0.25,
  });
  const restarting = new Set(roles.churned);
  deepEqual([roles.victims.length, roles.slow.size, restarting.size, roles.minority.size], [3, 4, 2, 3]);
  equal(roles.churned.length, 12, "each member restarts several times");
  equal(new Set([...roles.victims, ...roles.slow, ...restarting]).size, 9);
  const origins = new Set(Array.from({ length: 50 }, () => roles.drawUnaffected()));
  equal(origins.size, 3);
  equal(nodes.filter((node) => roles.isPermanent(node)).length, 7, "slow members run all the time");
  ok(
    nodes.every((node) =>
      roles.areSeparated(node, nodes[0]!) === (roles.minority.has(node) !== roles.minority.has(nodes[0]!))
    ),
  );
});

Deno.test("Roles lets at most half of the members restart", () => {
  const { nodes, roles } = assign({ nodes: 30, churnPerMinute: 60, durationMs: 120_000 });
  equal(roles.churned.length, 120);
  equal(nodes.filter((node) => roles.isPermanent(node)).length, 15);
  throws(
    () => assign({ nodes: 2, kill: 1, churnPerMinute: 1 }),
    /too many for a cluster of this size\. The maximum is 0/,
  );
});
