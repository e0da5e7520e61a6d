/** Formats the output of `serf deployed`. */
import { printableLine } from "../../base/printable.ts";
import type { Deployed, Deployment } from "../../deploy/model/inventory.ts";
import { deploymentText } from "../../deploy/model/labels.ts";
import { absentTexts } from "../../deploy/model/outcome.ts";
import type { RolloutView } from "../../deploy/model/progress.ts";
import { requesterText, runText, takenBackText, versionText } from "../../deploy/model/run_text.ts";
import { listNames } from "../../base/human_text.ts";
import { needsAttention, secretRows } from "../../report/secret_rows.ts";
import { columnize, nameCell } from "../output.ts";
import type { Paint } from "../paint.ts";
import { outputLines } from "./rollout_text.ts";

/** The maximum number of host names in a row, so that a large fleet fits on one screen. */
const NAMED_MAX = 4;

/** The maximum number of rows for one event's secrets. */
const SECRET_ROWS_MAX = 24;

export function deployedLines(deployed: Deployed, withHistory = false): string[] {
  const { deployments, rollouts, cut } = deployed;
  const rows = deployments.flatMap((each) => rowsOf(withHistory ? withIds(each) : each)).map((cells) =>
    cells.map(nameCell).join("|")
  );
  return [
    ...rows.length > 0 ? [columnize(rows)] : [],
    ...[
      ...rollouts.filter(({ end }) => end === undefined).map(rolloutLine),
      ...absentTexts(deployed),
      ...cut.length > 0
        ? [`Some event names on ${listNames(cut)} are not shown. To see one, run 'serf deployed NAME'`]
        : [],
    ].map((line) => printableLine(line)),
    ...deployments.flatMap(secretLines),
  ];
}

/** Only `serf rollback NAME PAYLOAD@ID` restores a build with its secrets, so users need the ID of every build. */
function withIds(deployment: Deployment): Deployment {
  if (deployment.secrets === undefined) return deployment;
  const runs = deployment.runs.map((run) =>
    run.files ? { ...run, label: `${run.version}@${run.files}` } : run
  );
  return { ...deployment, runs };
}

/** The rows are indented, so that a script which looks for an event's name finds only its versions. */
function secretLines({ name, secrets = [] }: Deployment): string[] {
  const all = secretRows(secrets);
  if (all.length === 0) return [];
  const rows = all.slice(0, SECRET_ROWS_MAX);
  // The text is added afterwards, because a tag filter can contain the `|` that separates columns.
  const heads = columnize(
    rows.map(({ file, members }) => `${nameCell(file)}|${nameCell(membersText(members))}|-`),
  );
  return [
    "",
    printableLine(`Secrets of ${name}:`),
    ...heads.split("\n").map((head, index) => `  ${head.slice(0, -1)}${printableLine(rows[index]!.text)}`),
    ...all.length > rows.length ? ["  To see the others, use -format=json"] : [],
    ...all.some(needsAttention) ? ["Run 'serf doctor' to see how to update these hosts"] : [],
  ];
}

/** For `-history`: why the last release was rolled back. */
export function takenBackLines({ name, lastRelease }: Deployment, paint: Paint): string[] {
  if (lastRelease?.failedRun === undefined) return [];
  const { version, label, failedRun } = lastRelease;
  return [
    "",
    printableLine(`${deploymentText(name, label ?? version)} ${takenBackText(failedRun)}`),
    ...outputLines(failedRun, paint),
  ];
}

function rowsOf({ name, runs, retained, withoutRun }: Deployment): string[][] {
  const isUnused = retained !== undefined && !runs.some(({ isRetained }) => isRetained);
  return [
    ...runs.map((
      run,
    ) => [
      name,
      versionText(run),
      membersText(run.members),
      runText(run) + (run.isTakenBack ? ". Taken back" : "") + (run.isRetained ? ". Retained" : "") +
      (run.areFilesGone ? ". No live host has its files" : ""),
    ]),
    ...isUnused ? [[name, retained.version || "(no payload)", "-", "Retained"]] : [],
    ...withoutRun.length > 0 ? [[name, "-", membersText(withoutRun), "no run so far"]] : [],
  ];
}

function membersText(members: readonly string[]): string {
  if (members.length <= NAMED_MAX) return members.join(", ");
  return `${members.slice(0, NAMED_MAX - 1).join(", ")} and ${members.length - NAMED_MAX + 1} others`;
}

function rolloutLine(view: RolloutView): string {
  const { name, version, label, done, total, waiting } = view;
  const head = `Rolling out ${deploymentText(name, label ?? version)} ${requesterText(view)}`;
  return `${head}${total === 0 ? "" : `: ${done} of ${total} done`}${waiting && `. ${waiting}`}`;
}
