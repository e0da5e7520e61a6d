/** One run: a cluster whose members live through stories, several at once. A run depends on its seed only. */
import type { LogLevel } from "../../../lib/base/ports.ts";
import { Cast } from "./cast.ts";
import type { Delay, TruthChecker } from "./checker.ts";
import type { Fault } from "./harms.ts";
import { type TruthPlan, truthPlanOf, truthStream } from "./plan.ts";
import { DETECTION_MS, QUIET_MS } from "./record.ts";
import { STORY_NAMES, type StoryName } from "./stories.ts";
import { Storyteller } from "./storyteller.ts";
import { TruthWorld } from "./world.ts";

export interface StoryFault extends Fault {
  /** The latest story of the subject. */
  readonly story: string;
  /** The same for all faults about one phase of one member. */
  readonly incident: string;
}

export interface TruthReport {
  readonly seed: number;
  readonly plan: TruthPlan;
  readonly faults: readonly StoryFault[];
  readonly delays: readonly Delay[];
  /** How often each story was told to its end. */
  readonly stories: ReadonlyMap<StoryName, number>;
  readonly judged: TruthChecker["judged"];
  readonly world: TruthWorld;
}

export interface TruthOverrides {
  /** The stories to tell. @default {all} */
  readonly only?: readonly StoryName[] | undefined;
  /** Number of members. @default {as the seed says} */
  readonly size?: number | undefined;
  readonly logLevel?: LogLevel | undefined;
  /** The time in which stories begin. @default {120000} */
  readonly durationMs?: number | undefined;
}

/** Maximum time for the stories that still run at the end. */
const LAST_STORIES_MS = 240_000;

export function runTruth(seed: number, overrides: TruthOverrides = {}): TruthReport {
  const { only = STORY_NAMES, logLevel } = overrides;
  const drawn = truthPlanOf(seed, overrides.size);
  const plan = { ...drawn, durationMs: overrides.durationMs ?? drawn.durationMs };
  const world = new TruthWorld(plan, logLevel);
  const { cluster, checker, record } = world;
  const cast = new Cast(world, cluster.nodes.slice(plan.size));
  const teller = new Storyteller(world, cast, only);
  for (const member of cluster.nodes.slice(0, plan.size)) world.start(member, "new name");
  world.beginComparing();
  cluster.runFor(QUIET_MS);
  for (const member of cluster.nodes.slice(plan.anchors, plan.size)) {
    teller.begin(member, truthStream(seed, `stories of ${member.name}`));
  }
  cluster.runFor(plan.durationMs);
  teller.end();
  cluster.runUntil(() => teller.running === 0, LAST_STORIES_MS, 1_000);
  cluster.runFor(DETECTION_MS + 1_000);
  const faults = checker.faults.map((fault) => {
    const { subject, atMs } = fault;
    const phase = record.phasesOf(subject).findLastIndex(({ sinceMs }) => sinceMs <= atMs);
    return { ...fault, story: cast.storyOf(subject, atMs), incident: `${subject} ${phase}` };
  });
  return { seed, plan, faults, delays: checker.delays, stories: teller.told, judged: checker.judged, world };
}
