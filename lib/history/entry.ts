/** Defines the entries in an agent's history. Each entry records what happened and when. */
import { LOSS_KINDS } from "../report/loss_report.ts";
import { CHECK_CHANGES } from "../report/service_checks.ts";

/** Entry kinds for things that happened to a member, as seen by this agent. */
export const MEMBER_KINDS = ["joined", "returned", "moved", "failed", "left", "removed", "conflict"] as const;
/** Entry kinds for things that happened to the agent itself. */
const OWN_KINDS = [
  "started",
  "stopped",
  "paused",
  "handler-failed",
  "problem",
  "solved",
  "reloaded",
  "reload-failed",
  "events-skipped",
  "rollout",
  "rollout-restart",
  ...LOSS_KINDS,
  ...CHECK_CHANGES,
] as const;

export const ENTRY_KINDS = [...MEMBER_KINDS, ...OWN_KINDS, "user-event"] as const;
export type EntryKind = typeof ENTRY_KINDS[number];

export interface Entry {
  /** Milliseconds since the Unix epoch, by the clock of the agent's host. */
  readonly atMs: number;
  readonly kind: EntryKind;
  /**
   * The subject: the name of a member, user event or check, a handler's command without arguments, a finding code, or
   * the sender of lost events. "" if the entry is about the agent itself.
   */
  readonly about: string;
  /** Extra information, such as the new address of a member that moved. Often "". */
  readonly detail: string;
  /** Why the agent marked a member as failed or left, as readable text. Omitted if the member announced its leave. */
  readonly reason?: string;
  /** The number of occurrences from `atMs` to `lastMs`. Uncounted entries have neither `count` nor `lastMs`. */
  readonly count?: number;
  readonly lastMs?: number;
  /** The duration of the longest pause that this entry counts. */
  readonly longestMs?: number;
}

/** The detail of an entry that counts user events without their names. */
export const OTHER_NAMES = "other names";

/** The `detail` of an entry that counts missed events that arrived later. */
export const ARRIVED_LATE = "arrived late";

const OWN: ReadonlySet<string> = new Set(OWN_KINDS);
const KINDS: ReadonlySet<string> = new Set(ENTRY_KINDS);

/** Maximum length of each text field in an entry, in characters. Some of the text comes from other members. */
const TEXT_MAX = 256;
/** An entry spans at most ten years. This keeps times received from other agents within the valid date range. */
const SPAN_MS_MAX = 3_650 * 86_400_000;

export function createEntry(atMs: number, kind: EntryKind, about: string, detail = "", reason = ""): Entry {
  return {
    atMs: Math.round(atMs),
    kind,
    about: about.slice(0, TEXT_MAX),
    detail: detail.slice(0, TEXT_MAX),
    ...reason !== "" && { reason: reason.slice(0, TEXT_MAX) },
  };
}

/** True if this kind of entry is about the agent itself, rather than a member that it observes. */
export function isOwn(kind: EntryKind): boolean {
  return OWN.has(kind);
}

/** True for the kinds that report a member as alive. Which one is used depends on what the agent knew before. */
export function isAlive(kind: EntryKind): boolean {
  return kind === "joined" || kind === "returned" || kind === "moved";
}

/** Returns the time of the entry's last occurrence. */
export function lastMsOf({ atMs, lastMs }: Pick<Entry, "atMs" | "lastMs">): number {
  return lastMs ?? atMs;
}

/**
 * Encodes an entry as an array, for storage and transmission. The fifth element is either the count or the reason.
 * The reason does not go into `detail`, which readers take for an address.
 */
export function toArray(entry: Entry): readonly (number | string)[] {
  const { atMs, kind, about, detail, reason, count, longestMs } = entry;
  if (reason !== undefined) return [atMs, kind, about, detail, reason];
  if (count === undefined) return detail === "" ? [atMs, kind, about] : [atMs, kind, about, detail];
  const counted = [atMs, kind, about, detail, count, lastMsOf(entry) - atMs];
  return longestMs === undefined ? counted : [...counted, longestMs];
}

/** @returns undefined if `value` is not an entry, or has an unknown kind from a newer version. */
export function fromArray(value: unknown): Entry | undefined {
  if (!Array.isArray(value)) return undefined;
  const [atMs, kind, about, detail = "", count, spanMs, longestMs] = value as unknown[];
  if (typeof atMs !== "number" || !Number.isFinite(atMs) || typeof about !== "string") return undefined;
  if (typeof kind !== "string" || !KINDS.has(kind) || typeof detail !== "string") return undefined;
  const entry = createEntry(atMs, kind as EntryKind, about, detail, typeof count === "string" ? count : "");
  if (!isWhole(count, 1, Number.MAX_SAFE_INTEGER) || !isWhole(spanMs, 0, SPAN_MS_MAX)) return entry;
  const counted = { ...entry, count, lastMs: entry.atMs + spanMs };
  return isWhole(longestMs, 0, SPAN_MS_MAX) ? { ...counted, longestMs } : counted;
}

function isWhole(value: unknown, min: number, max: number): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= min && value <= max;
}
