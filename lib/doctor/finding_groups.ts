/** Groups findings that describe the same problem on different hosts, to save screen space. */
import type { Finding } from "./finding.ts";

/** Findings whose texts differ only in the host and in measured values, in their original order. */
export type FindingGroup = readonly [first: Finding, ...others: Finding[]];

/** Matches a duration, a percentage or a count in the text of a finding. */
const MEASURED = /\b(?:up to |at least )?\d[\d.]* (?:(?:ms|s|min|h|days|times)\b|%)|\bonce\b/g;

/** @returns the error groups, then the warning groups, each in their original order. */
export function groupAlike(findings: readonly Finding[]): FindingGroup[] {
  const sorted = findings.toSorted((a, b) => Number(b.severity === "error") - Number(a.severity === "error"));
  return Array.from(Map.groupBy(sorted, keyOf).values(), ([first, ...others]) => [first!, ...others]);
}

function keyOf(finding: Finding): string | Finding {
  const { code, severity, text, members } = finding;
  // Look for the host in the form `web-1 (10.0.0.5:7946)`. A finding without it gets its own group.
  const begin = members.length === 1 ? text.indexOf(`${members[0]} (`) : -1;
  if (begin < 0) return finding;
  const end = text.indexOf(")", begin + members[0]!.length);
  return `${code} ${severity} ${(text.slice(0, begin) + text.slice(end)).replace(MEASURED, "")}`;
}
