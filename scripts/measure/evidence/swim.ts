/**
 * Repeats two measurements of the SWIM paper: the time until the first member detects a crash, and the load of an idle
 * member.
 */
import { expectedDetectionPeriod, firstDetections, loadAtRest } from "../../../tests/lab/paper/swim.ts";
import { count, markdownTable, type Progress, quantile } from "../tables.ts";

const CRASHES = 1_000;
const CRASHED_MEMBERS = [16, 64, 128];
const LOAD_MEMBERS = [16, 256, 4_096];
const LOAD_PERIODS = 30;

/**
 * Runs both measurements. @returns a Markdown table about the detection of crashes, and one about the load of an idle
 * member.
 */
export function swimTables(progress: Progress): string {
  return `${detectionTable(progress)}\n\n${loadTable(progress)}`;
}

function detectionTable(progress: Progress): string {
  const rows = CRASHED_MEMBERS.map((members) => {
    const periods = firstDetections(1, members, CRASHES).sort((a, b) => a - b);
    const mean = periods.reduce((sum, period) => sum + period) / periods.length;
    progress(`${members} members: ${mean}`);
    return [
      count(members),
      mean.toFixed(3),
      expectedDetectionPeriod(members).toFixed(3),
      quantile(periods, 0.99),
      quantile(periods, 1),
      2 * members - 1,
    ];
  });
  return markdownTable(["members", "mean period", "expected", "99 %", "latest", "2n - 1"], rows);
}

function loadTable(progress: Progress): string {
  const rows = LOAD_MEMBERS.map((members) => {
    const { packets, bytes, pushPulls } = loadAtRest(1, members, LOAD_PERIODS);
    progress(`${members} members: ${packets}`);
    return [count(members), packets.toFixed(4), bytes.toFixed(1), pushPulls.toFixed(4)];
  });
  return markdownTable(["members", "datagrams", "their bytes", "push/pulls"], rows);
}
