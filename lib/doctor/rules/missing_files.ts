/**
 * Finds hosts that cannot download the files they need to catch up on a deployment. Also finds files that no longer
 * exist on any host.
 */
import { NO_FILE_SOURCE, NO_SECRET_SOURCE } from "../../base/recognized_texts.ts";
import { advise } from "../advice.ts";
import { installationOn } from "../causes/host_faults.ts";
import type { Finding, Remark } from "../finding.ts";
import type { AwaitedReport } from "../../report/deployments.ts";
import type { KeptSet } from "../../report/installations.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText } from "../../base/human_text.ts";

/** Limits the number of reported sets, because their names come from other members. */
const SETS_MAX = 16;

interface LostSet extends KeptSet {
  /** The hosts that should have it. */
  readonly members: string[];
  /** Such as `No live member has the files of ...`. */
  readonly text: string;
}

/** A host that the survey shows to be waiting for a secret has its own finding. */
export function missingFiles(facts: ReportIndex): Finding[] {
  const isTold = (member: string, { name, failure }: AwaitedReport) =>
    failure.startsWith(NO_SECRET_SOURCE) &&
    facts.facts.deployments?.find((each) => each.name === name)?.secrets
      ?.some(({ state, members }) => state === "waiting" && members.includes(member));
  return facts.reports.flatMap(({ name: member, writtenAtMs, awaitedFiles = [] }) =>
    awaitedFiles.filter((each) => !isTold(member, each)).map(({ name, atMs, failure }): Finding => ({
      code: "files-missing",
      severity: "warning",
      text: `${facts.describe(member)} lacks the files of the retained event \`${name}\`: ${
        failure.replace(/\.$/, "")
      }.`,
      evidence: [
        `It has been trying to fetch them for ${
          durationText(Math.max(0, writtenAtMs - atMs))
        }, and will keep trying.`,
      ],
      advice: awaitedAdvice(member, failure),
      members: [member],
    }))
  );
}

function awaitedAdvice(member: string, failure: string): string {
  if (failure.startsWith(NO_SECRET_SOURCE)) {
    return advise`Start a host that has the secret, or send ${member} its own copy with \`-node\` and \`-file\`.`;
  }
  return failure.startsWith(NO_FILE_SOURCE)
    ? "Start a host that has the files, or roll out again with `-retain -file`. If you restored this host from a " +
      'backup, follow "Restore an application\'s only host" in docs/backup.md.'
    : advise`Free up space on ${member}, or repair its disk. It will then catch up automatically.`;
}

/** A host that already waits for these files has its own finding. */
export function lostFiles(facts: ReportIndex): Finding[] {
  const awaited = new Set(
    facts.reports.flatMap(({ awaitedFiles = [] }) => awaitedFiles.map(({ name }) => name)),
  );
  return lostSets(facts).filter(({ name, isRetained }) => isRetained && !awaited.has(name)).map((set) => ({
    code: "files-missing",
    severity: "warning",
    text: `${set.text}, which is retained.`,
    evidence: ["New hosts cannot install this version, and you will not be able to roll back to it."],
    advice: "Roll out this version again with `-retain -file`.",
    members: set.members,
  }));
}

export function lostWaysBack(facts: ReportIndex): Remark[] {
  return lostSets(facts).filter(({ isRetained }) => !isRetained).map(({ text, members }) => ({
    code: "way-back-lost",
    text:
      `${text}, so a rollback to it would fail. To return to that version, roll it out with -retain -file.`,
    members,
  }));
}

function lostSets(facts: ReportIndex): LostSet[] {
  const all = facts.reports.flatMap(({ name: member, keptSets = [] }) =>
    keptSets.map((set) => ({ ...set, member }))
  );
  return [...Map.groupBy(all, ({ files }) => files).values()].flatMap((same) => {
    const set = same.find(({ isRetained }) => isRetained) ?? same[0]!;
    const reports = hostsOf(facts, set.name).map((member) => facts.reportOf(member));
    // An agent reports only two of its file sets.
    const mayHaveIt = (report: AgentReport) =>
      (installationOn(report, set.name)?.takesFiles ?? true) && !same.some(({ member }) =>
        member === report.name
      ) &&
      !report.keptSets?.some(({ name, isPresent }) => name === set.name && !isPresent);
    if (same.some(({ isPresent }) => isPresent) || reports.some((report) => report && mayHaveIt(report))) {
      return [];
    }
    const who = reports.includes(undefined) ? "None of the members that were asked" : "No live member";
    const text = `${who} has the files of \`${`${set.name} ${set.version}`.trim()}\``;
    return { ...set, text, members: same.map(({ member }) => member).sort() };
  }).slice(0, SETS_MAX);
}

/** The live members that have run this event. */
function hostsOf({ facts }: ReportIndex, name: string): string[] {
  return facts.deployments?.find((each) => each.name === name)?.runs.flatMap(({ members }) => members) ?? [];
}
