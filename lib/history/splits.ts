/**
 * Detects network partitions in the cluster history. If two running agents consider each other failed at the same time,
 * the problem must be the network between them.
 */
import { isAlive, lastMsOf } from "./entry.ts";
import { type Report, SPREAD_MS } from "./reports.ts";
import type { Split } from "./schema.ts";

/** A period during which the agent `by` considered the member `about` failed. */
interface Loss {
  readonly by: string;
  readonly about: string;
  readonly fromMs: number;
  /** Infinity if the member has not returned. */
  toMs: number;
  /** True if the loss ended without the member returning, for example because the agent `by` stopped. */
  isBrokenOff: boolean;
  /** The reports of the failure and of the return. */
  readonly reports: Report[];
}

/** Two losses in opposite directions, and the period in which they overlap. */
interface MutualLoss {
  readonly losses: readonly [Loss, Loss];
  readonly fromMs: number;
  readonly toMs: number;
}

interface Evidence {
  readonly losses: readonly Loss[];
  /** The losses that are not mutual. */
  readonly unpaired: readonly Loss[];
  /** Losses in which the lost member is a witness that kept running, so only the network can be the cause. */
  readonly cuts: readonly Loss[];
  readonly witnesses: ReadonlySet<string>;
}

/** On each side, the first member notices a split at most this long before the median member. */
const DETECTION_MS = 10_000;
/** After a partition heals, all members find each other within this time. */
const HEALING_MS = 60_000;
/** A running member refutes old gossip about its failure within this time. */
const ECHO_MS = 10_000;
/** If two losses overlap by less than this, the overlap may just be an error in the measured clock skew. */
const OVERLAP_MS_MIN = 500;

/**
 * @param witnesses each witness's reports, oldest first.
 * @returns the splits, and the failure and return reports that they explain.
 */
export function findSplits(
  witnesses: readonly (readonly Report[])[],
): { readonly splits: Split[]; readonly explained: ReadonlySet<Report> } {
  const losses = witnesses.flatMap(lossesOf);
  const mutual = mutualLosses(losses);
  const paired = new Set(mutual.flatMap(({ losses }) => losses));
  const gaps = new Map(
    witnesses.filter((reports) => reports.length > 0).map((reports) => {
      return [reports[0]!.by, reports.filter(({ kind }) => kind === "started" || kind === "paused")];
    }),
  );
  const hasRun = ({ about, fromMs, toMs }: Loss) =>
    gaps.get(about)?.every((gap) => lastMsOf(gap) < fromMs - DETECTION_MS || gap.atMs > toMs + DETECTION_MS);
  const evidence: Evidence = {
    losses,
    unpaired: losses.filter((loss) => !paired.has(loss)),
    cuts: losses.filter((loss) => paired.has(loss) || hasRun(loss)),
    witnesses: new Set(gaps.keys()),
  };
  const found = healedTogether(mutual).map((pairs) => examine(pairs, evidence));
  return {
    splits: found.map(({ split }) => split).sort((a, b) => a.atMs - b.atMs),
    explained: new Set(found.flatMap(({ effects }) => effects.flatMap(({ reports }) => reports))),
  };
}

/** Returns the split that these mutual losses belong to, and all the losses that it caused. */
function examine(
  pairs: readonly MutualLoss[],
  { losses, unpaired, cuts, witnesses }: Evidence,
): { readonly split: Split; readonly effects: readonly Loss[] } {
  const core = pairs.flatMap(({ losses }) => losses);
  const healedMs = pairs[0]!.toMs;
  const beginMs = medianOf(core.map(({ fromMs }) => fromMs));
  const endMs = medianOf(pairs.map(({ toMs }) => toMs));
  // Some losses have no counterpart: the split was short, or the other member has no history, or has restarted.
  const single = unpaired.filter(({ fromMs, toMs, isBrokenOff }) =>
    fromMs >= beginMs - (isBrokenOff ? DETECTION_MS : HEALING_MS) && fromMs < healedMs &&
    (isBrokenOff || toMs >= healedMs - SPREAD_MS) && toMs <= healedMs + HEALING_MS
  );
  const lastApartMs = healedMs - OVERLAP_MS_MIN;
  const sides = sidesOf(core, cuts.filter(({ fromMs, toMs }) => fromMs < lastApartMs && toMs >= lastApartMs));
  addOthers(sides, single, witnesses);
  const sideOf = new Map(sides.flatMap((side, i) => [...side].map((name) => [name, i])));
  const bordersOf = ({ by, about }: Loss) => [sideOf.get(by), sideOf.get(about)];
  const across = [...core, ...single].filter((loss) => {
    const [from, to] = bordersOf(loss);
    return from !== undefined && to !== undefined && from !== to;
  });
  // When the sides reconnect, stale gossip from one side can make the other side mark its own members as failed.
  const echoes = losses.filter(({ about, fromMs, toMs }) =>
    sideOf.has(about) && fromMs >= lastApartMs && fromMs <= endMs + SPREAD_MS && toMs - fromMs <= ECHO_MS
  );
  const split = splitOf(sides, Map.groupBy(across, (loss) => `${bordersOf(loss).sort()}`));
  return { split, effects: [...across, ...echoes] };
}

function lossesOf(reports: readonly Report[]): Loss[] {
  const losses: Loss[] = [];
  const open = new Map<string, Loss>();
  const end = (loss: Loss, toMs: number, comeback?: Report) => {
    Object.assign(loss, { toMs, isBrokenOff: comeback === undefined });
    if (comeback?.kind === "returned") loss.reports.push(comeback);
    open.delete(loss.about);
  };
  for (const [i, report] of reports.entries()) {
    const { by, kind, about, atMs } = report;
    const loss = open.get(about);
    if (kind === "started") { for (const each of open.values()) end(each, reports[i - 1]!.atMs); }
    else if (loss !== undefined && isAlive(kind)) end(loss, atMs, report);
    else if (loss !== undefined && (kind === "left" || kind === "removed")) end(loss, atMs);
    else if (loss === undefined && kind === "failed") {
      losses.push({ by, about, fromMs: atMs, toMs: Infinity, isBrokenOff: false, reports: [report] });
      open.set(about, losses.at(-1)!);
    }
  }
  return losses;
}

function mutualLosses(losses: readonly Loss[]): MutualLoss[] {
  const whole = losses.filter(({ isBrokenOff }) => !isBrokenOff);
  const byLink = Map.groupBy(whole, ({ by, about }) => JSON.stringify([by, about]));
  return whole.filter(({ by, about }) => by < about).flatMap((a) =>
    (byLink.get(JSON.stringify([a.about, a.by])) ?? [])
      .filter((b) => Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs) >= OVERLAP_MS_MIN)
      .map((b) => ({ losses: [a, b], fromMs: Math.max(a.fromMs, b.fromMs), toMs: Math.min(a.toMs, b.toMs) }))
  );
}

/**
 * Groups the pairs by split. Splits can overlap, so they are told apart by when they ended. Each group is sorted by end
 * time.
 */
function healedTogether(mutual: readonly MutualLoss[]): MutualLoss[][] {
  const groups: MutualLoss[][] = [];
  for (const pair of mutual.toSorted((a, b) => a.toMs === b.toMs ? 0 : a.toMs - b.toMs)) {
    const healedMs = groups.at(-1)?.[0]?.toMs ?? -Infinity;
    if (pair.fromMs < healedMs + OVERLAP_MS_MIN && pair.toMs <= healedMs + HEALING_MS) {
      groups.at(-1)!.push(pair);
    } else groups.push([pair]);
  }
  return groups;
}

/**
 * Assigns each member in `core` to the first side that it had contact with, starting with the members that have the
 * most losses.
 * @param cuts additional losses from the same period, which show who was out of contact.
 */
function sidesOf(core: readonly Loss[], cuts: readonly Loss[]): Set<string>[] {
  const apart = new Set([...core, ...cuts].map(({ by, about }) => JSON.stringify([by, about].sort())));
  const sides: Set<string>[] = [];
  for (const [name] of [...Map.groupBy(core, ({ by }) => by)].sort(([, a], [, b]) => b.length - a.length)) {
    const side = sides.find((side) =>
      ![...side].some((other) => apart.has(JSON.stringify([name, other].sort())))
    );
    if (side === undefined) sides.push(new Set([name]));
    else side.add(name);
  }
  return sides;
}

/**
 * Adds each remaining member that lost contact with all sides but one. A witness is placed using its own reports,
 * because others may have lost it for an unrelated reason, such as a pause. Other members are placed using the reports
 * about them.
 */
function addOthers(
  sides: readonly Set<string>[],
  losses: readonly Loss[],
  witnesses: ReadonlySet<string>,
): void {
  const place = (name: string, lost: readonly string[], known: readonly ReadonlySet<string>[]) => {
    const possible = sides.filter((_, i) => !lost.some((other) => known[i]!.has(other)));
    if (possible.length === 1 && !sides.some((side) => side.has(name))) possible[0]!.add(name);
  };
  // Witnesses on the same side may have lost each other during a restart, so count only members already placed.
  const first = sides.map((side) => new Set(side));
  for (const [name, own] of Map.groupBy(losses, ({ by }) => by)) {
    place(
      name,
      own.map(({ about }) => about),
      first,
    );
  }
  const returned = losses.filter(({ about, isBrokenOff }) => !isBrokenOff && !witnesses.has(about));
  for (const [name, others] of Map.groupBy(returned, ({ about }) => about)) {
    place(name, others.map(({ by }) => by), sides);
  }
}

/**
 * Describes the period in which all sides were separated. Three or more sides may have split at different times.
 * @param borders the losses between each pair of sides.
 */
function splitOf(sides: readonly Set<string>[], borders: ReadonlyMap<string, readonly Loss[]>): Split {
  const times = [...borders.values()].map((losses) => ({
    fromMs: firstOf(losses.map(({ fromMs }) => fromMs)),
    toMs: medianOf(losses.filter(({ isBrokenOff }) => !isBrokenOff).map(({ toMs }) => toMs)),
  }));
  const atMs = Math.max(...times.map(({ fromMs }) => fromMs));
  const ends = times.map(({ toMs }) => toMs).filter((toMs) => toMs > atMs);
  const endMs = ends.length === 0 ? atMs : Math.min(...ends);
  const lists = sides.map((side) => [...side].sort());
  return {
    atMs,
    ...endMs < Infinity && { endMs },
    sides: lists.sort((a, b) => b.length - a.length || (a[0]! < b[0]! ? -1 : 1)),
  };
}

/** Returns the earliest time that is close to the median. A much earlier loss had another cause. */
function firstOf(timesMs: readonly number[]): number {
  const medianMs = medianOf(timesMs);
  return timesMs.reduce((first, ms) => ms >= medianMs - DETECTION_MS ? Math.min(first, ms) : first, medianMs);
}

/** Returns the median, or the lower of the two middle values. Values may be Infinity. */
function medianOf(values: readonly number[]): number {
  return Float64Array.from(values).sort()[(values.length - 1) >> 1]!;
}
