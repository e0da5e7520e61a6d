/**
 * Merges the histories of several agents, called _witnesses_. A single witness can be wrong because of a network
 * partition, overload or clock skew. The merged history therefore shows how many witnesses agree on each incident.
 */
import { type EntryKind, isAlive, isOwn } from "./entry.ts";
import { isEvent } from "./event_share.ts";
import { type Report, reportsOf, SPREAD_MS, watchOf, type Witness } from "./reports.ts";
import { type Happenings, type Incident, isCertain } from "./schema.ts";
import { findSplits } from "./splits.ts";

/** Different witnesses' reports of the same incident, oldest first. */
type Group = [Report, ...Report[]];

/**
 * A witness reports an arrival as one of these kinds, depending on what it already knew about the member. Ordered from
 * least to most informative.
 */
const ARRIVALS: readonly EntryKind[] = ["joined", "returned", "moved"];

/** Most members that can reach each other hear of a failure within this time. */
const FAILURE_SPREAD_MS = 5_000;

/** @returns the incidents and the splits, each in chronological order. */
export function mergeHistories(witnesses: readonly Witness[]): Required<Happenings> {
  const byWitness = witnesses.map(reportsOf);
  const { splits, explained } = findSplits(byWitness);
  const reports = [...byWitness.flat().filter((report) => !isEvent(report)), ...bestEvents(byWitness)]
    .sort((a, b) => a.atMs - b.atMs);
  const groups = groupsOf(reports, explained).sort((a, b) => timeOf(a) - timeOf(b));
  const watches = witnesses.map((witness) => ({ name: witness.name, couldSee: watchOf(witness) }));
  const isNews = newsTest(witnesses, reports);
  const incidents = groups.flatMap((group): Incident[] => {
    const atMs = timeOf(group);
    const seenBy = group.map(({ by }) => by);
    const { by: _by, isFresh: _isFresh, pausedAtMs: _pausedAtMs, firstList: _firstList, ...entry } =
      mostTelling(group);
    // Call `couldSee` for every witness and incident, because it expects the times in chronological order.
    const able = watches.filter(({ name, couldSee }) =>
      couldSee(atMs) && name !== entry.about || seenBy.includes(name)
    );
    const incident = {
      ...entry,
      atMs,
      seenBy,
      witnesses: isLocal(entry) ? 1 : able.length,
      ...explained.has(group[0]) && { isFromSplit: true },
    };
    return isLocal(entry) || isNews(incident, group) ? [incident] : [];
  });
  return { incidents, splits };
}

/** True for the reports that are not compared with those of other witnesses. */
function isLocal(report: Pick<Report, "kind">): boolean {
  return isOwn(report.kind) || isEvent(report);
}

/**
 * Returns the user events from the witness that counted the most. Counts from different witnesses cannot be combined,
 * because the same event may reach them in different minutes.
 */
function bestEvents(witnesses: readonly (readonly Report[])[]): readonly Report[] {
  const sum = (events: readonly Report[]) => events.reduce((sum, { count = 1 }) => sum + count, 0);
  const candidates = witnesses.map((reports) => {
    const events = reports.filter(isEvent);
    const starts = reports.filter(({ kind }) => kind === "started").length;
    // After a restart, an agent can receive old events for a second time. After a pause, it receives them late.
    const prompt = events.filter(({ pausedAtMs }) => pausedAtMs === undefined);
    const sure = sum(prompt.filter(({ isFresh }) => !isFresh));
    return { events, starts, sure, all: sum(events), prompt: sum(prompt) };
  }).filter(({ all }) => all > 0);
  return candidates.sort((a, b) =>
    b.sure - a.sure || a.starts - b.starts || b.all - a.all || b.prompt - a.prompt
  )[0]?.events ?? [];
}

/** Returns the groups in creation order, which matters because a member can fail and return in the same millisecond. */
function groupsOf(reports: readonly Report[], explained: ReadonlySet<Report>): Group[] {
  const groups: Group[] = [];
  /**
   * Group indexes: the newest group for each topic, and the group holding each witness's last report about a member.
   */
  const newest = new Map<string, number>();
  const previous = new Map<string, number>();
  for (const report of reports) {
    const { kind, about, by } = report;
    if (isLocal(report)) {
      groups.push([report]);
      continue;
    }
    const topic = `${explained.has(report)} ${isAlive(kind) ? "alive" : kind} ${about}`;
    const view = JSON.stringify([by, about, kind === "conflict"]);
    let index = newest.get(topic) ?? -1;
    const isOutdated = (newest.get(`false ${isAlive(kind) ? "left" : "alive"} ${about}`) ?? -1) > index;
    // Preserve each witness's order: a report can only join a group that is newer than that of its previous report.
    if (index > (previous.get(view) ?? -1) && fits(report, groups[index]!, isOutdated)) {
      groups[index]!.push(report);
    } else {
      index = groups.length;
      groups.push([report]);
      newest.set(topic, index);
    }
    previous.set(view, index);
  }
  return groups;
}

/**
 * True if a report describes the same incident as the group.
 * @param isOutdated true if the member has left since the group's arrival, or has arrived since the group's leave.
 */
function fits(report: Report, group: Group, isOutdated: boolean): boolean {
  const { atMs, kind, detail, firstList, pausedAtMs = atMs } = report;
  if (isAlive(kind) && detail !== "" && group.some((other) => ![detail, ""].includes(other.detail))) {
    return false;
  }
  // A witness that was cut off hears of joins, moves and leaves when it returns, however late that is.
  const canBeLate = (kind === "joined" || kind === "moved" || kind === "left") && firstList === undefined &&
    !isOutdated && group.some((other) => other.kind === kind);
  // A witness that was paused hears of everything that happened meanwhile.
  return canBeLate || (isOutdated ? atMs : pausedAtMs) - group[0].atMs <= SPREAD_MS;
}

/** The report with the most informative kind, such as `moved` rather than `joined`. */
function mostTelling(group: Group): Report {
  return group.toSorted((a, b) => ARRIVALS.indexOf(b.kind) - ARRIVALS.indexOf(a.kind))[0]!;
}

/**
 * Returns when the incident was first seen. Prefers witnesses that had not just started or resumed, because those may
 * report an incident long after it happened.
 */
function timeOf(group: Group): number {
  const prompt = group.filter(({ pausedAtMs = Infinity }) => pausedAtMs > group[0].atMs);
  // A witness that was cut off may have reported a failure long before the member actually failed.
  const earliestMs = group[0].kind === "failed"
    ? (prompt[prompt.length >> 1] ?? group[0]).atMs - FAILURE_SPREAD_MS
    : -Infinity;
  const seen = group.filter(({ atMs, firstList }) => firstList === undefined && atMs >= earliestMs);
  return (seen.find(({ isFresh }) => !isFresh) ?? seen[0] ?? group[0]).atMs;
}

/**
 * Returns a predicate that is false for old news: incidents that agents recorded only because they had just started.
 * Call it with the incidents in chronological order.
 */
function newsTest(
  witnesses: readonly Witness[],
  reports: readonly Report[],
): (incident: Incident, group: Group) => boolean {
  const names = new Set(witnesses.map(({ name }) => name));
  const starts = Map.groupBy(reports.filter(({ kind }) => kind === "started"), ({ by }) => by);
  /** The last incident of each member, and its last address. */
  const lasts = new Map<string, Incident>();
  const addresses = new Map<string, string>();
  /** The members that have failed or left. Their next member list shows a cluster that already existed. */
  const veterans = new Set<string>();
  // If an initial member list includes a member that sent no history, the cluster may predate everything that the
  // witnesses remember.
  const isFounding = ({ about, atMs }: Incident, group: Group) =>
    starts.get(about)?.some((start) => Math.abs(start.atMs - atMs) <= SPREAD_MS) === true &&
    group.every(({ by, firstList }) => !veterans.has(by) && firstList!.every((name) => names.has(name)));
  return (incident, group) => {
    const { kind, about, detail } = incident;
    if (kind === "conflict") return true;
    if (kind === "moved" && addresses.get(about) === detail) return false;
    // An agent that restarted without its history mistakes any member that it discovers late for a new member.
    const last = lasts.get(about);
    if (kind === "joined" && last !== undefined && (isAlive(last.kind) || last.isFromSplit)) return false;
    const isNews = group.every(({ firstList }) => firstList !== undefined)
      ? isCertain(incident) && isFounding(incident, group)
      : group.some(({ isFresh }) => !isFresh) ||
        isCertain(incident) && (kind === "moved" || last?.kind !== kind);
    if (isNews) lasts.set(about, incident);
    if (isNews && (kind === "failed" || kind === "left")) veterans.add(about);
    if (isNews && isAlive(kind) && detail !== "" && isCertain(incident)) addresses.set(about, detail);
    return isNews;
  };
}
