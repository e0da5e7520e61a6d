/** Builds the one-line summary of a diagnosis, for `serf doctor` and the dashboard. */
import type { Diagnosis } from "./finding.ts";

/** True if the diagnosis completed and found no sign of a problem. */
export function isAllClear({ findings, notes = [], drained = [], isIncomplete = false }: Diagnosis): boolean {
  // Drains are intentional, so their notes don't count.
  return findings.length === 0 && notes.length === drained.length && !isIncomplete;
}

/** Returns a text without a full stop, such as `2 errors, 1 warning`. */
export function verdictOf(diagnosis: Diagnosis): string {
  if (isAllClear(diagnosis)) return "No problems found";
  const counts = ["error", "warning"].flatMap((severity) => {
    const { length } = diagnosis.findings.filter((finding) => finding.severity === severity);
    return length === 0 ? [] : `${length} ${severity}${length === 1 ? "" : "s"}`;
  });
  return counts.join(", ") || (diagnosis.isIncomplete ? "The check was cut short" : "There may be a problem");
}
