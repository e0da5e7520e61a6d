/** Converts the history recorded by the agents into timeline entries. */
import { type EntryKind, lastMsOf, OTHER_NAMES } from "../history/entry.ts";
import { isEvent } from "../history/event_share.ts";
import { SPREAD_MS } from "../history/reports.ts";
import { type ClusterHistory, type Incident, isCertain } from "../history/schema.ts";
import { subjectOf } from "../history/sentences/sentence.ts";
import { tellHistory } from "../history/story.ts";
import { eventName } from "../history/tally.ts";
import {
  ACTIVITIES_MAX,
  type Activity,
  type ActivityKind,
  isMessage,
  MERGE_MS,
  withActivity,
} from "./activity.ts";
import { clockText } from "./format.ts";

/** The incidents that the page also receives as events. All others become sentences. */
const KINDS: Readonly<Partial<Record<EntryKind, ActivityKind>>> = {
  joined: "join",
  returned: "join",
  failed: "fail",
  left: "leave",
  removed: "reap",
};

/**
 * Merges a history into the timeline. Within the period that it covers, the history replaces the changes that the page
 * recorded. Tag changes are kept because the history omits them, and received user events are kept for their payloads.
 * @param list the newest first.
 * @param self the name of the agent that serves the page.
 * @param nextId returns a number for a new entry.
 */
export function withHistory(
  list: readonly Activity[],
  history: ClusterHistory,
  self: string,
  nextId: () => number,
): readonly Activity[] {
  const { writtenAtMs, witnesses } = history;
  const beginMs = Math.min(...witnesses.map(({ beginMs, clockAheadMs }) => beginMs - clockAheadMs)) -
    SPREAD_MS;
  const told = toldActivities(history, self, nextId);
  // The page receives a change shortly after the agent records it, so a history written in between already has it.
  const isTold = ({ kind, atMs, names }: Activity) =>
    told.some((other) =>
      other.kind === kind && Math.abs(atMs - other.atMs) < MERGE_MS &&
      names.every((name) => other.names.includes(name))
    );
  const others = list.filter((each) => each.isRemembered === undefined).filter((each) =>
    isMessage(each) || each.kind === "update" || each.atMs < beginMs ||
    each.atMs > writtenAtMs && !isTold(each)
  );
  const all = [
    ...others.filter(({ kind }) => kind !== "event"),
    ...told,
    ...userEvents(others, history, nextId),
  ];
  return all.sort((a, b) => b.atMs - a.atMs).slice(0, ACTIVITIES_MAX);
}

export function toldActivities(
  history: ClusterHistory,
  self: string,
  nextId: () => number,
): readonly Activity[] {
  const { writtenAtMs } = history;
  const isSettled = (incident: Incident) => isCertain(incident) || incident.atMs <= writtenAtMs - SPREAD_MS;
  // If an incident is too recent for a majority to confirm it, show what the page's own agent saw.
  const incidents = history.incidents.filter((each) =>
    !isEvent(each) && each.isFromSplit !== true && (isSettled(each) || each.seenBy.includes(self))
  );
  const isChange = (incident: Incident) =>
    KINDS[incident.kind] !== undefined && (isCertain(incident) || !isSettled(incident));
  let changes: readonly Activity[] = [];
  for (const { kind, atMs, about } of incidents.filter(isChange)) {
    const next = { id: nextId(), kind: KINDS[kind]!, atMs, count: 1, names: [about], payload: "" };
    changes = withActivity(changes, next);
  }
  // Include the confirmed changes too. The sentences need them, for example to say how long a restart took.
  const settled = incidents.filter((each) => isSettled(each) || !isChange(each));
  const sentences = tellHistory({ ...history, incidents: settled }, (ms) => clockText(ms, writtenAtMs))
    .filter(({ incidents }) => incidents.length === 0 || !incidents.every(isChange));
  return [
    ...changes,
    ...sentences.map(({ atMs, text, isTrouble, incidents }): Activity => {
      const kind = isTrouble ? "warning" : "note";
      return {
        id: nextId(),
        kind,
        atMs,
        count: 1,
        names: [],
        payload: text,
        subjects: subjectsOf(incidents),
      };
    }),
  ];
}

/** A finding is recorded by the agent that ran the diagnosis, which need not be the member that has the problem. */
function subjectsOf(incidents: readonly Incident[]): string[] {
  return [...new Set(incidents.filter(({ kind }) => kind !== "problem" && kind !== "solved").map(subjectOf))];
}

/** Returns the received user events, and entries for those that the agents have counted but the page has not received. */
function userEvents(list: readonly Activity[], history: ClusterHistory, nextId: () => number): Activity[] {
  const received = list.filter(({ kind }) => kind === "event").reverse()
    .map((activity) => ({ ...activity, atMs: activity.lateAtMs ?? activity.atMs }))
    .map((activity) => ({ activity, name: eventName(activity.names[0]!), unmatched: activity.count }));
  const hasName = ({ detail }: Incident) => detail !== OTHER_NAMES;
  // The counts without names come last, because they match the received events of any name.
  const counted = history.incidents.filter(isEvent).sort((a, b) => Number(hasName(b)) - Number(hasName(a)))
    .map((event) => ({ event, unmatched: event.count ?? 1 }));
  const match = (one: { unmatched: number }, other: { unmatched: number }) => {
    const count = Math.min(one.unmatched, other.unmatched);
    one.unmatched -= count;
    other.unmatched -= count;
    return count > 0;
  };
  for (const told of counted) {
    const { event } = told;
    for (const own of received) {
      const { atMs } = own.activity;
      const isNear = atMs >= event.atMs - 2 * MERGE_MS && atMs <= lastMsOf(event) + MERGE_MS;
      if (isNear && (!hasName(event) || own.name === event.about)) match(told, own);
    }
  }
  // An agent that was down or paused receives the events that it missed when it returns.
  for (const own of received.filter(({ activity }) => activity.lateAtMs).reverse()) {
    const { activity } = own;
    for (const told of counted.toReversed()) {
      const { event } = told;
      if (!hasName(event) || own.name !== event.about || event.atMs > activity.atMs || !match(told, own)) {
        continue;
      }
      // Only a later history can show that the event was not a new one with the same name.
      if (history.writtenAtMs > activity.atMs) own.activity = { ...activity, atMs: event.atMs };
    }
  }
  return [
    ...received.map(({ activity }) => activity).reverse(),
    ...counted.filter(({ unmatched }) => unmatched > 0).map(({ event, unmatched: count }): Activity => {
      const names = hasName(event) ? [event.about] : [];
      return { id: nextId(), kind: "event", atMs: event.atMs, count, names, payload: "", isRemembered: true };
    }),
  ];
}
