/** One run of the history's campaign: a cluster with incidents, one question, and the verdict. It depends only on its seed. */
import { shuffle } from "../../../lib/base/sampling.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { ClusterHistory } from "../../../lib/history/schema.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import type { Machine } from "../doctor/machine.ts";
import { doctorPlanOf } from "../doctor/plan.ts";
import { askDoctor } from "../doctor/run.ts";
import { DoctorWorld } from "../doctor/world.ts";
import { type Claim, claimOf } from "./claims.ts";
import { type AgentFault, EXPECTED_CLAIMS } from "./expected.ts";
import { INCIDENT_MS, PAST_INCIDENTS, type PastIncident } from "./incidents.ts";
import { judge, type Truth, type Verdict } from "./judge.ts";

export type IncidentName = AgentFault | keyof typeof PAST_INCIDENTS;

const PAST_NAMES = Object.keys(PAST_INCIDENTS) as IncidentName[];
export const INCIDENT_NAMES: readonly IncidentName[] = [
  ...Object.keys(EXPECTED_CLAIMS) as AgentFault[],
  ...PAST_NAMES,
];

/** The time in which the cluster runs without incidents. */
const HEALTHY_MS = 70_000;
/** Each incident begins within this time after that. */
const BEGIN_MS = 60_000;
/** This share of the clusters runs `serf doctor` at this interval, as cron would. */
const CRON_SHARE = 0.25;
const CRON_MS = 60_000;
const INCIDENTS_MAX = 3;
const SIZE_MIN = 6;
const SIZE_MAX = 12;
/** At least this many members have no incident. */
const HEALTHY_MIN = 3;

export interface HistoryTask {
  readonly seed: number;
  /** The kinds of incidents to draw from. */
  readonly among: readonly IncidentName[];
  /** @default {one to three} */
  readonly count?: number | undefined;
}

export interface HistoryOutcome extends Verdict {
  readonly seed: number;
  readonly size: number;
  readonly askedAt: string;
  readonly truths: readonly Truth[];
  readonly claims: readonly Claim[];
}

interface Planned extends PastIncident {
  readonly name: string;
  /** True if the history is requested at the host with the fault, which cannot see other incidents. */
  readonly isAlone: boolean;
}

export async function runHistory({ seed, among, count }: HistoryTask): Promise<HistoryOutcome> {
  const random = new SeededRandom(seed, "history: plan");
  const planned = draw(seed, among, count ?? 1 + random.below(INCIDENTS_MAX), random);
  const needed = planned.reduce((sum, { hosts }) => sum + hosts, HEALTHY_MIN);
  const size = Math.max(needed, SIZE_MIN + random.below(SIZE_MAX - SIZE_MIN + 1));
  const world = new DoctorWorld({
    seed,
    size,
    isEncrypted: planned.some(({ name }) => name.endsWith("-key")),
  });
  const { clock } = world;
  await world.form();
  if (planned.some(({ name }) => name === "merged")) await world.form(world.spares);
  await world.run(HEALTHY_MS);
  world.beginEvents();
  const cast = [...world.members];
  const truths: Truth[] = [];
  const beginMs = clock.wallMs();
  shuffle(cast, random);
  for (const { name, hosts, begin, right, alsoTrue, times } of planned) {
    const chosen = cast.splice(0, hosts);
    world.later(random.uniform() * BEGIN_MS, () => {
      const changed = begin(world, chosen, world.random(name)) ?? chosen;
      const members = (name === "merged" ? world.spares : changed).map((member) => member.name);
      truths.push({ name, members, atMs: clock.wallMs(), right, alsoTrue, times });
    });
  }
  await runWithCron(world, cast[0]!, random.uniform() < CRON_SHARE);
  const observer = planned[0]?.isAlone ? world.named(truths[0]!.members[0]!) : cast[0]!;
  const history = await askHistory(world, observer, clock.wallMs() - beginMs);
  const claims = tellHistory(history, (ms) => `${Math.round((ms - beginMs) / 1000)} s`)
    .map(({ atMs, text }) => claimOf(atMs, text));
  return { seed, size, askedAt: observer.name, truths, claims, ...judge(claims, truths, world.eventsSent) };
}

/** Draws incidents. The few kinds that are over when somebody asks are drawn as often as all the doctor's faults. */
function draw(seed: number, among: readonly IncidentName[], count: number, random: SeededRandom): Planned[] {
  const pools = [true, false].map((isPast) => among.filter((name) => PAST_NAMES.includes(name) === isPast));
  const drawn = pools.map((pool) => pool.map((name) => plan(seed, name)))
    .map((pool) => pool.filter(({ name, isAlone }) => count === 1 || !isAlone && name !== "merged"));
  for (const pool of drawn) shuffle(pool, random);
  return Array.from({ length: count }).flatMap(() => {
    const first = random.below(2);
    return drawn[first]!.pop() ?? drawn[1 - first]!.pop() ?? [];
  });
}

function plan(seed: number, name: IncidentName): Planned {
  if (PAST_NAMES.includes(name)) {
    return { name, isAlone: false, ...PAST_INCIDENTS[name as keyof typeof PAST_INCIDENTS] };
  }
  const { hosts, begin } = doctorPlanOf(seed, [name as AgentFault], 1).faults[0]!;
  return {
    name,
    hosts,
    isAlone: name === "lost-join" || name === "isolated",
    ...EXPECTED_CLAIMS[name as AgentFault],
    begin: (world, chosen, random) =>
      begin(world, chosen, random, world.members.find((member) => !chosen.includes(member))!),
  };
}

async function runWithCron(world: DoctorWorld, host: Machine, hasCron: boolean): Promise<void> {
  for (let ms = 0; ms < BEGIN_MS + INCIDENT_MS; ms += CRON_MS) {
    await world.run(CRON_MS);
    if (hasCron) await askDoctor(world, host);
  }
}

async function askHistory(
  world: DoctorWorld,
  { agent }: Machine,
  beginAgeMs: number,
): Promise<ClusterHistory> {
  return (await world.until(agent.findHistory({ beginAgeMs, endAgeMs: 0, member: "" })))!;
}
