/**
 * Describes the problems that `serf doctor` recorded in the history. Repeated reports of the same problem are combined
 * into one sentence, even if they come from different agents.
 */
import { HANDLER_PREFIX } from "../../base/recognized_texts.ts";
import type { FindingCode } from "../../doctor/finding.ts";
import { durationText } from "../../base/human_text.ts";
import { type EntryKind, lastMsOf } from "../entry.ts";
import { namesMember, problemId } from "../problem_id.ts";
import { LEARNING_MS } from "../reports.ts";
import type { Incident, Split } from "../schema.ts";
import {
  clause,
  countOf,
  endOf,
  namesText,
  type Sentence,
  sentenceOf,
  subjectOf,
  type TimeText,
} from "./sentence.ts";

/** Maps each finding code to the incident kinds that make it redundant, if they are about the same member. */
const SAME_AS: Readonly<Partial<Record<FindingCode, readonly (EntryKind | "split")[]>>> = {
  "handler-failed": ["handler-failed"],
  "check-failing": ["check-failed"],
  "service-down": ["check-failed"],
  "check-flapping": ["check-failed"],
  "reload-failed": ["reload-failed"],
  "events-missed": ["events-missed"],
  "runs-dropped": ["runs-dropped"],
  "stream-dropped": ["stream-dropped"],
  "name-conflict": ["conflict"],
  "process-paused": ["paused"],
  "process-stuck": ["paused"],
  "process-restarts": ["started", "failed"],
  "process-ended": ["failed", "stopped"],
  "member-failed": ["failed", "split"],
  "host-unreachable": ["failed", "split"],
  "partition": ["split"],
  "isolated": ["split"],
};
/** A finding can refer to something that happened up to this long before the diagnosis. */
const LOOK_BACK_MS = 3_600_000;

/** An incident, or one member's part in a split. */
interface Fact {
  readonly kind: EntryKind | "split";
  readonly about: string;
  readonly name: string;
  readonly atMs: number;
  readonly lastMs: number;
}

export function tellProblems(
  incidents: readonly Incident[],
  splits: readonly Split[],
  timeText: TimeText,
): Sentence[] {
  const entries = incidents.filter(({ kind }) => kind === "problem" || kind === "solved");
  const facts = Map.groupBy(factsOf(incidents, splits), ({ kind }) => kind);
  return [...Map.groupBy(entries, ({ about, detail }) => problemId(about, detail)).values()]
    // On its own, a `solved` entry only shows when someone reran the doctor, not when the problem ended.
    .filter((same) => same.some(isFound) && !isToldOtherwise(same, facts))
    .map((same) => sentenceOf(same, problemText(same, timeText), true));
}

function isFound({ kind }: Incident): boolean {
  return kind === "problem";
}

function factsOf(incidents: readonly Incident[], splits: readonly Split[]): Fact[] {
  return [
    ...incidents.map((incident) => ({ ...incident, name: subjectOf(incident), lastMs: lastMsOf(incident) })),
    ...splits.flatMap(({ atMs, endMs = Infinity, sides }) =>
      sides.flat().map((name): Fact => ({ kind: "split", about: "", name, atMs, lastMs: endMs }))
    ),
  ];
}

/** True if another sentence already covers this finding. See {@linkcode SAME_AS}. */
function isToldOtherwise(same: readonly Incident[], facts: ReadonlyMap<string, readonly Fact[]>): boolean {
  const { about: code, detail: text, atMs } = same[0]!;
  if (!Object.hasOwn(SAME_AS, code)) return false;
  const endMs = endOf(same) + LEARNING_MS;
  return SAME_AS[code as FindingCode]!.some((kind) =>
    facts.get(kind)?.some((fact) =>
      fact.lastMs >= atMs - LOOK_BACK_MS && fact.atMs <= endMs && namesMember(text, fact.name) &&
      (kind !== "handler-failed" && kind !== "check-failed" || namesSubject(text, fact))
    )
  );
}

/** Findings identify a handler by its event, which incidents don't record, so they match any handler's failure. */
function namesSubject(text: string, { about }: Fact): boolean {
  return text.startsWith(HANDLER_PREFIX) || text.includes(`\`${about}\``);
}

/** @param same all entries for one finding, oldest first. */
function problemText(same: readonly Incident[], timeText: TimeText): string {
  const { atMs, detail } = same[0]!;
  const doctor = `\`serf doctor\` on ${namesText(same.map(subjectOf))}`;
  const found = same.filter(isFound);
  const solved = same.filter((each) => !isFound(each));
  const times = Math.max(...Map.groupBy(found, subjectOf).values().map(countOf));
  const isOver = endOf(solved) >= endOf(found);
  const what = `${doctor} found: ${clause(detail)}.`;
  if (times === 1) {
    return isOver ? `${what} It was gone ${durationText(endOf(solved) - atMs)} later.` : what;
  }
  const end = isOver ? "and it was gone at" : "most recently at";
  return `${what} This finding appeared ${times} times, ${end} ${timeText(endOf(same), atMs)}.`;
}
