/** Chooses which columns the member table shows and how wide they are. */
import type { MemberReport } from "../report/report.ts";
import type { SortKey } from "./filter.ts";
import { type HostVersions, versionsText } from "./host_versions.tsx";

export interface Column {
  readonly key: SortKey | "tags";
  readonly title: string;
  /** The minimum width in pixels. */
  readonly px: number;
  /** The preferred width. The column grows to this width before columns with a `share` get any extra space. */
  readonly wantedPx?: number;
  /** The column's share of the remaining space. */
  readonly share?: number;
}

/** The character width and the gap between cells, in pixels. The gap must match styles/members.css. */
const CHAR_PX = 7.3;
const GAP_PX = 12;
/** Longer addresses are truncated. So are longer version lists, unless the table has room to spare. */
const CHARS_MAX = 26;
const WANTED_CHARS_MAX = 80;
/** Extra width for the state icon and the margins around the versions. */
const STATE_PX = 32;
const NAME_CHARS_MAX = 18;
const BOLD_FACTOR = 1.15;
/** The columns to drop, in order, if the table is too narrow. The member details panel still shows their values. */
const SPARE: readonly Column["key"][] = ["version", "roundTrip", "failures"];

/** Chooses the columns. The Serf version column appears only while the agents run different versions. */
export function columnsFor(members: readonly MemberReport[], versions: HostVersions): Column[] {
  const widthOf = (texts: readonly string[], charsMin: number, charsMax = CHARS_MAX) =>
    CHAR_PX * Math.min(charsMax, texts.reduce((most, { length }) => Math.max(most, length), charsMin));
  // Ignore the states when measuring. They change every few seconds during a rollout, and the width must stay stable.
  const deployed = Array.from(
    versions.values(),
    (own) => versionsText(own.map((each) => ({ ...each, state: "ok" }))),
  );
  const agents = new Set(members.filter(({ status }) => status === "alive").map(({ version }) => version));
  return [
    { key: "status", title: "Status", px: 72 },
    {
      key: "name",
      title: "Name",
      px: BOLD_FACTOR * widthOf(members.map(({ name }) => name.slice(0, NAME_CHARS_MAX)), 8),
      share: 1,
    },
    ...versions.size === 0 ? [] : [
      {
        key: "deployed",
        title: "Deployed",
        px: widthOf(deployed, 5) + STATE_PX,
        wantedPx: widthOf(deployed, 5, WANTED_CHARS_MAX) + STATE_PX,
      } as const,
    ],
    { key: "address", title: "Address", px: widthOf(members.map(({ address }) => address), 14) },
    { key: "since", title: "Since", px: 48 },
    { key: "failures", title: "Failures", px: 58 },
    { key: "roundTrip", title: "Round trip", px: 72 },
    ...agents.size > 1 ? [{ key: "version", title: "Serf", px: 52 } as const] : [],
    { key: "tags", title: "Tags", px: 170, share: 4 },
  ];
}

/** @returns undefined if the table is too narrow for single-line rows. */
export function columnsWithin(columns: readonly Column[], widthPx: number): Column[] | undefined {
  for (let count = 0; count <= SPARE.length; count++) {
    const kept = columns.filter(({ key }) => !SPARE.slice(0, count).includes(key));
    if (tablePx(kept) <= widthPx) return kept;
  }
  return undefined;
}

function tablePx(columns: readonly Column[]): number {
  return columns.reduce((sum, { px }) => sum + px + GAP_PX, GAP_PX);
}

/** The value of `grid-template-columns`. */
export function gridOf(columns: readonly Column[]): string {
  return columns.map(({ px, wantedPx = px, share }) =>
    `minmax(${px}px, ${share === undefined ? `${wantedPx}px` : `${share}fr`})`
  ).join(" ");
}
