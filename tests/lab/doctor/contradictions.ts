/** Two rules that hold for every finding, whatever the fault is. They read only what the user sees. */
import type { Diagnosis, Finding } from "../../../lib/doctor/finding.ts";

/** These findings say that the member does not answer. */
const SILENT = [
  "host-unreachable",
  "inbound-blocked",
  "isolated",
  "process-stuck",
  "tcp-inbound-blocked",
  "tcp-outbound-blocked",
];
/** An error reply, or an active close. */
const ANSWER = /TCP: .*(?:EOF|reset by peer|remote error|msgType|crypt)/;
/** The evidence of these findings always fits several causes. */
const AMBIGUOUS = [
  "connection-rejected",
  "host-unreachable",
  "partition",
  "process-ended",
  "process-stuck",
  "service-unreachable",
];
const ALTERNATIVE = /, or |\bIf it |, and that /;

/** Returns the findings that contradict their evidence, or that give one cause where it fits several. */
export function contradictionsOf({ findings, links }: Pick<Diagnosis, "findings" | "links">): Finding[] {
  return findings.filter(({ code, text, evidence, advice, members }) => {
    const hasReported = members.some((name) => Object.hasOwn(links, name));
    const isCalledDead = code === "process-ended" || evidence.some((line) => line.includes("is not running"));
    return hasReported && isCalledDead ||
      SILENT.includes(code) && evidence.some((line) => ANSWER.test(line)) ||
      AMBIGUOUS.includes(code) && !ALTERNATIVE.test(`${text} ${advice}`);
  });
}
