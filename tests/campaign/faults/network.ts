/** Faults of the network. */
import { ANY_HOST, CutKind, type LinkConditions, QUIET_LINK } from "../../../lib/sim/faults.ts";
import type { NetworkCounters } from "../../../lib/sim/network_counters.ts";
import type { Fault, MakeFault } from "./fault.ts";
import { drawMs } from "../../lab/stories/draw.ts";
import type { CampaignWorld, Member } from "../world.ts";

/** Average time between two changes of a condition of all links. */
const CONDITION_GAP_MS = 15_000;

/**
 * A condition of all links that changes at random times and lasts until the faults end.
 *
 * @param draw calculates the condition from a random number in [0, 1).
 * @param countAffected reads the counter of affected packets or streams.
 */
function changingCondition(
  draw: (uniform: number) => Partial<LinkConditions>,
  countAffected: (counters: NetworkCounters) => number,
): MakeFault {
  return ({ cluster }, random) => {
    const { faults, network } = cluster.world;
    let before: number | undefined;
    let after = 0;
    return {
      meanGapMs: CONDITION_GAP_MS,
      inject() {
        before ??= countAffected(network.counters);
        faults.setEverywhere(draw(random.uniform()));
        return true;
      },
      end: () => after = countAffected(network.counters),
      effects: () => before === undefined ? 0 : after - before,
    };
  };
}

/** @returns the hosts of two different members, running or not. */
function drawLink(world: CampaignWorld, below: (bound: number) => number): [string, string] | undefined {
  const { nodes } = world.cluster;
  const from = below(nodes.length);
  const step = 1 + below(Math.max(1, nodes.length - 1));
  const to = (from + step) % nodes.length;
  return from === to ? undefined : [nodes[from]!.host, nodes[to]!.host];
}

const makeOneWay: MakeFault = (world, random) => ({
  meanGapMs: 3_000,
  inject() {
    const link = drawLink(world, (bound) => random.below(bound));
    const kind = [CutKind.all, CutKind.datagrams, CutKind.exchanges][random.below(3)]!;
    const lastsMs = drawMs(random, 1_000, 60_000);
    if (link === undefined) return false;
    world.cluster.world.faults.cut(...link, kind);
    world.later(lastsMs, () => world.cluster.world.faults.repair(...link, kind));
    return true;
  },
  effects: () => world.cluster.world.faults.stopped.byCut,
});

const makeBadLink: MakeFault = (world, random) => {
  const { faults, network } = world.cluster.world;
  const bad = new Set<[string, string]>();
  return {
    meanGapMs: 3_000,
    inject() {
      const link = drawLink(world, (bound) => random.below(bound));
      const conditions = { lossRatio: 0.3 + 0.7 * random.uniform(), jitterMs: 2_000 * random.uniform() };
      if (link === undefined) return false;
      faults.setLink(...link, conditions);
      bad.add(link);
      return true;
    },
    end() {
      for (const link of bad) faults.clearLink(...link);
    },
    effects: () => network.counters.packetsLostOnBadLinks,
  };
};

/**
 * Makes a stateful middlebox forget the idle connections of one member or of all members. The middlebox sends a reset
 * to one end, to both ends or to no end.
 */
const makeMiddlebox: MakeFault = (world, random) => {
  const { counters } = world.cluster.world.network;
  return {
    meanGapMs: 6_000,
    inject() {
      const member = world.pick(random, world.cluster.running);
      const isEverywhere = random.below(4) === 0;
      const resets = (["none", "near", "both"] as const)[random.below(3)]!;
      if (member === undefined) return false;
      for (const { process } of isEverywhere ? world.cluster.running : [member]) {
        for (const connection of process.connections) connection.forget(resets);
      }
      return true;
    },
    effects: () => counters.streamsForgotten,
  };
};

/**
 * A firewall that refuses connections to one member, from all other members or from some of them. Datagrams pass.
 * Open connections stay open or are reset.
 */
const makeFirewall: MakeFault = (world, random) => {
  const { faults } = world.cluster.world;
  return {
    meanGapMs: 6_000,
    inject() {
      const { nodes } = world.cluster;
      const { host, process } = nodes[random.below(nodes.length)]!;
      const some = nodes.filter(() => random.below(2) === 0).map((node) => node.host);
      const askers = random.below(2) === 0 ? [ANY_HOST] : some;
      const isResetting = random.below(2) === 0;
      const lastsMs = drawMs(random, 1_000, 60_000);
      for (const asker of askers) faults.cut(asker, host, CutKind.connections);
      if (isResetting) { for (const connection of process.connections) connection.forget("both"); }
      world.later(lastsMs, () => {
        for (const asker of askers) faults.repair(asker, host, CutKind.connections);
      });
      return true;
    },
    effects: () => faults.stopped.byRefusal,
  };
};

/** Divides the members into two or three random groups. */
function drawGroups(members: readonly Member[], random: { below(bound: number): number }): string[][] {
  const groups: string[][] = random.below(4) === 0 ? [[], [], []] : [[], []];
  for (const { host } of members) groups[random.below(groups.length)]!.push(host);
  return groups;
}

function partitions(
  direction: "twoWay" | "oneWay",
  shortMs: number,
  longMs: number,
  gapMs: number,
): MakeFault {
  return (world, random): Fault => {
    const { faults } = world.cluster.world;
    return {
      meanGapMs: gapMs,
      inject() {
        faults.partition(drawGroups(world.cluster.nodes, random), direction);
        world.later(drawMs(random, shortMs, longMs), () => faults.partition([]));
        return true;
      },
      end: () => faults.partition([]),
      effects: () => faults.stopped.byPartition,
    };
  };
}

/** The faults by name. */
export const NETWORK_FAULTS = {
  loss: changingCondition(
    (uniform) => ({ lossRatio: 0.02 + 0.58 * uniform }),
    ({ packetsLost, packetsLostOnBadLinks }) => packetsLost - packetsLostOnBadLinks,
  ),
  duplicate: changingCondition(
    (uniform) => ({ duplicateRatio: 0.05 + 0.45 * uniform }),
    ({ packetsDuplicated }) => packetsDuplicated,
  ),
  reorder: changingCondition(
    (uniform) => ({ reorderRatio: 0.05 + 0.45 * uniform, reorderDelayMs: 10 * 500 ** uniform }),
    ({ packetsHeldBack }) => packetsHeldBack,
  ),
  latency: changingCondition(
    (uniform) => ({ latencyMs: 300 * uniform, jitterMs: 300 * uniform }),
    ({ packetsDelivered }) => packetsDelivered,
  ),
  break: changingCondition(
    (uniform) => ({ breakRatio: 0.1 + 0.6 * uniform }),
    ({ exchangesTorn }) => exchangesTorn,
  ),
  middlebox: makeMiddlebox,
  firewall: makeFirewall,
  "one-way": makeOneWay,
  "bad-link": makeBadLink,
  partition: partitions("twoWay", 2_000, 90_000, 30_000),
  asymmetric: partitions("oneWay", 2_000, 60_000, 20_000),
  flapping: partitions("twoWay", 100, 3_000, 2_000),
} satisfies Record<string, MakeFault>;

/** Removes all faults from the network. */
export function repairNetwork({ cluster }: CampaignWorld): void {
  const { faults } = cluster.world;
  faults.heal();
  faults.setEverywhere(QUIET_LINK);
}
