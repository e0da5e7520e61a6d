/** Describes the health check failures, recoveries and agent drains in the cluster history. */
import { durationText } from "../../base/human_text.ts";
import type { Incident } from "../schema.ts";
import { reasonText } from "./repeats.ts";
import {
  countOf,
  endOf,
  namesText,
  type Sentence,
  sentenceOf,
  seriesOf,
  subjectOf,
  timesText,
  type TimeText,
  togetherOf,
} from "./sentence.ts";

export function tellChecks(incidents: readonly Incident[], timeText: TimeText): Sentence[] {
  const results = incidents.filter((each) => isFailure(each) || each.kind === "check-passed");
  const drains = incidents.filter(({ kind }) => kind === "drained" || kind === "undrained");
  const removals = incidents.filter(({ kind }) => kind === "service-removed" || kind === "service-vanished");
  return [
    ...seriesOf(results, (each) => [subjectOf(each), each.about])
      .map((same) => sentenceOf(same, checkText(same, timeText), same.some(isFailure))),
    ...togetherOf(removals, ({ kind, about }) => [kind, about]).map((group) => {
      const { kind, about } = group[0]!;
      const where = namesText(group.map(subjectOf));
      const text = kind === "service-removed"
        ? `The last check of the service \`${about}\` was removed on ${where}.`
        : `The service \`${about}\` disappeared after a restart on ${where}: no check had its tag any more.`;
      return sentenceOf(group, text, true);
    }),
    ...togetherOf(drains, ({ kind, about }) => [kind, about]).map((group) => {
      const { kind, about } = group[0]!;
      const what = `${about === "" ? "" : `of \`${about}\` `}${kind === "drained" ? "began" : "ended"}`;
      return sentenceOf(group, `A drain ${what} on ${namesText(group.map(subjectOf))}.`, false);
    }),
  ];
}

function isFailure({ kind }: Incident): boolean {
  return kind === "check-failed";
}

/** @param same the entries for one check on one agent, oldest first. */
function checkText(same: readonly Incident[], timeText: TimeText): string {
  const first = same[0]!;
  const check = `The check \`${first.about}\``;
  const where = `on ${subjectOf(first)}`;
  const failed = same.filter(isFailure);
  const passed = same.filter((each) => !isFailure(each));
  if (failed.length === 0) return `${check} passed again ${where}.`;
  const text = isFailure(first)
    ? `${check} failed ${where}${timesText(failed, timeText)}${reasonText(failed)}`
    : `${check} passed again ${where}. From ${timeText(failed[0]!.atMs, first.atMs)}, it failed${
      timesText(failed, timeText)
    }${reasonText(failed)}`;
  if (endOf(passed) < endOf(failed)) return text;
  return countOf(failed) === 1
    ? `${text} It passed again after ${durationText(endOf(passed) - endOf(failed))}.`
    : `${text} It last recovered at ${timeText(endOf(passed), first.atMs)}.`;
}
