/** Describes member failures and recoveries in the cluster history. */
import { durationText } from "../../base/human_text.ts";
import { isAlive, lastMsOf } from "../entry.ts";
import { SPREAD_MS } from "../reports.ts";
import { type ClusterHistory, type Incident, isCertain } from "../schema.ts";
import {
  lastTimeText,
  namesText,
  type Sentence,
  sentenceOf,
  seriesOf,
  subjectOf,
  timesText,
  type TimeText,
  togetherOf,
  type Told,
} from "./sentence.ts";

/** @param incidents the incidents in `history` that no other sentence covers. */
export function tellFailures(
  incidents: readonly Incident[],
  history: ClusterHistory,
  timeText: TimeText,
): Told {
  const { witnesses, silent } = history;
  const loner = witnesses.length + silent.length === 1 ? witnesses[0]?.name : undefined;
  const failures = incidents.filter(({ kind }) => kind === "failed");
  const { backs, earlyReturns } = returnsOf(incidents);
  const series = seriesOf(failures.filter(isCertain), ({ about }) => about);
  const wasRunning = runningTest(history, backs);
  const unreachable = series.filter((same) => same.every(wasRunning));
  const real = series.filter((same) => !unreachable.includes(same));
  const single = real.filter((same) => same.length === 1).flat();
  const returns = single.flatMap((failure) => {
    const back = backs.get(failure);
    return back?.kind === "returned" ? [{ atMs: back.atMs, back, awayMs: back.atMs - failure.atMs }] : [];
  });
  const lost = loner === undefined ? [] : lastFailures(single.filter((failure) => !backs.has(failure)));
  const lastSigns = new Map(history.incidents.map((incident) => [subjectOf(incident), incident]));
  const sentences = [
    ...unreachable.map((same) => tellUnreachable(same, backs, timeText)),
    ...real.filter((same) => same.length > 1).map((same) => tellFlapping(same, backs, timeText)),
    ...lost.length === 0 ? [] : [tellLost(loner!, lost)],
    ...togetherOf([...new Set(single).difference(new Set(lost))], () => "").map((group) =>
      tellFailed(group, lastSigns)
    ),
    ...togetherOf(returns, () => "").map((group) =>
      tellReturned(group.map(({ back }) => back), group.map(({ awayMs }) => awayMs))
    ),
    ...togetherOf(earlyReturns, () => "").map((group) => tellReturned(group, [])),
    ...tellDoubts(failures.filter((failure) => !isCertain(failure)), timeText),
  ];
  return { sentences, untold: incidents.filter(({ kind }) => kind !== "failed" && kind !== "returned") };
}

/** Finds the incident that ends each failure, and the returns of members that failed before the period began. */
function returnsOf(
  incidents: readonly Incident[],
): { readonly backs: ReadonlyMap<Incident, Incident>; readonly earlyReturns: readonly Incident[] } {
  const backs = new Map<Incident, Incident>();
  const earlyReturns: Incident[] = [];
  const open = new Map<string, Incident[]>();
  for (const incident of incidents) {
    const { kind, about } = incident;
    if (kind === "failed" && open.has(about)) open.get(about)!.push(incident);
    else if (kind === "failed") open.set(about, [incident]);
    if (!isAlive(kind)) continue;
    if (kind === "returned" && !open.has(about) && isCertain(incident)) earlyReturns.push(incident);
    for (const failure of open.get(about) ?? []) backs.set(failure, incident);
    open.set(about, []);
  }
  return { backs, earlyReturns };
}

/** Returns a predicate that is true if a failed member returned, and its own history shows that it kept running. */
function runningTest(
  { witnesses, incidents }: ClusterHistory,
  backs: ReadonlyMap<Incident, Incident>,
): (failure: Incident) => boolean {
  const gaps = Map.groupBy(
    incidents.filter(({ kind }) => kind === "started" || kind === "paused"),
    subjectOf,
  );
  return (failure) => {
    const { about, atMs } = failure;
    const back = backs.get(failure);
    const witness = witnesses.find(({ name }) => name === about);
    return back?.kind === "returned" && witness !== undefined &&
      witness.beginMs - witness.clockAheadMs <= atMs &&
      !gaps.get(about)?.some((gap) => lastMsOf(gap) >= atMs - SPREAD_MS && gap.atMs <= back.atMs + SPREAD_MS);
  };
}

function tellUnreachable(
  same: readonly Incident[],
  backs: ReadonlyMap<Incident, Incident>,
  timeText: TimeText,
): Sentence {
  const first = same[0]!;
  const returns = same.map((failure) => backs.get(failure)!);
  const time = same.length === 1
    ? ` for ${durationText(returns[0]!.atMs - first.atMs)}`
    : timesText(same, timeText);
  const text =
    `${first.about} was marked as failed${time}, but its agent kept running: the others could not reach it.`;
  return sentenceOf([...same, ...returns], text, true);
}

function tellFlapping(
  same: readonly Incident[],
  backs: ReadonlyMap<Incident, Incident>,
  timeText: TimeText,
): Sentence {
  const end = backs.has(same.at(-1)!) ? "returned each time" : "did not return the last time";
  const returns = same.flatMap((failure) => backs.get(failure) ?? []).filter(({ kind }) =>
    kind === "returned"
  );
  const text = `${same[0]!.about} failed${timesText(same, timeText)}, and ${end}.`;
  return sentenceOf([...same, ...returns], text, true);
}

/** Returns the final burst of failures in quick succession, or nothing if that burst is a single failure. */
function lastFailures(failures: readonly Incident[]): Incident[] {
  const sorted = failures.toSorted((a, b) => a.atMs - b.atMs);
  const first = sorted.findLastIndex(({ atMs }, i) => i === 0 || atMs - sorted[i - 1]!.atMs > SPREAD_MS);
  return sorted.length - first > 1 ? sorted.slice(first) : [];
}

/** Describes a sole witness losing several members at once. Its own network may be the cause. */
function tellLost(loner: string, failures: readonly Incident[]): Sentence {
  const text =
    `${loner} lost contact with ${namesText(failures.map(subjectOf))}, and now cannot reach any member: ` +
    "it is cut off from them, or they have all failed.";
  return sentenceOf(failures, text, true);
}

/** @param lastSigns the last incident of each member. */
function tellFailed(group: readonly Incident[], lastSigns: ReadonlyMap<string, Incident>): Sentence {
  const names = namesText(group.map(subjectOf));
  // During a partition, only one side responds, and it cannot tell whether the other side is cut off or down.
  const canBeSplit = group.length > 1 && group.every((failure) => lastSigns.get(failure.about) === failure);
  const doubt = canBeSplit ? ", or a network partition cut them off" : "";
  return sentenceOf(group, `${names} failed${doubt}.`, true);
}

/** @param awayMs how long each member was away; empty if that is unknown. */
function tellReturned(group: readonly Incident[], awayMs: readonly number[]): Sentence {
  const times = new Set(awayMs.map(durationText));
  const after = times.size === 1 ? ` after ${[...times][0]}` : "";
  return sentenceOf(group, `${namesText(group.map(subjectOf))} returned${after}.`, false);
}

/** Describes failures that lack a majority of witnesses. These say as much about the witnesses as about the member. */
function tellDoubts(failures: readonly Incident[], timeText: TimeText): Sentence[] {
  const byReporters = seriesOf(failures, ({ seenBy }) => seenBy.toSorted());
  const isAboutOne = (same: readonly Incident[]) => same.every(({ about }) => about === same[0]!.about);
  const aboutOne = byReporters.filter(isAboutOne).flat().sort((a, b) => a.atMs - b.atMs);
  const groups = [
    ...byReporters.filter((same) => !isAboutOne(same)),
    ...seriesOf(aboutOne, ({ about }) => about),
  ];
  return groups.map((same) => {
    const reporters = same.flatMap(({ seenBy }) => seenBy);
    const names = same.map(subjectOf);
    const witnesses = same.reduce((most, { witnesses }) => Math.max(most, witnesses), 0);
    const who = 2 * new Set(reporters).size > witnesses
      ? `A few of ${witnesses} members at a time`
      : `Only ${namesText(reporters)} of ${witnesses} members`;
    const isRepeated = new Set(names).size < same.length;
    const times = isRepeated ? `, ${same.length} times ${lastTimeText(same, timeText)}` : "";
    return sentenceOf(same, `${who} reported that ${namesText(names)} failed${times}.`, true);
  });
}
