/** What happens in a run of the doctor's campaign. The plan depends only on the seed and on the kinds of faults. */
import { shuffle } from "../../../lib/base/sampling.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { drawMs } from "../stories/draw.ts";
import type { ExpectedFindings } from "./expected.ts";
import { FAULT_LIST } from "./fault_list.ts";
import { type BeginFault, FAULTS } from "./faults.ts";
import { SERVICE_FAULT_LIST } from "./service_fault_list.ts";
import { SERVICE_FAULTS } from "./service_faults.ts";

export type FaultName = keyof typeof FAULT_LIST | keyof typeof SERVICE_FAULT_LIST;

const EXPECTED: Readonly<Record<FaultName, ExpectedFindings>> = { ...FAULT_LIST, ...SERVICE_FAULT_LIST };
const BEGIN: Readonly<Record<FaultName, BeginFault>> = { ...FAULTS, ...SERVICE_FAULTS };
export const KNOWN_FAULTS = Object.keys(EXPECTED) as FaultName[];

const FAULTS_MAX = 3;
/** The number of hosts that a fault changes. */
const HOSTS = { host: 1, link: 2, group: 3 } as const;
/** More members than this have no fault, so that the doctor has somebody to ask. */
const HEALTHY_MIN = 4;
const SIZE_MIN = 6;
const SIZE_MAX = 14;
/** The time from the first fault until somebody asks the doctor. */
const FAULTY_MS_MIN = 90_000;
const FAULTY_MS_MAX = 600_000;
/** Every fault begins within this part of that time. */
const BEGIN_SHARE = 0.3;
/** Faults that need an encrypted cluster. Other clusters are sometimes encrypted too. */
const KEY_FAULTS: readonly FaultName[] = ["no-key", "wrong-key"];

export interface PlannedFault {
  readonly name: FaultName;
  readonly expected: ExpectedFindings;
  readonly begin: BeginFault;
  /** The number of hosts that the fault changes. */
  readonly hosts: number;
  /** Milliseconds after the cluster has settled. */
  readonly beginMs: number;
}

export interface DoctorPlan {
  readonly seed: number;
  readonly size: number;
  readonly isEncrypted: boolean;
  readonly faults: readonly PlannedFault[];
  /** Milliseconds from the settled cluster until the doctor is asked. */
  readonly faultyMs: number;
}

/**
 * Draws one to three faults.
 * @param among the kinds of faults to draw from.
 * @param count the number of faults. @default {random}
 */
export function doctorPlanOf(seed: number, among: readonly FaultName[], count?: number): DoctorPlan {
  const random = new SeededRandom(seed, "doctor: plan");
  const wanted = 1 + random.below(FAULTS_MAX);
  const drawn = [...among];
  shuffle(drawn, random);
  const canMix = drawn.filter((name) => EXPECTED[name].isAlone !== true);
  const many = count ?? wanted;
  const names = (many === 1 ? drawn : canMix).slice(0, many);
  const faultyMs = drawMs(random, FAULTY_MS_MIN, FAULTY_MS_MAX);
  const faults = names.map((name): PlannedFault => ({
    name,
    expected: EXPECTED[name],
    begin: BEGIN[name],
    hosts: HOSTS[EXPECTED[name].about],
    beginMs: random.uniform() * BEGIN_SHARE * faultyMs,
  }));
  const changed = faults.reduce((sum, { hosts }) => sum + hosts, 0);
  const size = SIZE_MIN + random.below(SIZE_MAX - SIZE_MIN + 1);
  const isEncrypted = random.below(4) === 0 || names.some((name) => KEY_FAULTS.includes(name));
  return { seed, size: Math.max(size, changed + HEALTHY_MIN), isEncrypted, faults, faultyMs };
}
