/**
 * Describes the events that agents missed or failed to deliver. Events from the same sender are summarized in one
 * sentence.
 */
import { type LossKind, lostText } from "../../report/loss_report.ts";
import { ARRIVED_LATE } from "../entry.ts";
import type { Incident } from "../schema.ts";
import { agentsText, countOf, endOf, lastTimeText, namesText, subjectOf, type TimeText } from "./sentence.ts";

/** @param same the incidents with the same kind and sender, from all agents. Likewise in the functions below. */
export function missedText(same: readonly Incident[], timeText: TimeText): string {
  const missed = same.filter(({ detail }) => detail !== ARRIVED_LATE);
  const late = countOf(same) - countOf(missed);
  if (missed.length === 0) {
    return `Missed user events${fromText(same, "from")} arrived late at ${namesText(same.map(subjectOf))}.`;
  }
  const after = late === 0 ? "" : ` ${late >= countOf(missed) ? "All" : "Some"} of them arrived late.`;
  return `${lossText(missed, "missed", "from", timeText)}.${after}`;
}

/** @param same incidents with the same cause. */
export function skippedText(same: readonly Incident[]): string {
  const agents = agentsText(same.map(subjectOf));
  return same[0]!.detail === "left"
    ? `${agents} skipped the user events sent since leaving the cluster, because \`rejoin_after_leave\` is not set.`
    : `${agents} skipped the user events sent before startup, because the snapshot did not record which had been handled.`;
}

export function droppedRunsText(same: readonly Incident[], timeText: TimeText): string {
  return lossText(same, "dropped", "for events from", timeText);
}

export function droppedRecordsText(same: readonly Incident[], timeText: TimeText): string {
  return `${lossText(same, "dropped", "from", timeText)}, because RPC clients read too slowly.`;
}

/** Several agents can lose the same event, so their counts are not added. */
function lossText(same: readonly Incident[], verb: string, link: string, timeText: TimeText): string {
  const { kind, atMs } = same[0]!;
  const counts = [...Map.groupBy(same, subjectOf).values()].map(countOf);
  const most = Math.max(...counts);
  const upTo = most === Math.min(...counts) ? "" : "up to ";
  const what = `${counts.length > 1 ? "each " : ""}${verb} ${upTo}${lostText(kind as LossKind, most)}`;
  const until = endOf(same) - atMs < 1_000 ? "" : ` ${lastTimeText(same, timeText)}`;
  return `${agentsText(same.map(subjectOf))} ${what}${fromText(same, link)}${until}`;
}

function fromText(same: readonly Incident[], link: string): string {
  return same[0]!.about === "" ? "" : ` ${link} ${same[0]!.about}`;
}
