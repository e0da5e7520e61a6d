/** Formats the output of `serf status`. */
import { printableLine } from "../../base/printable.ts";
import { encryptionOf, type EncryptionState } from "../../report/encryption.ts";
import { knownMembers, omittedFailuresText } from "../../report/failed_elsewhere.ts";
import { ownStateOf } from "../../doctor/own_state.ts";
import type { AgentReport, MemberReport } from "../../report/report.ts";
import { LEVELS, stateIn } from "../../report/service_state.ts";
import { durationText } from "../../base/human_text.ts";
import { sortByTrouble, troubleOf } from "../../report/trouble.ts";
import { nameCell } from "../output.ts";
import { type Colour, fit, fitName, type Paint, wrapText } from "../paint.ts";
import { checkLines } from "./checks_text.ts";
import { serviceLines } from "./services_text.ts";

const COLOURS: Readonly<Record<MemberReport["status"], Colour>> = {
  alive: "green",
  leaving: "yellow",
  none: "yellow",
  left: "dim",
  failed: "red",
};

const ENCRYPTION_TEXTS: Readonly<Record<EncryptionState, string>> = {
  none: "Not encrypted.",
  not_enforced: "Encryption is not enforced.",
  enforced: "Encrypted.",
  unknown: "The agent has a key, but does not report whether it enforces encryption.",
};

/** The minimum width of the TAGS column. If there is less space, no tags are shown. */
const TAGS_WIDTH_MIN = 10;

/** How many services and problems to show. `serf services` and `serf doctor` list the rest. */
const SERVICES_MAX = 10;
const PROBLEMS_MAX = 3;

interface Column {
  readonly title: string;
  /** The maximum width in characters. The limit is raised to a third of the terminal width if that is larger. */
  readonly widthMax: number;
  of(member: MemberReport, nowMs: number): string;
}

const COLUMNS: readonly Column[] = [
  { title: "NAME", widthMax: Infinity, of: ({ name }) => nameCell(name) },
  { title: "ADDRESS", widthMax: 26, of: ({ address }) => address },
  { title: "STATUS", widthMax: 7, of: ({ status }) => status },
  {
    title: "SINCE",
    widthMax: 7,
    of: ({ statusAtMs }, nowMs) => statusAtMs === 0 ? "" : durationText(nowMs - statusAtMs),
  },
  {
    title: "RTT",
    widthMax: 7,
    of: ({ roundTripMs }) => roundTripMs === undefined ? "" : durationText(roundTripMs),
  },
  { title: "VERSION", widthMax: 12, of: ({ version }) => version },
  { title: "TAGS", widthMax: Infinity, of: ({ tags }) => tagsText(tags) },
];

/**
 * Formats a report as a summary, followed by tables of services, health checks and members.
 * @param width see {@linkcode statusTable}.
 */
export function statusText(report: AgentReport, width: number, paint: Paint): string {
  const { head, members } = statusTable(report, width, paint);
  const services = worstServiceLines(report, SERVICES_MAX, width, paint);
  return [
    ...summaryLines(report, "", width, paint),
    "",
    ...services.length === 0 ? [] : [...services, ""],
    ...checkLines(report, width, paint),
    head,
    ...members.flat(),
  ].join("\n") + "\n";
}

/** Formats the summary, in yellow if a service is broken. @param start a prefix for the summary. */
export function summaryLines(report: AgentReport, start: string, width: number, paint: Paint): string[] {
  const lines = wrapText(start + summaryOf(report), width).split("\n");
  return stateIn(report).problems.length === 0 ? lines : lines.map((line) => paint("yellow", line));
}

/** @param count how many services to list. An extra line says how many were omitted. */
export function worstServiceLines(report: AgentReport, count: number, width: number, paint: Paint): string[] {
  const worst = stateIn(report).services.toSorted((a, b) =>
    LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level)
  );
  const rest = worst.length - count;
  return [
    ...serviceLines(worst.slice(0, count), width, paint),
    ...rest > 0 ? [fit(`${rest} more: run 'serf services'`, width, true)] : [],
  ];
}

/**
 * Formats the member table.
 * @param width the terminal width, or Infinity to disable truncation.
 * @returns the header line and each member's lines. Members with problems come first.
 */
export function statusTable(
  report: AgentReport,
  width: number,
  paint: Paint,
): { head: string; members: readonly (readonly string[])[] } {
  const members = sortByTrouble(knownMembers(report), report.writtenAtMs);
  const versionCount = [...versionsOf(report).keys()].filter((version) => version !== "").length;
  const columns = COLUMNS.filter(({ title }) => title !== "VERSION" || versionCount > 1);
  const widths = widthsOf(columns, members, report.writtenAtMs, width);
  const row = (cells: readonly string[]) =>
    cells.map((
      cell,
      i,
    ) => (i === 0 ? fitName(cell, widths[i]!) : fit(cell, widths[i]!, i === cells.length - 1)));
  return {
    head: paint("dim", row(columns.map(({ title }) => title)).join("  ")).trimEnd(),
    members: members.map((member) => {
      const line = memberLine(member, columns, row, report.writtenAtMs, paint).trimEnd();
      const trouble = troubleOf(member, report.writtenAtMs).join("; ");
      const note = (colour: Colour, text: string) => paint(colour, fit(`  ${text}`, width, true));
      const { status, reason } = member;
      return [
        line,
        ...reason === undefined ? [] : [note(status === "left" ? "dim" : "yellow", `${status}: ${reason}`)],
        ...trouble === "" ? [] : [note("yellow", trouble)],
      ];
    }),
  };
}

function memberLine(
  member: MemberReport,
  columns: readonly Column[],
  row: (cells: readonly string[]) => string[],
  nowMs: number,
  paint: Paint,
): string {
  return row(columns.map((column) => column.of(member, nowMs)))
    .map((cell, i) => columns[i]!.title === "STATUS" ? paint(COLOURS[member.status], cell) : cell).join("  ");
}

/** Computes the column widths. If space is short, tags are truncated first, then names. */
function widthsOf(
  columns: readonly Column[],
  members: readonly MemberReport[],
  nowMs: number,
  width: number,
): number[] {
  const [name, ...widths] = columns.map(({ title, widthMax, of }) => {
    const longest = members.reduce(
      (most, member) => Math.max(most, [...printableLine(of(member, nowMs))].length),
      title.length,
    );
    return Math.min(longest, Math.max(widthMax, Math.floor(width / 3)));
  });
  if (width === Infinity) return [name!, ...widths];
  const left = width - widths.slice(0, -1).reduce((sum, one) => sum + one + 2, 0);
  const nameWidth = Math.max(0, Math.min(name!, left));
  const tagsWidth = left - nameWidth - 2;
  return [nameWidth, ...widths.slice(0, -1), tagsWidth < TAGS_WIDTH_MIN ? 0 : tagsWidth];
}

/** Describes the cluster in a few words. */
export function summaryOf(report: AgentReport): string {
  const { problems } = stateIn(report);
  const members = knownMembers(report);
  const count = (status: string) => members.filter((member) => member.status === status).length;
  const statuses = ["failed", "leaving", "alive", "left"].filter((status) => count(status) > 0)
    .map((status) => `${count(status)} ${status}`);
  const versions = Array.from(
    versionsOf(report),
    ([version, number]) => `${version || "unknown"} (${number})`,
  );
  const hasVersions = members.some(({ version }) => version !== "");
  return [
    ...report.cluster === undefined ? [] : [`Cluster ${report.cluster}.`],
    `${members.length} ${members.length === 1 ? "member" : "members"}: ${statuses.join(", ")}.`,
    ...omittedFailuresText(report),
    ...hasVersions ? [`Versions: ${versions.join(", ")}.`] : [],
    ENCRYPTION_TEXTS[encryptionOf(report)],
    ...problems.slice(0, PROBLEMS_MAX),
    ...problems.length > PROBLEMS_MAX ? ["There are more problems."] : [],
    ownStateOf(report, problems.length > 0),
  ].join(" ");
}

/** Counts the members with each version, except members that have left. The key for an unknown version is "". */
function versionsOf({ members }: AgentReport): ReadonlyMap<string, number> {
  const versions = new Map<string, number>();
  for (const { version, status } of members) {
    if (status === "left") continue;
    versions.set(version, (versions.get(version) ?? 0) + 1);
  }
  return versions;
}

function tagsText(tags: Readonly<Record<string, string>>): string {
  return Object.entries(tags).map(([key, value]) => `${key}=${value}`).join(",");
}
