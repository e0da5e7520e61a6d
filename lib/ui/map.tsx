/** Draws a map of the cluster. Distances on the map represent estimated round-trip times between members. */
import { useMemo, useRef, useState } from "preact/hooks";
import type { MemberReport } from "../report/report.ts";
import type { MemberCoordinate } from "../http/cluster_source.ts";
import { countText, roundTripText, shortName } from "./format.ts";
import { Icon } from "./icons.tsx";
import { emptyMapText, measuredText } from "./map_notes.ts";
import { meanOf, type Point, project } from "./projection.ts";
import { findSites, mappedMembers, type Site, siteDistanceMs } from "./sites.ts";
import { useSize } from "./use_size.ts";

const MARGIN_PX = 44;
/**
 * The minimum width of the map, in seconds of round-trip time. Without this minimum, the members of one local network
 * would be far apart on the map.
 */
const EXTENT_MIN = 0.01;
/** The maximum distance between a click on the map and the member that the click selects. */
const REACH_PX = 14;
/**
 * The maximum number of sites that the map connects with lines. If there are more sites, the map draws no lines. A site
 * is a group of members that are close together.
 */
const LINKED_SITES_MAX = 4;
/** The maximum number of members for which the map draws large dots. */
const MANY = 300;
/** The maximum number of outliers for which the map shows names. An outlier is a member that belongs to no site. */
const NAMED_OUTLIERS_MAX = 6;
/** The maximum number of names of failed members that are listed above the map. */
const UNPLACED_MAX = 3;

interface MapProps {
  readonly coordinates: readonly MemberCoordinate[];
  readonly members: ReadonlyMap<string, MemberReport>;
  /** The names of the members that match the filters. The other members are drawn faintly. */
  readonly matching: ReadonlySet<string>;
  readonly self: string;
  readonly onMember: (name: string) => void;
}

/** The position of a member on the map, in pixels. */
interface Place extends Point {
  readonly name: string;
}

/** Draws each member as a dot on a map, so that members with short round trips between them are close together. */
export function ClusterMap({ coordinates, members, matching, self, onMember }: MapProps) {
  const frame = useRef<HTMLDivElement>(null);
  const { width, height } = useSize(frame);
  const [pointed, setPointed] = useState<Place>();
  const { placed: known, unplacedFailed } = useMemo(() => mappedMembers(coordinates, members), [
    coordinates,
    members,
  ]);
  const { sites, outliers } = useMemo(() => findSites(known, members), [known]);
  const points = useMemo(() => project(known.map(({ vec }) => vec)), [known]);
  const { places, pxPerSecond } = useMemo(() => arrange(known, points, width, height), [
    points,
    width,
    height,
  ]);
  const placeOf = useMemo(() => new Map(places.map((place) => [place.name, place])), [places]);
  const peers = useMemo(
    () => [...members.values()].filter(({ name, status }) => status === "alive" && name !== self),
    [members, self],
  );
  const measured = useMemo(() => measuredText(peers), [peers]);

  const [matches, others] = split(places, ({ name }) => matching.has(name));
  const hasFailed = ({ name }: Place) => members.get(name)?.status === "failed";
  const [failed, alive] = split(matches, hasFailed);
  const [otherFailed, otherAlive] = split(others, hasFailed);
  const centres = sites.map((site) => centreOf(site, placeOf));
  const nearest = (event: MouseEvent) => {
    const box = frame.current!.getBoundingClientRect();
    return nearestPlace(places, event.clientX - box.left, event.clientY - box.top);
  };
  return (
    <section class="pane map" aria-label="Map">
      <header>
        <h2>Round trips</h2>
        <span class="quiet">{describe(sites, outliers)}</span>
      </header>
      {sites.length <= 1 && measured !== "" && <p class="measured">{measured}</p>}
      <Unplaced names={unplacedFailed} onMember={onMember} />
      <div
        class={pointed === undefined ? "frame" : "frame is-pointing"}
        ref={frame}
        onMouseMove={(event) => setPointed(nearest(event))}
        onMouseLeave={() => setPointed(undefined)}
        onClick={(event) => {
          const place = nearest(event);
          if (place !== undefined) onMember(place.name);
        }}
      >
        <svg width={width} height={height} role="img" aria-label={describe(sites, outliers)}>
          {sites.length <= LINKED_SITES_MAX && <Links sites={sites} centres={centres} />}
          <path class="dots is-faint" d={dots(otherAlive)} />
          <path class="crosses is-faint" d={crosses(otherFailed)} />
          <path class={places.length > MANY ? "dots is-small" : "dots"} d={dots(alive)} />
          <path class="crosses" d={crosses(failed)} />
          <Marker place={pointed} radius={6} />
          <Marker place={placeOf.get(self)} radius={4} />
          {sites.map(({ label, members }, index) =>
            label !== "" && (
              <text key={label} class="site" x={centres[index]!.x} y={labelY(members, placeOf, height)}>
                {label}
              </text>
            )
          )}
          {outliers.slice(0, NAMED_OUTLIERS_MAX).map(({ name }) => (
            <text key={name} class="outlier" x={placeOf.get(name)!.x} y={placeOf.get(name)!.y - 8}>
              {shortName(name)}
            </text>
          ))}
          {places.length > 0 && <Scale pxPerSecond={pxPerSecond} width={width} height={height} />}
        </svg>
        {places.length > 0 ? <Legend /> : <p class="empty">{emptyMapText(peers, coordinates)}</p>}
        {pointed !== undefined && <Tip place={pointed} member={members.get(pointed.name)} width={width} />}
      </div>
    </section>
  );
}

function Legend() {
  return (
    <p class="legend" aria-hidden="true">
      <svg width="12" height="12">
        <circle cx="6" cy="6" r="4" />
      </svg>
      this agent
      <svg width="12" height="12">
        <path class="crosses" d={crosses([{ x: 6, y: 6 }])} />
      </svg>
      failed
    </p>
  );
}

/** Lists the failed members whose position is unknown, because they failed before this agent could measure it. */
function Unplaced({ names, onMember }: { names: readonly string[] } & Pick<MapProps, "onMember">) {
  if (names.length === 0) return null;
  return (
    <p class="unplaced quiet">
      Failed, position unknown:
      {names.slice(0, UNPLACED_MAX).map((name) => (
        <button
          type="button"
          class="tag"
          key={name}
          title={name}
          onClick={() => onMember(name)}
        >
          <Icon name="failed" /> <bdi>{shortName(name)}</bdi>
        </button>
      ))}
      {names.length > UNPLACED_MAX && <span>and {names.length - UNPLACED_MAX} more</span>}
    </p>
  );
}

function describe(sites: readonly Site[], outliers: readonly MemberCoordinate[]): string {
  if (sites.length === 0) return outliers.length === 0 ? "No map yet" : countText(outliers.length, "member");
  const far = outliers.length === 0 ? "" : `, ${countText(outliers.length, "member")} far away`;
  return countText(sites.length, "site") + far;
}

/** Scales the points so that they fill the map. Rotates them if the map is taller than it is wide. */
function arrange(
  coordinates: readonly MemberCoordinate[],
  points: readonly Point[],
  width: number,
  height: number,
): { places: Place[]; pxPerSecond: number } {
  const range = (values: readonly number[]) => {
    const min = values.reduce((a, b) => Math.min(a, b), 0);
    const max = values.reduce((a, b) => Math.max(a, b), 0);
    return { middle: (min + max) / 2, extent: Math.max(EXTENT_MIN, max - min) };
  };
  const long = range(points.map(({ x }) => x));
  const short = range(points.map(({ y }) => y));
  const [longPx, shortPx] = width < height ? [height, width] : [width, height];
  const room = (size: number) => Math.max(1, size - 2 * MARGIN_PX);
  const pxPerSecond = Math.min(room(longPx) / long.extent, room(shortPx) / short.extent);
  const places = points.map((point, i) => {
    const along = longPx / 2 + (point.x - long.middle) * pxPerSecond;
    const across = shortPx / 2 + (point.y - short.middle) * pxPerSecond;
    return {
      name: coordinates[i]!.name,
      x: width < height ? across : along,
      y: width < height ? along : across,
    };
  });
  return { places, pxPerSecond };
}

function split(places: readonly Place[], test: (place: Place) => boolean): [Place[], Place[]] {
  return [places.filter(test), places.filter((place) => !test(place))];
}

function centreOf({ members }: Site, placeOf: ReadonlyMap<string, Place>): Point {
  const [x, y] = meanOf(members.map(({ name }) => [placeOf.get(name)!.x, placeOf.get(name)!.y]));
  return { x: x!, y: y! };
}

/** The vertical position of a site's label: above its members in the upper half of the map, else below them. */
function labelY(
  members: readonly MemberCoordinate[],
  placeOf: ReadonlyMap<string, Place>,
  height: number,
): number {
  const ys = members.map(({ name }) => placeOf.get(name)!.y);
  const top = ys.reduce((a, b) => Math.min(a, b));
  const bottom = ys.reduce((a, b) => Math.max(a, b));
  return top + bottom < height ? top - 10 : bottom + 18;
}

function nearestPlace(places: readonly Place[], x: number, y: number): Place | undefined {
  let nearest: Place | undefined = undefined;
  let least = REACH_PX;
  for (const place of places) {
    const away = Math.hypot(place.x - x, place.y - y);
    if (away < least) nearest = place, least = away;
  }
  return nearest;
}

/** Draws all members as one path, which is faster than many circles. A dot is a zero-length line. */
function dots(places: readonly Place[]): string {
  return places.map(({ x, y }) => `M${x.toFixed(1)} ${y.toFixed(1)}h0`).join("");
}

function crosses(places: readonly Point[]): string {
  return places.map(({ x, y }) => `M${(x - 4).toFixed(1)} ${(y - 4).toFixed(1)}l8 8m0-8l-8 8`).join("");
}

function Marker({ place, radius }: { place: Place | undefined; radius: number }) {
  return place === undefined ? null : <circle cx={place.x} cy={place.y} r={radius} />;
}

function Links({ sites, centres }: { sites: readonly Site[]; centres: readonly Point[] }) {
  const pairs = sites.flatMap((a, i) => sites.slice(i + 1).map((b, j) => ({ a, b, from: i, to: i + 1 + j })));
  return (
    <g class="links">
      {pairs.map(({ a, b, from, to }) => {
        const start = centres[from]!;
        const end = centres[to]!;
        return (
          <g key={`${from} ${to}`}>
            <path d={`M${start.x} ${start.y}L${end.x} ${end.y}`} />
            <text x={(start.x + end.x) / 2} y={(start.y + end.y) / 2 + 4}>
              {roundTripText(siteDistanceMs(a, b))}
            </text>
          </g>
        );
      })}
    </g>
  );
}

/** Draws the map's scale bar, labelled with the round-trip time that its length represents. */
function Scale({ pxPerSecond, width, height }: { pxPerSecond: number; width: number; height: number }) {
  const longest = 1000 * width / 4 / pxPerSecond;
  const decade = 10 ** Math.floor(Math.log10(longest));
  const ms = [5, 2, 1].find((step) => step * decade <= longest)! * decade;
  const length = ms / 1000 * pxPerSecond;
  return (
    <g class="scale">
      <path d={`M12 ${height - 16}v4h${length.toFixed(1)}v-4`} />
      <text x={18 + length} y={height - 11}>{ms} ms</text>
    </g>
  );
}

interface TipProps {
  readonly place: Place;
  readonly member: MemberReport | undefined;
  readonly width: number;
}

function Tip({ place, member, width }: TipProps) {
  const isRight = place.x > width / 2;
  const side = isRight ? { right: `${width - place.x + 10}px` } : { left: `${place.x + 10}px` };
  return (
    <div class="tip" style={{ ...side, top: `${Math.max(0, place.y - 12)}px` }}>
      <b>
        <bdi>{place.name}</bdi>
      </b>{" "}
      {member?.status === "alive" ? roundTripText(member.roundTripMs) : member?.status}
    </div>
  );
}
