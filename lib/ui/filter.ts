/** Sorts the member table and builds the list of tags that users can filter by. */
import type { Finding } from "../doctor/finding.ts";
import { searchOf, termsOf } from "../report/member_filter.ts";
import type { MemberReport } from "../report/report.ts";
import { STATUS_RANK } from "../report/trouble.ts";

/** The sortable columns. Sorting by `status` puts members with problems first. */
export type SortKey =
  | "status"
  | "name"
  | "deployed"
  | "address"
  | "since"
  | "failures"
  | "roundTrip"
  | "version";

/** The order of the rows in the table of members. */
export interface Sort {
  readonly key: SortKey;
  readonly isDescending: boolean;
}

/** A tag with the number of members that have it. */
export interface TagCount {
  readonly tag: string;
  readonly count: number;
}

/** The page offers filters only for tags with at most this many distinct values. */
const TAG_VALUES_MAX = 30;

/** Adds a tag to the text of a search, or removes the tag if the text already has it. */
export function toggleTag(search: string, tag: string): string {
  const terms = termsOf(search);
  const rest = terms.filter((term) => term !== tag);
  if (rest.length === terms.length) rest.push(tag);
  return searchOf(rest);
}

/** Returns the tags that the page offers as filters, grouped by key. Sorts the keys, and the tags of each key. */
export function tagChoices(members: readonly MemberReport[]): ReadonlyMap<string, readonly TagCount[]> {
  const counts = new Map<string, Map<string, number>>();
  for (const { tags } of members) {
    for (const [key, value] of Object.entries(tags)) {
      const values = counts.get(key) ?? new Map<string, number>();
      counts.set(key, values.set(value, (values.get(value) ?? 0) + 1));
    }
  }
  const useful = [...counts].filter(([, values]) => values.size <= TAG_VALUES_MAX).sort(compareEntries);
  return new Map(useful.map(([key, values]) => {
    return [
      key,
      [...values].sort(compareEntries).map(([value, count]) => ({ tag: `${key}=${value}`, count })),
    ];
  }));
}

function compareEntries([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

/**
 * For each column, the order of the members after a click on the heading. A second click reverses the order. Members
 * that compare as equal are sorted by name.
 */
const COMPARE: Readonly<
  Record<Exclude<SortKey, "status" | "deployed">, (a: MemberReport, b: MemberReport) => number>
> = {
  name: () => 0,
  address: (a, b) => compareAddresses(a.address, b.address),
  since: (a, b) => b.statusAtMs - a.statusAtMs,
  failures: (a, b) => b.failures - a.failures,
  roundTrip: (a, b) => (b.roundTripMs ?? -1) - (a.roundTripMs ?? -1),
  version: (a, b) => a.version === b.version ? 0 : a.version < b.version ? -1 : 1,
};

/** The most severe problem of each member that has one, by the member's name. */
export type Problems = ReadonlyMap<string, Finding>;

export function problemsOf(findings: readonly Finding[]): Problems {
  const problems = new Map<string, Finding>();
  for (const finding of findings) {
    for (const name of finding.members) {
      const known = problems.get(name);
      if (known === undefined || known.severity === "warning" && finding.severity === "error") {
        problems.set(name, finding);
      }
    }
  }
  return problems;
}

/**
 * @returns a sorted copy of `members`. Sorting by status puts failed members first, then members with errors, then
 *   members with warnings. Among the rest, hosts with deployments come first.
 */
export function sortMembers(
  members: readonly MemberReport[],
  { key, isDescending }: Sort,
  problems: Problems = new Map(),
  deployedOn: (name: string) => string = () => "",
): MemberReport[] {
  const hasFailed = ({ status }: MemberReport) => Number(status === "failed");
  const hasVersion = ({ name }: MemberReport) => Number(deployedOn(name) !== "");
  const gravity = ({ name }: MemberReport) =>
    ({ error: 2, warning: 1, none: 0 })[problems.get(name)?.severity ?? "none"];
  const byStatus = (a: MemberReport, b: MemberReport) =>
    hasFailed(b) - hasFailed(a) || gravity(b) - gravity(a) || STATUS_RANK[a.status] - STATUS_RANK[b.status] ||
    b.failures - a.failures || hasVersion(b) - hasVersion(a);
  const names = new Intl.Collator("en", { numeric: true });
  const byDeployed = (a: MemberReport, b: MemberReport) =>
    names.compare(deployedOn(b.name), deployedOn(a.name));
  const compare = { ...COMPARE, status: byStatus, deployed: byDeployed }[key];
  const sign = isDescending ? -1 : 1;
  return [...members].sort((a, b) => sign * (compare(a, b) || names.compare(a.name, b.name)));
}

/** Compares the numbers in two addresses, so that 10.0.0.9 comes before 10.0.0.10. */
function compareAddresses(a: string, b: string): number {
  const left = a.split(/[.:]/);
  const right = b.split(/[.:]/);
  for (let i = 0; i < left.length; i++) {
    const difference = Number(left[i]) - Number(right[i] ?? 0);
    if (difference !== 0 && !Number.isNaN(difference)) return difference;
  }
  return 0;
}
