/** Defines the entries in an agent's history. Each entry records what happened and when. */
import { LOSS_KINDS } from "../report/loss_report.ts";
import { CHECK_CHANGES } from "../report/service_checks.ts";

/** These kinds say what happened to a member, as this agent saw it. */
export const MEMBER_KINDS = ["joined", "returned", "moved", "failed", "left", "removed", "conflict"] as const;
/** These kinds say what happened to the agent itself. */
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
   * The name of the member, the user event or the check, the command of the handler without its arguments, the code of the
   * problem, or the sender of lost events. It is "" if the entry is about the agent itself.
   */
  readonly about: string;
  /** A further fact, such as the new address of a member that moved. It is often "". */
  readonly detail: string;
  /** Why the agent took a member for failed or left, for people. Missing if the member announced its leave. */
  readonly reason?: string;
  /** How often it happened from `atMs` to `lastMs`. Entries that are not counted have neither field. */
  readonly count?: number;
  readonly lastMs?: number;
  /** The length of the longest of the counted pauses. */
  readonly longestMs?: number;
}

/** The detail of an entry that counts user events without their names. */
export const OTHER_NAMES = "other names";

/** The detail of an entry that counts missed events that have arrived afterwards. */
export const ARRIVED_LATE = "arrived late";

const OWN: ReadonlySet<string> = new Set(OWN_KINDS);
const KINDS: ReadonlySet<string> = new Set(ENTRY_KINDS);

/** The maximum length of the two texts of an entry, in characters. Other members choose some of these texts. */
const TEXT_MAX = 256;
/** No entry covers more than ten years. The limit keeps the times that other agents send within the range of dates. */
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

/** True for what happened to the agent itself, and not to a member that it sees. */
export function isOwn(kind: EntryKind): boolean {
  return OWN.has(kind);
}

/** True for the kinds that say that a member is alive. The kind depends on what the agent knew of the member before. */
export function isAlive(kind: EntryKind): boolean {
  return kind === "joined" || kind === "returned" || kind === "moved";
}

/** Returns the time at which it happened last. */
export function lastMsOf({ atMs, lastMs }: Pick<Entry, "atMs" | "lastMs">): number {
  return lastMs ?? atMs;
}

/**
 * Returns the array in which an entry is stored and sent. Its fifth element is the count or the reason. Earlier versions
 * ignore what they do not know there, but would take a reason in `detail` for an address.
 */
export function toArray(entry: Entry): readonly (number | string)[] {
  const { atMs, kind, about, detail, reason, count, longestMs } = entry;
  if (reason !== undefined) return [atMs, kind, about, detail, reason];
  if (count === undefined) return detail === "" ? [atMs, kind, about] : [atMs, kind, about, detail];
  const counted = [atMs, kind, about, detail, count, lastMsOf(entry) - atMs];
  return longestMs === undefined ? counted : [...counted, longestMs];
}

/** @returns undefined if `value` is not an entry, or if only a later version knows its kind. */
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
