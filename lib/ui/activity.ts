/**
 * Builds the entries for the dashboard's timeline of cluster activity. Similar events that occur within a few seconds
 * of each other are merged into one entry.
 */
import { decodeBase64 } from "../base/base64.ts";
import type { MemberReport } from "../report/report.ts";
import type { SourceEvent } from "../http/cluster_source.ts";
import { countText } from "./format.ts";

/** `note` and `warning` entries hold a sentence from the agents' history. */
export type ActivityKind =
  | "join"
  | "fail"
  | "leave"
  | "update"
  | "reap"
  | "event"
  | "query"
  | "note"
  | "warning";

/** One entry of the timeline. */
export interface Activity {
  /** Different for each entry on the page. */
  readonly id: number;
  readonly kind: ActivityKind;
  /** The time of the first event in this entry. */
  readonly atMs: number;
  /** The number of events in this entry. An event about several members counts once for each member. */
  readonly count: number;
  /**
   * The names of the members, at most {@linkcode NAMES_MAX}. For a user event or a query: the name of the event or
   * query.
   */
  readonly names: readonly string[];
  /** The entry's text: a user event or query payload, a note's sentence, or a description of an update. Otherwise "". */
  readonly payload: string;
  /** True for user events that the page knows only from the agents' history, which keeps just names and counts. */
  readonly isRemembered?: true;
  /** Only if the agent was catching up, so that the user event may have been sent much earlier: when it arrived. */
  readonly lateAtMs?: number;
  /** The members that a sentence is about. */
  readonly subjects?: readonly string[];
}

/** The maximum number of entries that the page keeps. */
export const ACTIVITIES_MAX = 1000;
/** The maximum number of names that an entry keeps. */
export const NAMES_MAX = 50;
/** Similar events are merged into an entry for this long after its first event. */
export const MERGE_MS = 5000;
const PAYLOAD_CHARS_MAX = 200;

const KINDS: Readonly<Record<SourceEvent["event"], ActivityKind>> = {
  "member-join": "join",
  "member-failed": "fail",
  "member-leave": "leave",
  "member-update": "update",
  "member-reap": "reap",
  user: "event",
  query: "query",
};

/** Maps each member status to the kind of activity that leads to it. */
export const STATUS_KINDS: Readonly<Partial<Record<MemberReport["status"], ActivityKind>>> = {
  alive: "join",
  failed: "fail",
  left: "leave",
};

/** Creates the timeline entry for an event of the cluster. */
export function activityOf(event: SourceEvent, id: number): Activity {
  const names = "members" in event ? event.members.map(({ name }) => name) : [event.name];
  return {
    id,
    kind: KINDS[event.event],
    atMs: event.atMs,
    count: names.length,
    names: names.slice(0, NAMES_MAX),
    payload: "payload" in event ? payloadText(event.payload) : "",
  };
}

/** Creates update entries, grouping members that had the same change. */
export function updatesOf(
  changes: readonly { readonly name: string; readonly text: string }[],
  atMs: number,
  nextId: () => number,
): Activity[] {
  return Array.from(Map.groupBy(changes, ({ text }) => text), ([payload, same]) => {
    const names = same.slice(0, NAMES_MAX).map(({ name }) => name);
    return { id: nextId(), kind: "update", atMs, count: same.length, names, payload };
  });
}

/** Creates a timeline entry for the last status change of each member, so that the timeline is not empty at first. */
export function rememberedActivities(members: readonly MemberReport[]): Activity[] {
  const changes = members.filter(({ status, statusAtMs }) =>
    statusAtMs > 0 && STATUS_KINDS[status] !== undefined
  )
    .sort((a, b) => a.statusAtMs - b.statusAtMs);
  let list: readonly Activity[] = [];
  changes.forEach(({ name, status, statusAtMs }, index) => {
    const kind = STATUS_KINDS[status]!;
    const next = { id: -1 - index, kind, atMs: statusAtMs, count: 1, names: [name], payload: "" };
    list = withActivity(list, next);
  });
  return [...list];
}

/** Adds an entry to a list, or merges it with the newest entry. @param list the newest first. */
export function withActivity(list: readonly Activity[], next: Activity): readonly Activity[] {
  const last = list[0];
  if (last === undefined || !canMerge(last, next)) return [next, ...list.slice(0, ACTIVITIES_MAX - 1)];
  const names = isMessage(next)
    ? last.names
    : [...new Set([...last.names, ...next.names])].slice(0, NAMES_MAX);
  return [{ ...last, names, count: last.count + next.count }, ...list.slice(1)];
}

/**
 * Adds a newly received event, unless the history already reported the same change. An agent records a change in its
 * history a second before it sends the event.
 */
export function withReceived(list: readonly Activity[], next: Activity): readonly Activity[] {
  const isTold = (name: string) => {
    const last = list.find((each) => isChange(each) && each.names.includes(name));
    return last?.kind === next.kind && Math.abs(next.atMs - last.atMs) < MERGE_MS;
  };
  return isChange(next) && next.count === next.names.length && next.names.every(isTold)
    ? list
    : withActivity(list, next);
}

/**
 * Formats an entry's member count, such as `2 members`. Once the name list is full, only the event count is known. For
 * updates, that can exceed the member count, because one member can be updated repeatedly.
 */
export function membersText({ kind, count, names }: Activity): string {
  if (names.length < NAMES_MAX || count === names.length) return countText(names.length, "member");
  return kind === "update" ? `At least ${countText(names.length, "member")}` : countText(count, "member");
}

/** True if the entry is about the status of members. */
export function isChange({ kind }: Activity): boolean {
  return kind === "join" || kind === "fail" || kind === "leave" || kind === "reap";
}

export function isMessage({ kind }: Activity): boolean {
  return kind === "event" || kind === "query";
}

function canMerge(last: Activity, next: Activity): boolean {
  return last.kind === next.kind && last.isRemembered === undefined && next.atMs - last.atMs < MERGE_MS &&
    last.payload === next.payload && (!isMessage(next) || last.names[0] === next.names[0]);
}

/** Decodes a payload as UTF-8. If the payload is not valid UTF-8, the result is its length, such as `20 bytes`. */
function payloadText(base64: string): string {
  if (base64 === "") return "";
  const bytes = decodeBase64(base64);
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    return text.length > PAYLOAD_CHARS_MAX ? `${text.slice(0, PAYLOAD_CHARS_MAX)}\u2026` : text;
  } catch {
    return `${bytes.length} bytes`;
  }
}
