/** Actions of operators: leave, force-leave, prune, key rotation, a duplicate name, a new address. */
import { NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import type { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import type { KeyResult } from "../../../lib/serf/keys/key_manager.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";
import { drawMs } from "../../lab/stories/draw.ts";
import type { MakeFault } from "./fault.ts";
import type { CampaignWorld, Member } from "../world.ts";

/** Maximum time until a member that left starts again. */
const AWAY_MAX_MS = 40_000;

const makeLeave: MakeFault = (world, random) => {
  let left = 0;
  return {
    meanGapMs: 15_000,
    inject() {
      const member = world.pick(random, world.staying);
      const comesBack = random.below(4) !== 0;
      const awayMs = drawMs(random, 100, AWAY_MAX_MS);
      if (member === undefined) return false;
      world.leave(member, () => left++);
      const comeBack = () => {
        if (!member.running) world.start(member);
        else if (member.life.serf.state !== "alive") world.later(500, comeBack);
      };
      if (comesBack) world.later(awayMs, comeBack);
      return true;
    },
    effects: () => left,
  };
};

/** A random member, preferably one that `caller` lists as suspect, failed or leaving. */
function drawVictim(world: CampaignWorld, caller: Member, below: (bound: number) => number): string {
  const { serf, memberlist } = caller.life;
  const unstable = world.cluster.nodes.filter(({ name }) => {
    const member = serf.member(name);
    if (member === undefined) return false;
    return member.status !== MemberStatus.alive || memberlist.node(name)?.status === NodeStatus.suspect;
  });
  const from = unstable.length > 0 && below(3) > 0 ? unstable : world.cluster.nodes;
  return from[below(from.length)]!.name;
}

/** Force-leaves or prunes a random member. Counted as an effect when the caller's view of that member changes. */
function forceLeaving(prune: boolean, meanGapMs: number): MakeFault {
  return (world, random) => {
    let changed = 0;
    return {
      meanGapMs,
      inject() {
        const caller = world.pick(random, world.staying);
        if (caller === undefined) return false;
        const name = drawVictim(world, caller, (bound) => random.below(bound));
        const before = caller.life.sight(name);
        world.cluster.serfChecker!.expectDeparture(name);
        if (prune) world.pruned.add(name);
        world.snapshots.expectLeave(name);
        let isCounted = false;
        const count = () => {
          if (isCounted || caller.life.sight(name) === before) return;
          isCounted = true;
          changed++;
        };
        // The prune of an alive member takes effect after an unanswered ping. All other calls take effect at once.
        caller.life.serf.forceLeave(name, prune, count);
        count();
        return true;
      },
      effects: () => changed,
    };
  };
}

/**
 * Rotates keys. The operator begins the next step when all running members have finished the previous step. A member
 * that starts later gets the installed keys.
 */
const makeKeys: MakeFault = (world, random) => {
  let step: "install" | "use" | "remove" = "install";
  let fresh: Uint8Array | undefined;
  let old: Uint8Array | undefined;
  let stepsDone = 0;
  // The answers alone do not show success, because a member can have started after the query was sent.
  const succeeded = ({ errorCount }: KeyResult, isDone: (keyring: Keyring) => boolean) =>
    errorCount === 0 && world.cluster.running.every(({ memberlist }) => isDone(memberlist.keyring!));
  return {
    meanGapMs: 4_000,
    inject() {
      const member = world.pick(random, world.staying);
      if (member === undefined) return false;
      const { keys } = member.life.serf;
      const key = fresh ??= world.keys.beginRotation();
      if (step === "install") {
        keys.install(key, (result) => {
          // This can be a late answer about the previous rotation.
          const isDone = succeeded(result, (keyring) => keyring.has(key));
          if (!isDone || step !== "install" || fresh !== key) return;
          step = "use";
          stepsDone++;
        });
      } else if (step === "use") {
        keys.use(key, (result) => {
          const isDone = succeeded(result, ({ primary }) => primary.join() === key.join());
          if (!isDone || step !== "use" || fresh !== key) return;
          step = "remove";
          stepsDone++;
          old = world.keys.onPrimaryChanged();
        });
      } else {
        keys.remove(old!, (result) => {
          const isDone = succeeded(result, (keyring) => keyring.list().length === 1);
          if (!isDone || step !== "remove" || fresh !== key) return;
          step = "install";
          stepsDone++;
          fresh = undefined;
          world.keys.onRemoved();
          world.count("keys rotated");
        });
      }
      return true;
    },
    effects: () => stepsDone,
  };
};

/** Starts a second member with the name of an existing member. */
const makeTwin: MakeFault = (world, random) => {
  const twins: Member[] = [];
  let conflicts = 0;
  // A twin that knows no other member causes no name conflict.
  const end = (twin: Member) => {
    if (!twin.running) return;
    if (twin.memberlist.nodeCount > 1) conflicts++;
    twin.crash();
  };
  return {
    meanGapMs: 25_000,
    inject() {
      const victim = world.cluster.nodes[random.below(world.plan.size)]!;
      const lastsMs = drawMs(random, 2_000, 40_000);
      const twin = world.cluster.twinOf(victim, world.freshAddress());
      twins.push(twin);
      twin.start();
      world.join(twin, 2);
      world.later(lastsMs, () => end(twin));
      return true;
    },
    end: () => twins.forEach(end),
    effects: () => conflicts,
  };
};

/** Restarts a member at another address. */
const makeMove: MakeFault = (world, random) => {
  const moved = new Set<Member>();
  return {
    meanGapMs: 20_000,
    inject() {
      const member = world.pick(random, world.cluster.running);
      const downMs = drawMs(random, 10, 30_000);
      if (member === undefined) return false;
      member.crash();
      member.address = world.freshAddress();
      moved.add(member);
      world.later(downMs, () => {
        if (!member.running) world.start(member);
      });
      return true;
    },
    // All members agree when this is called. So the others list each running member at its new address.
    effects: () => [...moved].filter(({ running }) => running).length,
  };
};

/** The faults by name. */
export const OPERATOR_FAULTS = {
  leave: makeLeave,
  "force-leave": forceLeaving(false, 8_000),
  prune: forceLeaving(true, 10_000),
  keys: makeKeys,
  twin: makeTwin,
  move: makeMove,
} satisfies Record<string, MakeFault>;
