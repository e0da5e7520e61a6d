/** Formats the output of `serf doctor`. */
import { printableLine } from "../../base/printable.ts";
import type { Diagnosis, Finding } from "../../doctor/finding.ts";
import type { LinkTest } from "../../report/report.ts";
import { untestedServices } from "../../doctor/unchecked.ts";
import { isAllClear, verdictOf } from "../../doctor/verdict.ts";
import { type Paint, quotedLines, wrapAdvice, wrapText } from "../paint.ts";

/** How many problems with the same code to show in full. A single cause often affects many members. */
const ALIKE_MAX = 3;
/** The maximum length of a line, in characters. Longer lines are hard to read. */
const WIDTH_MAX = 110;

/**
 * Formats the problems that a diagnosis found.
 * @param width the terminal width, or Infinity to disable wrapping.
 */
export function doctorText(diagnosis: Diagnosis, width: number, paint: Paint): string {
  const { findings, notes = [], remarks = [], unchecked } = diagnosis;
  const lineWidth = width === Infinity ? Infinity : Math.min(width, WIDTH_MAX);
  const note = [
    ...notes,
    ...remarks.map(({ code, text }) => `Note (${code}): ${text}`),
    unchecked ?? "",
    untestedServices(diagnosis),
  ].filter((text) => text !== "").map((text) => `${wrapText(text, lineWidth)}\n`).join("");
  const summary = verdictOf(diagnosis);
  if (findings.length === 0) {
    return `${paint(isAllClear(diagnosis) ? "green" : "yellow", `${summary}.`)}\n${note}`;
  }
  const texts = findings.flatMap((finding, index) => {
    const earlier = findings.slice(0, index).filter(({ code }) => code === finding.code).length;
    if (earlier < ALIKE_MAX) return [findingText(finding, lineWidth, paint)];
    return earlier === ALIKE_MAX ? [othersText(findings, finding.code, lineWidth)] : [];
  });
  return `${summary}\n\n${texts.join("\n")}${note && `\n${note}`}`;
}

/** Formats one line about the problems that are not shown in full. The line names the affected members. */
function othersText(findings: readonly Finding[], code: string, width: number): string {
  const others = findings.filter((finding) => finding.code === code).slice(ALIKE_MAX);
  const names = [...new Set(others.flatMap(({ members }) => members))];
  return wrapText(`${others.length} more with the code ${code}, about ${names.join(", ")}.`, width) + "\n";
}

function findingText(
  { code, severity, text, evidence, advice, explanation = [] }: Finding,
  width: number,
  paint: Paint,
): string {
  const [head, ...rest] = wrapText(`${severity.toUpperCase()}: ${text}`, width).split("\n");
  const word = severity.toUpperCase();
  return [
    paint(severity === "error" ? "red" : "yellow", word) + head!.slice(word.length),
    ...rest,
    ...evidence.map((line) => paint("dim", wrapText(`- ${line}`, width, "  "))),
    ...quotedLines(explanation, paint),
    wrapAdvice(`To do: ${advice}`, width, "  "),
    paint("dim", `  Code: ${code}`),
  ].join("\n") + "\n";
}

/** Shows which members can reach each other, as a table with a row and a column for each member. */
export function linksText({ links }: Diagnosis): string {
  const rows = Object.entries(links).filter(([, tests]) => tests.length > 0);
  const names = [...new Set(rows.flatMap(([from, tests]) => [from, ...tests.map(({ to }) => to)]))].sort();
  if (rows.length === 0) return "\nNo links were checked.\n";
  const numberWidth = String(names.length).length;
  const nameWidth = Math.max(4, ...names.map((name) => printableLine(name).length));
  const numbers = names.map((_, i) => String(i + 1).padStart(numberWidth));
  const lines = names.flatMap((from, i) => {
    const tests = links[from];
    const cells = names.map((to) => (from === to ? "\\" : cellOf(tests, to)).padStart(numberWidth));
    return `${numbers[i]} ${printableLine(from).padEnd(nameWidth)}  ${
      tests === undefined ? "(no report)" : cells.join(" ")
    }`;
  });
  const title = `${" ".repeat(numberWidth + 1)}${"from".padEnd(nameWidth)}  ${numbers.join(" ")}`;
  const legend =
    "Links: + UDP and TCP work, u only UDP works, t only TCP works, - neither works, blank: not checked";
  return `\n${legend}\n${title}\n${lines.map((line) => line.trimEnd()).join("\n")}\n`;
}

function cellOf(tests: readonly LinkTest[] | undefined, to: string): string {
  const test = tests?.find((one) => one.to === to);
  if (test === undefined) return " ";
  const hasUdp = test.udpMs !== undefined;
  const hasTcp = test.tcpMs !== undefined;
  return hasUdp ? hasTcp ? "+" : "u" : hasTcp ? "t" : "-";
}
