/** Faults of machines and processes. */
import type { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import type { SimProcess } from "../../../lib/sim/sim_process.ts";
import type { MakeFault } from "./fault.ts";
import { drawMs } from "../../lab/stories/draw.ts";
import type { CampaignWorld, Member } from "../world.ts";

/** Maximum downtime after a crash. */
const DOWN_MAX_MS = 40_000;
/** Maximum downtime of a restart. */
const RESTART_MAX_MS = 5_000;
/** Maximum time for which a process is blocked without a pause. */
const BLOCKED_MAX_MS = 40_000;

/**
 * Ends a member and starts it again after `downMs`. When `downMs` is undefined, the member stays down.
 *
 * @param end how the member ends.
 * @default {a crash}
 */
function crash(
  world: CampaignWorld,
  member: Member,
  downMs: number | undefined,
  end: (member: Member) => void = () => member.crash(),
): void {
  if (!member.running) return;
  world.snapshots.check(member);
  end(member);
  if (downMs === undefined) return;
  world.later(downMs, () => {
    if (!member.running) world.start(member);
  });
}

/**
 * Delays a running member. The effect is the number of its timers that fire late.
 *
 * @param draw chooses a random delay. Every injection calls it, so that the random numbers do not depend on the state
 *   of the cluster.
 */
function delaying(meanGapMs: number, draw: (world: CampaignWorld, random: SeededRandom) => Hit): MakeFault {
  return (world, random) => {
    // For each delayed process, the number of late timers before its first delay. Bounded: one per delayed process.
    const before = new Map<SimProcess, number>();
    return {
      meanGapMs,
      inject() {
        const member = world.pick(random, world.cluster.running);
        const hit = draw(world, random);
        if (member === undefined) return false;
        const { process } = member;
        if (!before.has(process)) before.set(process, process.timersLate);
        hit(member);
        return true;
      },
      effects: () => [...before].reduce((sum, [{ timersLate }, early]) => sum + timersLate - early, 0),
    };
  };
}

type Hit = (member: Member) => void;

const makeSlow = delaying(15_000, (world, random) => {
  const schedule = { blockedMs: drawMs(random, 100, 10_000), runningMs: drawMs(random, 1, 2_000) };
  const lastsMs = drawMs(random, 2_000, 30_000);
  return (member) => {
    member.beginSlow(schedule);
    world.later(lastsMs, () => member.endSlow());
  };
});

const makeFreeze = delaying(8_000, (_world, random) => {
  const blockedMs = drawMs(random, 500, BLOCKED_MAX_MS);
  return ({ process }) => process.blockFor(blockedMs);
});

const makeBusy = delaying(10_000, (world, random) => {
  const busyMs = drawMs(random, 0.5, 30);
  const lastsMs = drawMs(random, 1_000, 20_000);
  return ({ process }) => {
    process.busyMs = busyMs;
    world.later(lastsMs, () => process.busyMs = 0);
  };
});

const makeCrash: MakeFault = (world, random) => ({
  meanGapMs: 10_000,
  inject() {
    const member = world.pick(random, world.cluster.running);
    const downMs = random.below(6) === 0 ? undefined : drawMs(random, 20, DOWN_MAX_MS);
    const losesDisk = random.below(5) === 0;
    if (member === undefined) return false;
    crash(world, member, downMs);
    if (losesDisk) world.disks.get(member.name)!.wipe();
    return true;
  },
});

/**
 * Restarts one member, or all members one after the other. Half of the restarts begin with an orderly shutdown
 * without a leave, and the others with a crash.
 */
const makeRestart: MakeFault = (world, random) => ({
  meanGapMs: 10_000,
  inject() {
    const member = world.pick(random, world.cluster.running);
    const isRolling = random.below(6) === 0;
    const isPlanned = random.below(2) === 0;
    const downMs = drawMs(random, 100, RESTART_MAX_MS);
    const pauseMs = drawMs(random, 100, RESTART_MAX_MS);
    if (member === undefined) return false;
    const end = isPlanned ? (stopped: Member) => world.shutdown(stopped) : undefined;
    (isRolling ? world.cluster.running : [member]).forEach((each, index) => {
      world.later(index * (downMs + pauseMs), () => crash(world, each, downMs, end));
    });
    return true;
  },
});

/** A firewall drops the datagrams of all members for some time, and one member restarts meanwhile. */
const makeTcpOnly: MakeFault = (world, random) => ({
  meanGapMs: 30_000,
  inject() {
    const { nodes, running, world: { faults } } = world.cluster;
    const member = world.pick(random, running);
    const end = random.below(2) === 0 ? (stopped: Member) => world.shutdown(stopped) : undefined;
    const downMs = drawMs(random, 100, RESTART_MAX_MS);
    const beforeMs = drawMs(random, 100, 5_000);
    const lastsMs = drawMs(random, 20_000, 90_000);
    if (member === undefined) return false;
    for (const { host } of nodes) {
      faults.cut(host, ANY_HOST, CutKind.datagrams);
      world.later(lastsMs, () => faults.repair(host, ANY_HOST, CutKind.datagrams));
    }
    world.later(beforeMs, () => crash(world, member, downMs, end));
    return true;
  },
});

const makeContainer: MakeFault = (world, random) => ({
  meanGapMs: 10_000,
  inject() {
    const member = world.pick(random, world.cluster.running);
    const downMs = random.below(6) === 0 ? undefined : drawMs(random, 10, DOWN_MAX_MS);
    if (member === undefined) return false;
    crash(world, member, downMs, () => member.crashWithNetwork());
    return true;
  },
});

const makeOutage: MakeFault = (world, random) => ({
  meanGapMs: 40_000,
  inject() {
    const members = world.cluster.running;
    for (const member of members) crash(world, member, drawMs(random, 100, DOWN_MAX_MS));
    return members.length > 0;
  },
});

/**
 * A power failure. A disk keeps its synced bytes, and a random number of the bytes that were written after the sync.
 */
const makePower: MakeFault = (world, random) => {
  let disksWithLoss = 0;
  return {
    meanGapMs: 20_000,
    inject() {
      const isEverywhere = random.below(3) === 0;
      const hit = world.cluster.running.filter(() => isEverywhere || random.below(3) === 0);
      for (const member of hit) {
        crash(world, member, drawMs(random, 100, DOWN_MAX_MS));
        if (world.disks.get(member.name)!.cutPower(random) > 0) disksWithLoss++;
      }
      return hit.length > 0;
    },
    effects: () => disksWithLoss,
  };
};

const makeDisk: MakeFault = (world, random) => {
  const disks = [...world.disks.values()];
  return {
    meanGapMs: 4_000,
    inject() {
      const disk = disks[random.below(disks.length)]!;
      disk.repair();
      const kind = random.below(6);
      if (kind === 0) disk.failsToWrite = true;
      else if (kind === 1) disk.failsToSync = true;
      else if (kind === 2) disk.failsToReplace = true;
      else if (kind === 3) disk.capacityBytes = disk.content.length + random.below(200);
      else if (kind === 4) disk.tornAt = random.uniform();
      if (kind === 4 && random.below(2) === 0) disk.failsToReplace = true;
      return true;
    },
    end() {
      for (const disk of disks) disk.repair();
    },
    effects: () => disks.reduce((sum, { faults }) => sum + faults, 0),
  };
};

/** The faults by name. */
export const PROCESS_FAULTS = {
  slow: makeSlow,
  freeze: makeFreeze,
  busy: makeBusy,
  crash: makeCrash,
  restart: makeRestart,
  "tcp-only": makeTcpOnly,
  container: makeContainer,
  outage: makeOutage,
  power: makePower,
  disk: makeDisk,
} satisfies Record<string, MakeFault>;

/**
 * Ends all delays, and waits until all processes run. A blocked process reads the packets in its sockets only when it
 * runs again.
 */
export function endDelays({ cluster }: CampaignWorld): void {
  for (const member of cluster.running) {
    member.endSlow();
    member.process.busyMs = 0;
  }
  cluster.runUntil(() => cluster.running.every(({ process }) => !process.cannotReceive), BLOCKED_MAX_MS, 100);
}
