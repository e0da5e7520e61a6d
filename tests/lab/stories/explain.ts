/** Tells what led to a wrong report. */
import type { StoryFault, TruthReport } from "./run.ts";
import type { TruthWorld } from "./world.ts";

/** What happened in this time before the report is shown, and what happened in `AFTER_MS` after it. */
const BEFORE_MS = 75_000;
const AFTER_MS = 15_000;
/** Equal events of several members in this time get one line, which names the first few. */
const WAVE_MS = 1_000;
const NAMED = 4;
const LOG_LINES = 12;

interface Line {
  readonly atMs: number;
  readonly text: string;
}

/**
 * In the order of time: what happened to the subject and the observer, the events of all members about the subject,
 * and what the observer logged about it.
 * @param faults the reports of one incident. The first is explained.
 */
export function explain(faults: readonly StoryFault[], report: TruthReport): string {
  const { atMs, observer, subject, story, harm, text } = faults[0]!;
  const isNear = (line: Pick<Line, "atMs">) => line.atMs > atMs - BEFORE_MS && line.atMs < atMs + AFTER_MS;
  const { world } = report;
  const log = world.logs[report.faults.indexOf(faults[0]!)] ?? [];
  const about = new RegExp(`\\b${subject}\\b`);
  // Each copy of a gossiped message has a line. The first one is enough.
  const logged = log.filter((line) => about.test(line)).filter(isNoRepetition).map((line) => ({
    atMs: 1_000 * Number.parseFloat(line),
    text: `    log of ${observer}: ${line.replace(/^\s*\S+ /, "")}`,
  }));
  const lines = [
    ...world.happenings.filter(({ names }) => names.includes(subject) || names.includes(observer)),
    ...waves(world, subject, observer),
    ...logged.filter((line) => line.atMs <= atMs + 1).slice(-LOG_LINES),
    { atMs, text: "WRONG" },
  ].filter(isNear).sort((a, b) => a.atMs - b.atMs);
  return [
    `${harm}: ${observer} ${text} (story ${story}, ${faults.length} reports)`,
    ...lines.map((line) => `${(line.atMs / 1_000).toFixed(3).padStart(9)} ${line.text}`),
  ].join("\n");
}

function isNoRepetition(line: string, index: number, lines: readonly string[]): boolean {
  return !lines[index - 1]?.endsWith(line.slice(line.indexOf(" ")));
}

function waves(world: TruthWorld, subject: string, observer: string): Line[] {
  const events = world.cluster.nodes.flatMap(({ name, events }) =>
    events.filter((event) => event.subject === subject && name !== subject).map((event) => ({
      ...event,
      name,
    }))
  ).sort((a, b) => a.atMs - b.atMs);
  const found: { readonly atMs: number; readonly type: string; readonly names: string[] }[] = [];
  for (const { atMs, type, name } of events) {
    const wave = found.findLast((each) => each.type === type);
    if (wave !== undefined && atMs - wave.atMs < WAVE_MS) wave.names.push(name);
    else found.push({ atMs, type, names: [name] });
  }
  return found.map(({ atMs, type, names }) => {
    const further = names.slice(NAMED);
    const more = further.length === 0 ? "" : ` and ${further.length} more`;
    const also = further.includes(observer) ? `, also ${observer}` : "";
    return { atMs, text: `  ${type} on ${names.slice(0, NAMED).join(", ")}${more}${also}` };
  });
}
