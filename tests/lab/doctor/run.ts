/** One run of the doctor's campaign: a cluster with faults, one diagnosis, and the verdict. It depends on its seed only. */
import { shuffle } from "../../../lib/base/sampling.ts";
import type { Diagnosis } from "../../../lib/doctor/finding.ts";
import { hostOf } from "../../../lib/base/human_text.ts";
import type { Machine } from "./machine.ts";
import { judge, type Statement, type Truth, type Verdict } from "./judge.ts";
import { doctorPlanOf, type FaultName } from "./plan.ts";
import { DoctorWorld } from "./world.ts";
import { contradictionsOf } from "./contradictions.ts";

/** The time in which the cluster runs without faults. */
const HEALTHY_MS = 30_000;
/** The same with another cluster beside it. Clusters that people merge by accident are not new. */
const HEALTHY_BESIDE_OTHERS_MS = 300_000;
/** The time limit of the command. */
const DIAGNOSIS_MS_MAX = 9_500;

export interface DoctorTask {
  readonly seed: number;
  /** The kinds of faults to draw from. */
  readonly among: readonly FaultName[];
  /** @default {one to three} */
  readonly count?: number | undefined;
}

export interface DoctorOutcome extends Verdict {
  readonly seed: number;
  readonly faults: readonly FaultName[];
  /** The members with each fault. */
  readonly truths: readonly { readonly name: string; readonly members: readonly string[] }[];
  readonly size: number;
  /** The member at which the doctor was asked. */
  readonly askedAt: string;
  /** The findings, and then the notes. */
  readonly findings: readonly Statement[];
}

export async function runDoctor({ seed, among, count }: DoctorTask): Promise<DoctorOutcome> {
  const plan = doctorPlanOf(seed, among, count);
  const world = new DoctorWorld({ ...plan, hasServices: true });
  await world.form();
  const hasOthers = plan.faults.some(({ expected }) => expected.needsOthers);
  if (hasOthers) await world.form(world.spares);
  world.beginEvents();
  await world.run(hasOthers ? HEALTHY_BESIDE_OTHERS_MS : HEALTHY_MS);
  const cast = [...world.members];
  shuffle(cast, world.random("cast"));
  const truths: Truth[] = [];
  for (const { name, expected, begin, hosts, beginMs } of plan.faults) {
    const chosen = cast.splice(0, hosts);
    const random = world.random(name);
    world.later(beginMs, () => {
      const changed = begin(world, chosen, random, cast.at(-1)!) ?? chosen;
      truths.push({ name, expected, members: changed.map((member) => member.name) });
    });
  }
  await world.run(plan.faultyMs);
  const alone = truths.find(({ expected }) => expected.isAlone);
  const observer = alone === undefined ? cast[0]! : world.named(alone.members[0]!);
  const findings = statementsOf(await askDoctor(world, observer)).map((finding) => withNames(finding, world));
  return {
    seed,
    faults: plan.faults.map(({ name }) => name),
    truths: truths.map(({ name, members }) => ({ name, members })),
    size: plan.size,
    askedAt: observer.name,
    findings,
    ...judge(findings, [...truths, missedEvents(world)]),
  };
}

/** Many faults can cost a host an event. That is no fault of its own, but a finding about it is true. */
export function missedEvents({ members }: DoctorWorld): Truth {
  const all = new Set(members.flatMap(({ notified }) => [...notified]));
  return {
    name: "missed-events",
    expected: {
      what: "a host has not run an event that another one has run",
      right: [],
      alsoTrue: ["events-missed"],
      about: "host",
    },
    members: members.filter(({ notified }) => notified.size < all.size).map(({ name }) => name),
  };
}

/** @returns undefined if the command `serf doctor` would have given up. @throws {Error} for a contradiction. */
export async function askDoctor(world: DoctorWorld, { agent }: Machine): Promise<Diagnosis | undefined> {
  const diagnosis = await world.until(agent.diagnose(false), DIAGNOSIS_MS_MAX);
  const [wrong] = diagnosis === undefined ? [] : contradictionsOf(diagnosis);
  if (wrong !== undefined) throw new Error(`A finding does not fit its evidence: ${JSON.stringify(wrong)}`);
  return diagnosis;
}

/** The note `service-reduced` only repeats the member list, and gives no cause. So it is not judged. */
function statementsOf(diagnosis: Diagnosis | undefined): Statement[] {
  const { findings = [], remarks = [] } = diagnosis ?? {};
  const notes = remarks.filter(({ code }) => code !== "service-reduced");
  return [...findings, ...notes.map((remark) => ({ ...remark, evidence: [] }))];
}

/** Replaces the addresses among the accused by the names of the hosts that have them. */
function withNames(finding: Statement, { machines }: DoctorWorld): Statement {
  const nameOf = (member: string) =>
    machines.find(({ address }) => address.host === hostOf(member))?.name ?? member;
  return { ...finding, members: finding.members.map(nameOf) };
}
