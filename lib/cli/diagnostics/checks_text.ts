/** Formats an agent's health checks and drain status for `serf status`. */
import { printableLine } from "../../base/printable.ts";
import { isShortUptime, startingText } from "../../app_contract/worker_start.ts";
import type { AgentReport } from "../../report/report.ts";
import { type CheckStatus, drainTexts, flapText, HOLD_TEXT } from "../../report/service_checks.ts";
import { durationText } from "../../base/human_text.ts";
import { type Colour, fit, type Paint, quotedLines, wrapText } from "../paint.ts";

/** The key order determines the order of the table's rows. */
const COLOURS: Readonly<Record<CheckStatus, Colour>> = {
  failing: "red",
  unknown: "yellow",
  passing: "green",
};
/** The width of the STATUS and SINCE columns. */
const SHORT_WIDTH = 7;

/** @returns a table followed by a blank line, or no lines if the agent has no health checks. */
export function checkLines(report: AgentReport, width: number, paint: Paint): string[] {
  const { serviceChecks = [], writtenAtMs } = report;
  if (serviceChecks.length === 0) return [];
  const longest = Math.max(
    "CHECK".length,
    ...serviceChecks.map((check) => [...printableLine(check.name)].length),
  );
  const nameWidth = Math.min(longest, Math.floor(width / 3));
  const tagsWidth = Math.max(0, width - nameWidth - 2 * SHORT_WIDTH - 6);
  const row = (check: string, status: string, since: string, tags: string) =>
    [fit(check, nameWidth), status, fit(since, SHORT_WIDTH), fit(tags, tagsWidth, true)].join("  ").trimEnd();
  const warning = (text: string, indent = "") =>
    wrapText(text, width, indent).split("\n").map((line) => paint("yellow", line));
  const rows = Object.entries(COLOURS).flatMap(([status, colour]) =>
    serviceChecks.filter((check) => check.status === status).flatMap((check) => {
      const tags = Object.entries(check.tags).map(([key, value]) => `${key}=${value}`).join(",");
      const mayBeStarting = check.isStarting || check.isExcused && report.isHeld;
      const reason = mayBeStarting && isShortUptime(check.reason) ? startingText() : check.reason;
      const why = check.delayMs === 0 ? reason : `${check.reason}. ${flapText(check.delayMs)}`;
      return [
        row(
          check.name,
          paint(check.isExcused && status === "failing" ? "dim" : colour, status),
          durationText(Math.max(0, writtenAtMs - check.sinceMs)),
          tags,
        ),
        ...why === "" ? [] : warning(why, "  "),
        ...check.isExcused ? [] : quotedLines(check.explanation?.lines ?? [], paint),
      ];
    })
  );
  const drain = [...drainTexts(report), ...report.isHeld ? [`${HOLD_TEXT}.`] : []].flatMap((text) =>
    warning(text)
  );
  return [
    paint("dim", row("CHECK", "STATUS ", "SINCE", "TAGS")),
    ...rows,
    ...drain,
    "",
  ];
}
