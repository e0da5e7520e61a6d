/** Groups cluster members into sites. Members of the same site have low round-trip times to each other. */
import type { MemberReport } from "../report/report.ts";
import type { MemberCoordinate } from "../http/cluster_source.ts";
import { distance, meanOf } from "./projection.ts";

/** A group of members with short round trips between them. */
export interface Site {
  /**
   * A tag that most members of this site have, and few other members have, such as `dc=fra`. Empty if there is no such
   * tag, or if the cluster has only one site.
   */
  readonly label: string;
  readonly members: readonly MemberCoordinate[];
  readonly centre: readonly number[];
  /** The mean delay of the members' own network links, in seconds. */
  readonly height: number;
}

/**
 * The minimum radius of a site, in seconds of round-trip time. Round trips within a local network are shorter, so the
 * map never splits one into several sites.
 */
const RADIUS_MIN = 0.005;
/**
 * The map does not show a member if the relative error of its coordinate is at least this value. A new member begins
 * with an error of 1.5.
 */
const ERROR_MAX = 1;
/** A site's radius as a fraction of the cluster's radius, which is the radius that contains 90 % of the members. */
const RADIUS_PART = 0.3;
/** The minimum size of a site, as a fraction of all members. The members of a smaller group belong to no site. */
const MEMBERS_PART_MIN = 0.01;
/** The maximum number of sites. If there are more groups, only the largest groups are sites. */
const SITES_MAX = 12;
/**
 * The thresholds for using a tag as the label of a site with n members. At least `LABEL_INSIDE_MIN * n` members inside
 * the site must have the tag, and at most `LABEL_OUTSIDE_MAX * n` members outside it.
 */
const LABEL_INSIDE_MIN = 0.8;
const LABEL_OUTSIDE_MAX = 0.4;

/** Returns the coordinates with a small error, or none if more than half of all coordinates have a large error. */
export function settledCoordinates(coordinates: readonly MemberCoordinate[]): readonly MemberCoordinate[] {
  const settled = coordinates.filter(({ error }) => error < ERROR_MAX);
  return settled.length < coordinates.length / 2 ? [] : settled;
}

/**
 * Decides which members the map shows. Members that left are not shown, although the agent still has their coordinates.
 * @returns the coordinates to draw, and the names of the failed members that have no usable coordinate.
 */
export function mappedMembers(
  coordinates: readonly MemberCoordinate[],
  members: ReadonlyMap<string, MemberReport>,
): { placed: readonly MemberCoordinate[]; unplacedFailed: readonly string[] } {
  const placed = settledCoordinates(
    coordinates.filter(({ name }) => (members.get(name)?.status ?? "left") !== "left"),
  );
  const names = new Set(placed.map(({ name }) => name));
  const unplaced = [...members.values()].filter(({ name, status }) =>
    status === "failed" && !names.has(name)
  );
  return { placed, unplacedFailed: unplaced.map(({ name }) => name) };
}

/** Divides a cluster into sites. @returns the sites, the largest first, and the members that belong to no site. */
export function findSites(
  coordinates: readonly MemberCoordinate[],
  members: ReadonlyMap<string, MemberReport>,
): { sites: readonly Site[]; outliers: readonly MemberCoordinate[] } {
  const radius = radiusFor(coordinates);
  // The first call finds the groups. The second call puts each member into the nearest group, or into a new one.
  const first = group(coordinates, [], radius);
  const groups = group(coordinates, first.map((each) => meanOf(each.map(({ vec }) => vec))), radius)
    .sort((a, b) => b.length - a.length);
  const sizeMin = Math.max(2, coordinates.length * MEMBERS_PART_MIN);
  const large = groups.filter(({ length }, index) => length >= sizeMin && index < SITES_MAX);
  const sites = large.map((each) => ({
    label: large.length === 1 ? "" : labelOf(each, coordinates, members),
    members: each,
    centre: meanOf(each.map(({ vec }) => vec)),
    height: each.reduce((sum, { height }) => sum + height, 0) / each.length,
  }));
  return { sites, outliers: groups.slice(large.length).flat() };
}

/** The estimated round trip between members of two sites, in milliseconds. */
export function siteDistanceMs(a: Site, b: Site): number {
  return 1000 * (distance(a.centre, b.centre) + a.height + b.height);
}

function radiusFor(coordinates: readonly MemberCoordinate[]): number {
  const centre = meanOf(coordinates.map(({ vec }) => vec));
  const distances = coordinates.map(({ vec }) => distance(vec, centre)).sort((a, b) => a - b);
  return Math.max(RADIUS_MIN, RADIUS_PART * (distances[Math.floor(distances.length * 0.9)] ?? 0));
}

/** Puts each coordinate into the group of the nearest centre. If none is within the radius, begins a new group. */
function group(
  coordinates: readonly MemberCoordinate[],
  centres: readonly (readonly number[])[],
  radius: number,
): MemberCoordinate[][] {
  const groups = centres.map((centre) => ({ centre, members: [] as MemberCoordinate[] }));
  for (const coordinate of coordinates) {
    let nearest = undefined;
    let nearestDistance = radius;
    for (const each of groups) {
      const away = distance(each.centre, coordinate.vec);
      if (away <= nearestDistance) nearest = each, nearestDistance = away;
    }
    if (nearest === undefined) groups.push({ centre: coordinate.vec, members: [coordinate] });
    else nearest.members.push(coordinate);
  }
  return groups.map(({ members }) => members).filter(({ length }) => length > 0);
}

function labelOf(
  site: readonly MemberCoordinate[],
  all: readonly MemberCoordinate[],
  members: ReadonlyMap<string, MemberReport>,
): string {
  const inside = countTags(site, members);
  const everywhere = countTags(all, members);
  for (const [tag, count] of inside) {
    const outside = everywhere.get(tag)! - count;
    if (count >= LABEL_INSIDE_MIN * site.length && outside <= LABEL_OUTSIDE_MAX * site.length) return tag;
  }
  return "";
}

function countTags(
  coordinates: readonly MemberCoordinate[],
  members: ReadonlyMap<string, MemberReport>,
): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { name } of coordinates) {
    for (const [key, value] of Object.entries(members.get(name)?.tags ?? {})) {
      const tag = `${key}=${value}`;
      counts.set(tag, (counts.get(tag) ?? 0) + 1);
    }
  }
  return counts;
}
