/** Converts the history recorded by the agents into timeline entries. */
import { type EntryKind, lastMsOf, OTHER_NAMES } from "../history/entry.ts";
import { isEvent } from "../history/event_share.ts";
import { SPREAD_MS } from "../history/reports.ts";
import { type ClusterHistory, type Incident, isCertain } from "../history/schema.ts";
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
  const all = [...others, ...told, ...missedEvents(others, history, nextId)];
  return all.sort((a, b) => b.atMs - a.atMs).slice(0, ACTIVITIES_MAX);
}

function toldActivities(history: ClusterHistory, self: string, nextId: () => number): readonly Activity[] {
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
    ...sentences.map(({ atMs, text, isTrouble }): Activity => {
      return { id: nextId(), kind: isTrouble ? "warning" : "note", atMs, count: 1, names: [], payload: text };
    }),
  ];
}

/** Returns entries for the user events that the agents have counted, but that the page has not received. */
function missedEvents(list: readonly Activity[], history: ClusterHistory, nextId: () => number): Activity[] {
  const received = list.filter(({ kind }) => kind === "event").reverse()
    .map(({ atMs, names, count }) => ({ atMs, name: names[0]!, unmatched: count }));
  const events = history.incidents.filter(isEvent);
  const hasName = ({ detail }: Incident) => detail !== OTHER_NAMES;
  // The counts without names come last, because they match the received events of any name.
  return [...events.filter(hasName), ...events.filter((event) => !hasName(event))].flatMap((event) => {
    let count = event.count ?? 1;
    for (const own of received) {
      const isNear = own.atMs >= event.atMs - 2 * MERGE_MS && own.atMs <= lastMsOf(event) + MERGE_MS;
      const matched = isNear && (!hasName(event) || eventName(own.name) === event.about)
        ? Math.min(count, own.unmatched)
        : 0;
      own.unmatched -= matched;
      count -= matched;
    }
    const names = hasName(event) ? [event.about] : [];
    if (count === 0) return [];
    return [{ id: nextId(), kind: "event", atMs: event.atMs, count, names, payload: "", isRemembered: true }];
  });
}
