/**
 * Life stories of members. Each is a small script of things that happen to a real host. A script yields the time in
 * milliseconds until its next step. Its lead runs at the beginning, and again at the end.
 */
import type { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { drawMs } from "./draw.ts";
import type { Cast } from "./cast.ts";
import { QUIET_MS, RETURN_MS } from "./record.ts";
import type { Actor, Stage, Trouble } from "./stage.ts";

/** What a story needs. */
export interface Scene {
  readonly world: Stage;
  readonly cast: Cast;
  readonly lead: Actor;
  readonly random: SeededRandom;
}

type Steps = Generator<number, void>;
export type Story = (scene: Scene) => Steps;

/** Interval between two looks at a member. */
const LOOK_MS = 20;
/** Maximum time to wait until all members list the lead. */
const LISTED_MAX_MS = 60_000;

function* untilEnded(member: Actor): Steps {
  while (member.running) yield LOOK_MS;
}

/** Waits until all members list the lead as it is. Otherwise, its former state would explain a wrong report. */
function* untilListed({ world, lead }: Scene): Steps {
  const endMs = world.nowMs + LISTED_MAX_MS;
  while (!world.checker.isListed(lead.name) && world.nowMs < endMs) yield LOOK_MS;
}

function crashFor(lowMs: number, highMs: number): Story {
  return function* ({ world, lead, random }) {
    world.crash(lead);
    yield drawMs(random, lowMs, highMs);
    world.start(lead, "restart");
  };
}

const crashAndReturn = crashFor(10_000, 40_000);

/** The host returns with the same name and another address, as a container or a cloud host does. */
function moveAfter(lowMs: number, highMs: number, end: "crash" | "terminate"): Story {
  return function* ({ world, lead, random }) {
    world[end](lead);
    yield drawMs(random, lowMs, highMs);
    lead.address = world.freshAddress();
    world.start(lead, "new address");
  };
}

/** The lead announces an address that nobody has, until its operator corrects that. */
function* wrongAdvertise(scene: Scene): Steps {
  const { world, lead, random } = scene;
  world.terminate(lead);
  yield drawMs(random, 100, 60_000);
  world.startHidden(lead);
  yield drawMs(random, 1_000, 60_000);
  if (random.below(3) === 0) world.terminate(lead);
  else {
    world.leave(lead);
    yield* untilEnded(lead);
  }
  yield drawMs(random, 100, 10_000);
  world.start(lead, "cured address");
  if (random.below(2) === 0) return;
  yield drawMs(random, 5_000, 40_000);
  yield* crashAndReturn(scene);
}

/** The host starts again with another name. Later, another host gets the old name, and the new one leaves. */
function* newName({ world, cast, lead, random }: Scene): Steps {
  const spare = cast.spares.shift();
  if (spare === undefined) return;
  world.crash(lead);
  yield drawMs(random, 100, 20_000);
  spare.address = lead.address;
  world.start(spare, "new name");
  yield drawMs(random, 1_000, 60_000);
  lead.address = world.freshAddress();
  world.start(lead, "new address");
  yield drawMs(random, 1_000, 30_000);
  world.leave(spare);
  yield* untilEnded(spare);
  cast.spares.push(spare);
}

function* forcedWhileRunning(scene: Scene): Steps {
  const { world, cast, lead, random } = scene;
  yield* untilListed(scene);
  const operators = cast.idle.filter((member) => member !== lead);
  const operator = operators[random.below(operators.length)];
  if (operator === undefined) return;
  world.forceLeave(operator, lead);
  if (random.below(2) === 0) return;
  yield drawMs(random, 2_000, 30_000);
  yield* crashAndReturn(scene);
}

function* forcedAfterFailure({ world, cast, lead, random }: Scene): Steps {
  world.crash(lead);
  yield drawMs(random, 20_000, 40_000);
  const operator = cast.idle[random.below(cast.idle.length)];
  if (operator !== undefined) world.forceLeave(operator, lead);
  yield drawMs(random, 1_000, 40_000);
  world.start(lead, "restart");
}

function* restartDuringLeave({ world, lead, random }: Scene): Steps {
  world.leave(lead);
  yield drawMs(random, 1, 2_000);
  if (lead.running) world.crash(lead);
  yield drawMs(random, 1, 1_000);
  world.start(lead, "restart");
}

function* leaveAndReturn({ world, lead, random }: Scene): Steps {
  world.leave(lead);
  yield* untilEnded(lead);
  yield drawMs(random, 100, 60_000);
  world.start(lead, "restart");
}

/** Half of the cluster leaves at once, and returns one after the other. */
function* halfLeaves(scene: Scene): Steps {
  const { world, cast, random } = scene;
  const group = gather(scene, world.cluster.running.length / 2);
  for (const member of group) world.leave(member);
  for (const member of group) yield* untilEnded(member);
  yield drawMs(random, 1_000, 30_000);
  for (const member of group) {
    world.start(member, "restart");
    yield random.below(1_000);
  }
  for (const member of group) cast.release(member);
}

/** A cut separates one member, or up to half of the cluster, from the others. */
function* longCut(scene: Scene): Steps {
  const { world, cast, random } = scene;
  const half = Math.floor(world.cluster.running.length / 2);
  const group = gather(scene, random.below(2) === 0 ? 1 : 1 + random.below(half));
  yield* suffer(world, group, { kind: "cut", durationMs: 30_000 + drawMs(random, 100, 60_000) });
  for (const member of group) cast.release(member);
}

/** A firewall drops all packets to the lead, or all packets from it. */
function oneWayCut({ world, lead, random }: Scene): Steps {
  const direction = random.below(2) === 0 ? "to" : "from";
  return suffer(world, [lead], { kind: "cut", direction, durationMs: drawMs(random, 2_000, 60_000) });
}

/** The process stops, as in a migration of its virtual machine. */
function pause({ world, lead, random }: Scene): Steps {
  return suffer(world, [lead], { kind: "pause", durationMs: drawMs(random, 1_000, 60_000) });
}

/** The lead loses 5 to 25 % of its packets. */
function loss({ world, lead, random }: Scene): Steps {
  const ratio = (5 + random.below(21)) / 100;
  return suffer(world, [lead], { kind: "loss", ratio, durationMs: drawMs(random, 10_000, 60_000) });
}

/** The members then rest until all lists are due. */
function* suffer(world: Stage, group: readonly Actor[], trouble: Trouble): Steps {
  const end = world.disturb(group, trouble);
  yield trouble.durationMs;
  end();
  yield QUIET_MS + RETURN_MS;
}

/** The tags of the lead change up to three times in a row. */
function* newTags({ world, lead, random }: Scene): Steps {
  for (let left = 1 + random.below(3); left > 0; left--) {
    world.retag(lead);
    yield drawMs(random, 1, 5_000);
  }
}

/** The lead starts again with other tags, often before anybody has noticed its end. */
function* restartWithTags({ world, lead, random }: Scene): Steps {
  world.terminate(lead);
  world.retag(lead);
  yield drawMs(random, 10, 10_000);
  world.start(lead, "restart");
}

/** Another host starts with the name of the lead. The members must keep the lead, and the other host must go. */
function* nameTwin(scene: Scene): Steps {
  const { world, lead, random } = scene;
  yield* untilListed(scene);
  const end = world.startTwin(lead);
  yield drawMs(random, 5_000, 60_000);
  end();
}

/**
 * Chooses up to `count` members for the story of the lead, the lead included. The first member of the cluster is never
 * chosen, so that the others can always join through it.
 */
function gather({ world, cast, lead, random }: Scene, count: number): Actor[] {
  const idle = cast.idle.filter((member) => member !== world.cluster.node(0));
  const group = [lead];
  while (group.length < count && idle.length > 0) group.push(...idle.splice(random.below(idle.length), 1));
  for (const member of group) cast.enter(member, cast.storyOf(lead.name));
  return group;
}

/** All stories by name. `--only` takes the names. */
export const STORIES = {
  "crash-at-once": crashFor(1, 500),
  "crash-seconds": crashFor(500, 10_000),
  "crash-minute": crashFor(30_000, 90_000),
  "new-address-1s": moveAfter(500, 1_500, "crash"),
  "new-address-10s": moveAfter(5_000, 15_000, "crash"),
  "new-address-sigterm": moveAfter(2_000, 4_000, "terminate"),
  "wrong-advertise": wrongAdvertise,
  "new-name": newName,
  "forced-running": forcedWhileRunning,
  "forced-failed": forcedAfterFailure,
  "restart-in-leave": restartDuringLeave,
  "leave": leaveAndReturn,
  "half-leaves": halfLeaves,
  "cut": longCut,
  "one-way-cut": oneWayCut,
  "pause": pause,
  "loss": loss,
  "tags": newTags,
  "restart-with-tags": restartWithTags,
  "name-twin": nameTwin,
} satisfies Record<string, Story>;
export type StoryName = keyof typeof STORIES;
export const STORY_NAMES = Object.keys(STORIES) as readonly StoryName[];
/** The stories that only a simulated cluster can play. */
export const SIMULATED_ONLY: readonly StoryName[] = [
  "cut",
  "one-way-cut",
  "pause",
  "loss",
  "tags",
  "restart-with-tags",
  "name-twin",
];
