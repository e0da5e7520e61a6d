/**
 * Renders the `serf status -watch` screen. The summary, services and problems appear at the top, above a scrollable
 * member list.
 */
import type { Finding } from "../../doctor/finding.ts";
import { groupAlike } from "../../doctor/finding_groups.ts";
import { knownMembers } from "../../report/failed_elsewhere.ts";
import { filterMembers } from "../../report/member_filter.ts";
import type { AgentReport } from "../../report/report.ts";
import { listNames } from "../../base/human_text.ts";
import type { TerminalSize } from "../../platform/platform.ts";
import { localTimeText } from "../../support/local_time.ts";
import { fit, type Paint, wrapText } from "../paint.ts";
import { statusTable, summaryLines, worstServiceLines } from "./status_text.ts";

/** The maximum fraction of the screen height used for problems. */
const FINDINGS_PART = 1 / 3;
/** The maximum fraction of the screen height used for services. */
const SERVICES_PART = 1 / 6;
const FILTER_CHARS_MAX = 100;
/** Longer than any table, so scrolling by this many lines always reaches the top or bottom. */
const LINES_MAX = 1e9;
const KEYS_HINT = "arrows scroll, / filters, q quits";

/** The agent's latest replies. */
export interface Watched {
  readonly report: AgentReport;
  readonly findings: readonly Finding[];
  /** The notes of the last diagnosis. */
  readonly notes?: readonly string[];
  /** When the report arrived, according to this host's clock. */
  readonly atMs: number;
  /** Why the report could not be refreshed, or "" if it is current. */
  readonly fault: string;
}

interface Table {
  /** The inputs that the table was built from. The table is rebuilt when any of them changes. */
  readonly from: readonly unknown[];
  readonly head: string;
  /** Each line with the index of its member. */
  readonly lines: readonly { readonly text: string; readonly index: number }[];
  /** The number of members. */
  readonly count: number;
}

export class WatchScreen {
  /** The scroll offset: the number of table lines above the visible area. */
  #top = 0;
  /** The number of lines available for the table when the screen was last drawn. */
  #room = 1;
  #filter = "";
  #isTyping = false;
  #table: Table | undefined;

  /** Handles keyboard input, which may contain several keystrokes. @returns true if the user wants to quit. */
  onInput(text: string): boolean {
    // deno-lint-ignore no-control-regex
    const keys = text.match(/\x1b[[O][\d;]*[~A-Za-z]|[^]/gu) ?? [];
    return keys.some((key) => this.#onKey(key));
  }

  #onKey(key: string): boolean {
    if (key === "\x03" || key === "q" && !this.#isTyping) return true;
    const steps: Readonly<Record<string, number>> = {
      A: -1, // Arrow up and down.
      B: 1,
      "5~": -this.#room, // Page up and down.
      "6~": this.#room,
      H: -LINES_MAX, // Home and End.
      "1~": -LINES_MAX,
      F: LINES_MAX,
      "4~": LINES_MAX,
    };
    if (key.length > 2) {
      this.#top = Math.max(0, Math.min(LINES_MAX, this.#top + (steps[key.slice(2)] ?? 0)));
    } else if (key === "\x1b") this.#type("", false);
    else if (!this.#isTyping) this.#isTyping = key === "/";
    else if (key === "\r" || key === "\n") this.#isTyping = false;
    else if (key === "\x7f" || key === "\b") this.#type([...this.#filter].slice(0, -1).join(""), true);
    else if (key >= " ") this.#type((this.#filter + key).slice(0, FILTER_CHARS_MAX), true);
    return false;
  }

  #type(filter: string, isTyping: boolean): void {
    this.#filter = filter;
    this.#isTyping = isTyping;
    this.#top = 0;
  }

  /** @param nowMs this host's wall-clock time. @returns one line per terminal row. */
  lines(watched: Watched, nowMs: number, { columns, rows }: TerminalSize, paint: Paint): string[] {
    const { report, atMs, fault } = watched;
    const isOld = fault !== "";
    // Stale data is dimmed and has no other colors.
    const shade: Paint = isOld ? (_, text) => text : paint;
    const { head, lines, count } = this.#tableOf(report, columns, isOld, shade);
    const age = isOld ? `As of ${clockText(atMs)}, because the agent is not responding: ${fault}` : "";
    const top = [
      ...summaryLines(report, `${clockText(nowMs)}  `, columns, shade),
      ...isOld ? wrapText(age, columns).split("\n").map((line) => paint("red", line)) : [],
    ];
    const above = [
      ...worstServiceLines(report, Math.floor(rows * SERVICES_PART), columns, shade),
      ...findingLines(watched, columns, Math.floor(rows * FINDINGS_PART), shade),
      "",
      head,
    ];
    this.#room = Math.max(1, rows - 1 - top.length - above.length);
    this.#top = Math.max(0, Math.min(this.#top, lines.length - this.#room));
    const visible = lines.slice(this.#top, this.#top + this.#room);
    const range = visible.length === 0
      ? "No member matches"
      : `${visible[0]!.index + 1}-${visible.at(-1)!.index + 1} of ${count}`;
    const body = [...above, ...visible.map(({ text }) => text)];
    const shown = [...top, ...isOld ? body.map((line) => paint("dim", line)) : body].slice(0, rows - 1);
    const blank = Array<string>(rows - 1 - shown.length).fill("");
    return [...shown, ...blank, this.#footer(range, columns, paint)];
  }

  /** Caches the member table, because formatting 10,000 members takes 0.1 s. */
  #tableOf(report: AgentReport, columns: number, isOld: boolean, paint: Paint): Table {
    const from = [report, columns, isOld, this.#filter];
    if (this.#table === undefined || from.some((each, i) => each !== this.#table!.from[i])) {
      const members = filterMembers(knownMembers(report), this.#filter, "");
      const { head, members: rows } = statusTable(
        { ...report, members, failedElsewhere: [] },
        columns,
        paint,
      );
      const lines = rows.flatMap((own, index) => own.map((text) => ({ text, index })));
      this.#table = { from, head, lines, count: members.length };
    }
    return this.#table;
  }

  #footer(range: string, columns: number, paint: Paint): string {
    if (this.#isTyping) {
      return fit(`/${this.#filter}_  ${range}  Enter to apply, Esc to clear`, columns, true);
    }
    const filter = this.#filter === "" ? "" : `/${this.#filter}  `;
    return paint("dim", fit(`${filter}${range}  ${KEYS_HINT}`, columns, true));
  }
}

/** Formats the problems (worst first) and then the notes, in at most `rowsMax` lines. */
function findingLines(
  { findings, notes = [] }: Watched,
  columns: number,
  rowsMax: number,
  paint: Paint,
): string[] {
  const entries = [
    ...groupAlike(findings).map(([first, ...others]) => {
      const names = others.flatMap(({ members }) => members);
      const text = names.length === 0 ? first.text : `${first.text} Also on ${listNames(names)}.`;
      return { word: first.severity.toUpperCase(), text, count: 1 + others.length };
    }),
    ...notes.map((text) => ({ word: "NOTE", text, count: 1 })),
  ];
  const lines: string[] = [];
  for (const [index, { word, text }] of entries.entries()) {
    const own = wrapText(`${word}: ${text}`, columns).split("\n");
    const isLast = index === entries.length - 1;
    if (lines.length + own.length + (isLast ? 0 : 1) > rowsMax) {
      lines.push(
        `${entries.slice(index).reduce((sum, { count }) => sum + count, 0)} more: run 'serf doctor'`,
      );
      break;
    }
    lines.push(
      paint(word === "ERROR" ? "red" : "yellow", word) + own[0]!.slice(word.length),
      ...own.slice(1),
    );
  }
  return lines;
}

/** Formats a local time of day, such as `01:42:10`. */
function clockText(ms: number): string {
  return localTimeText(ms).slice(11, 19);
}
