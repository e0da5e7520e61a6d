/** Finds agents whose clock, timing settings or release differ from the rest of the cluster. */
import { isSupported, OLDEST_SUPPORTED } from "../../version.ts";
import type { ReportIndex } from "../report_index.ts";
import { type Difference, findDifference } from "../difference.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import { durationText, listNames } from "../../base/human_text.ts";

/**
 * The reports in a diagnosis are written within seconds of each other, so a gap above this means that a clock is wrong.
 */
const CLOCK_MS_MAX = 60_000;
/** The maximum number of lines in the evidence of a finding. */
const VERSIONS_MAX = 8;

export function wrongClocks(facts: ReportIndex): Finding[] {
  const known = facts.reports.filter(({ writtenAtMs }) => writtenAtMs > 0);
  const times = known.map(({ writtenAtMs }) => writtenAtMs).sort((a, b) => a - b);
  const rightMs = times[times.length >> 1]!;
  const isRight = ({ writtenAtMs }: AgentReport) => Math.abs(writtenAtMs - rightMs) <= CLOCK_MS_MAX;
  const right = known.filter(isRight);
  const wrong = known.filter((report) => !isRight(report));
  if (wrong.length === 0) return [];
  const advice =
    "Enable time synchronization on each host with `timedatectl`. Clock skew causes wrong timestamps in logs and the history.";
  // Without a majority, nobody knows which clock is right.
  if (right.length <= wrong.length) {
    const names = known.map(({ name }) => name);
    return [{
      code: "clock-wrong",
      severity: "warning",
      text: `The clocks of ${listNames(names)} differ by ${names.length > 2 ? "up to " : ""}${
        durationText(times.at(-1)! - times[0]!)
      }.`,
      evidence: ["There is no majority among the agents, so it is unclear which clocks are right."],
      advice,
      members: names,
    }];
  }
  const errorMs = ({ writtenAtMs }: AgentReport) => Math.abs(writtenAtMs - rightMs);
  return wrong.sort((a, b) => errorMs(b) - errorMs(a)).map(({ name, writtenAtMs }) => {
    const offsetMs = writtenAtMs - rightMs;
    return {
      code: "clock-wrong",
      severity: "warning",
      text: `The clock of ${facts.describe(name)} is ${durationText(Math.abs(offsetMs))} ${
        offsetMs > 0 ? "ahead" : "behind"
      }.`,
      evidence: [`It was compared with the clocks of ${listNames(right.map((report) => report.name))}.`],
      advice,
      members: [name],
    };
  });
}

interface Timing {
  readonly subject: string;
  /** Returns 0 or undefined if the agent does not report it. */
  valueIn(report: AgentReport): number | undefined;
  textOf(value: number): string;
}

const TIMINGS: readonly Timing[] = [
  { subject: "The probe timeout", valueIn: ({ probeTimeoutMs }) => probeTimeoutMs, textOf: durationText },
  { subject: "The probe interval", valueIn: ({ timings }) => timings?.probeIntervalMs, textOf: durationText },
  {
    subject: "The gossip interval",
    valueIn: ({ timings }) => timings?.gossipIntervalMs,
    textOf: durationText,
  },
  { subject: "`suspicion_mult`", valueIn: ({ timings }) => timings?.suspicionMult, textOf: String },
  { subject: "`gossip_nodes`", valueIn: ({ timings }) => timings?.gossipNodes, textOf: String },
];
/** Enough for two profiles that differ in every timing. */
const EVIDENCE_MAX = 2 * TIMINGS.length;

/** Compares the timings of the agents, and reports each agent that differs from the majority. */
export function otherTimings({ reports }: ReportIndex): Finding[] {
  const names: string[] = [];
  let hasMajority = true;
  for (const timing of TIMINGS) {
    // Skip agents that already differ. They could form a false majority for the next timing.
    const difference = differenceIn(timing, reports.filter(({ name }) => !names.includes(name)));
    if (difference === undefined) continue;
    names.push(...difference.members);
    hasMajority &&= difference.hasMajority;
  }
  if (names.length === 0) return [];
  return [{
    code: "timings-differ",
    severity: "warning",
    text: !hasMajority
      ? `${listNames(names)} do not have the same timings.`
      : `${listNames(names)} ${
        names.length === 1 ? "has" : "have"
      } different timings from the other members.`,
    evidence: TIMINGS.flatMap((timing) => evidenceOf(timing, reports)).slice(0, EVIDENCE_MAX),
    advice: "Set the same `profile` and the same timings on all members. Otherwise, some agents suspect " +
      "healthy members, and others notice failures late.",
    members: names,
  }];
}

function differenceIn({ valueIn }: Timing, reports: readonly AgentReport[]): Difference<number> | undefined {
  return findDifference(reports.filter(valueIn), (report) => valueIn(report)!);
}

function evidenceOf(timing: Timing, reports: readonly AgentReport[]): string[] {
  const groups = differenceIn(timing, reports)?.groups ?? [];
  return groups.map(({ value, names }) =>
    `${timing.subject} is ${timing.textOf(value)} on ${listNames(names)}.`
  );
}

/** Finds agents whose release is too old to share a cluster with this one. */
export function unsupportedVersions({ reports }: ReportIndex): Finding[] {
  // The report that the client builds for a HashiCorp agent has no version.
  const old = reports.filter(({ version }) => version !== "" && !isSupported(version));
  if (old.length === 0) return [];
  const namesOf = (some: readonly AgentReport[]) => some.map(({ name }) => name).sort();
  return [{
    code: "version-unsupported",
    severity: "warning",
    text:
      `${listNames(namesOf(old))} ${
        old.length === 1 ? "runs" : "run"
      } a version before ${OLDEST_SUPPORTED}, ` +
      "so deployments and this diagnosis may not work there.",
    evidence: Array.from(
      Map.groupBy(old, ({ version }) => version),
      ([version, same]) => `Version ${version} is running on ${listNames(namesOf(same))}.`,
    ).slice(0, VERSIONS_MAX),
    advice: "Upgrade and restart the agents on these hosts.",
    members: namesOf(old),
  }];
}
