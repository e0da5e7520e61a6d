/** Chooses which columns the member table shows and how wide they are. */
import type { MemberReport } from "../report/report.ts";
import type { SortKey } from "./filter.ts";
import { type HostVersions, versionsText } from "./host_versions.tsx";

export interface Column {
  readonly key: SortKey | "tags";
  readonly title: string;
  /** The minimum width in pixels. */
  readonly px: number;
  /** It grows to this width before the columns with a share get any room. */
  readonly wantedPx?: number;
  /** Its share of the room that is left. */
  readonly share?: number;
}

/** The width of a character, and the space beside a cell, in pixels. styles/members.css has the second number too. */
const CHAR_PX = 7.3;
const GAP_PX = 12;
/** A longer address is cut off, and so is a longer list of versions if the table has no room to spare. */
const CHARS_MAX = 26;
const WANTED_CHARS_MAX = 80;
/** For the icon of a state, and the margins of the versions. */
const STATE_PX = 32;
const NAME_CHARS_MAX = 18;
const BOLD_FACTOR = 1.15;
/** A table that is too narrow loses these columns, in this order. The panel of a member has their values. */
const SPARE: readonly Column["key"][] = ["version", "roundTrip", "failures"];

/** The version of the agents has a column only while they differ. */
export function columnsFor(members: readonly MemberReport[], versions: HostVersions): Column[] {
  const widthOf = (texts: readonly string[], charsMin: number, charsMax = CHARS_MAX) =>
    CHAR_PX * Math.min(charsMax, texts.reduce((most, { length }) => Math.max(most, length), charsMin));
  // The width must not change with the states, which change every few seconds in a rollout.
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

/** @returns undefined if the table is too narrow for one line in each row. */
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
