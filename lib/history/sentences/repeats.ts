/** Describes recurring problems in the cluster history, such as handler failures and failed reloads. */
import { durationText } from "../../base/human_text.ts";
import { type EntryKind, lastMsOf } from "../entry.ts";
import { type Incident, isCertain } from "../schema.ts";
import { droppedRecordsText, droppedRunsText, missedText, skippedText } from "./losses.ts";
import {
  agentsText,
  clause,
  countOf,
  namesText,
  type Sentence,
  sentenceOf,
  seriesOf,
  subjectOf,
  timesText,
  type TimeText,
  togetherOf,
  untilText,
} from "./sentence.ts";

/** @param same the incidents of one kind and subject, from all agents. */
type Wording = (same: readonly Incident[], timeText: TimeText) => string;

const WORDINGS: Readonly<Partial<Record<EntryKind, Wording>>> = {
  "handler-failed": (same, timeText) => {
    // Old entries record one failure per minute, and don't count the rest.
    const times = timesText(same, timeText);
    const isExact = same.every(({ count }) => count !== undefined);
    const where = namesText(same.map(subjectOf));
    const atLeast = isExact || times === "" ? "" : " at least";
    return `The event handler \`${same[0]!.about}\` failed on ${where}${atLeast}${times}${reasonText(same)}`;
  },
  "reload-failed": (same, timeText) =>
    `A reload of the configuration failed on ${namesText(same.map(subjectOf))}${timesText(same, timeText)}` +
    `${reasonText(same)}`,
  "events-missed": missedText,
  "runs-dropped": (same, timeText) => `${droppedRunsText(same, timeText)}${reasonText(same)}`,
  "stream-dropped": droppedRecordsText,
  "conflict": (same, timeText) => {
    const { about, detail, witnesses } = same[0]!;
    const what = `${about} was used as a name by two hosts${detail === "" ? "" : `: ${detail}`}`;
    const reporters = namesText(same.flatMap(({ seenBy }) => seenBy));
    const text = same.some(isCertain)
      ? what
      : `Only ${reporters} of ${witnesses} members reported that ${what}`;
    return countOf(same) === 1 ? `${text}.` : `${text}. This was seen ${untilText(same, timeText)}.`;
  },
};

/** The length of each unit of {@linkcode durationText}, in milliseconds. */
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1e3, min: 6e4, h: 3.6e6, days: 8.64e7 };

export function tellRepeats(incidents: readonly Incident[], timeText: TimeText): Sentence[] {
  const repeats = incidents.filter(({ kind }) => Object.hasOwn(WORDINGS, kind));
  return [
    ...seriesOf(repeats, ({ kind, about }) => [kind, about]).map((same) =>
      sentenceOf(same, WORDINGS[same[0]!.kind]!(same, timeText), true)
    ),
    ...seriesOf(incidents.filter(({ kind }) => kind === "events-skipped"), ({ detail }) => detail)
      .map((same) => sentenceOf(same, skippedText(same), false)),
    ...seriesOf(incidents.filter(({ kind }) => kind === "reloaded"), ({ detail }) => detail)
      .map((same) => sentenceOf(same, reloadText(same, timeText), false)),
    ...tellPauses(incidents.filter(({ kind }) => kind === "paused"), timeText),
  ];
}

/** Returns the end of a sentence about failures, with their reason. A reason can be a question: `Did you mean ...?` */
export function reasonText(same: readonly Incident[]): string {
  const { detail } = same.reduce((a, b) => lastMsOf(b) >= lastMsOf(a) ? b : a);
  if (detail === "") return ".";
  const reason = detail.endsWith("?") ? detail : `${clause(detail)}.`;
  return same.some((other) => other.detail !== detail) ? `. Most recent reason: ${reason}` : `: ${reason}`;
}

function reloadText(same: readonly Incident[], timeText: TimeText): string {
  const names = same.map(subjectOf);
  const times = countOf(same) > new Set(names).size ? timesText(same, timeText) : "";
  return `A reload changed ${same[0]!.detail} on ${namesText(names)}${times}.`;
}

function tellPauses(pauses: readonly Incident[], timeText: TimeText): Sentence[] {
  const series = seriesOf(pauses, subjectOf);
  const repeated = series.filter((same) => countOf(same) > 1).map((same) => {
    const longest = same.reduce((a, b) => lengthOf(b) > lengthOf(a) ? b : a);
    const when = countOf([longest]) === 1 ? `, and ended at ${timeText(longest.atMs, same[0]!.atMs)}` : "";
    const what = pauseText(same, `was paused${timesText(same, timeText)}`);
    return sentenceOf(
      same,
      `${what} The longest pause lasted ${durationText(lengthOf(longest))}${when}.`,
      true,
    );
  });
  const single = togetherOf(series.filter((same) => countOf(same) === 1).flat(), () => "").map((group) => {
    const [shortest, longest] = [Math.min, Math.max].map((pick) =>
      durationText(pick(...group.map(lengthOf)))
    );
    const time = shortest === longest ? `for ${longest}` : `for ${shortest} to ${longest}`;
    return sentenceOf(group, pauseText(group, `did not run ${time}`), true);
  });
  return [...repeated, ...single];
}

function pauseText(pauses: readonly Incident[], what: string): string {
  const names = pauses.map(subjectOf);
  const process = new Set(names).size === 1 ? "its process was" : "their processes were";
  return `${agentsText(names)} ${what}: ${process} suspended or starved of CPU time.`;
}

/** Old entries record a pause's duration only as text. */
function lengthOf({ longestMs, detail }: Incident): number {
  const [figure, unit = ""] = detail.split(" ");
  return longestMs ?? (Number(figure) * UNITS_MS[unit]! || 0);
}
