/** Decides which findings of the doctor are right, and which faults it has missed. */
import type { Finding, Remark } from "../../../lib/doctor/finding.ts";
import type { ExpectedFindings, FindingPattern } from "./expected.ts";

/** A finding or a note. */
export type Statement = (Finding | Remark) & Pick<Finding, "evidence">;

/** A fault that has happened. */
export interface Truth {
  readonly name: string;
  readonly expected: ExpectedFindings;
  /** The names of the members with the fault. */
  readonly members: readonly string[];
}

export interface Verdict {
  /** The faults that a finding names. Faults with nothing to report are in neither list. */
  readonly named: readonly string[];
  readonly missed: readonly string[];
  /** Findings that accuse an innocent member, or give a cause that is not there. */
  readonly falseFindings: readonly Statement[];
  /** Of these, the findings that accuse a member without a fault of its own. */
  readonly accusations: readonly Statement[];
}

export function judge(findings: readonly Statement[], truths: readonly Truth[]): Verdict {
  const reportable = truths.filter(({ expected }) => expected.right.length > 0);
  const isNamed = (truth: Truth) => findings.some((finding) => fits(finding, truth, truth.expected.right));
  // A fault of a group lies in the network between its members, so none of them is guilty.
  const guilty = new Set(
    reportable.filter(({ expected }) => expected.about !== "group").flatMap(({ members }) => members),
  );
  const falseFindings = findings.filter((finding) => !isTrue(finding, truths));
  return {
    named: reportable.filter(isNamed).map(({ name }) => name),
    missed: reportable.filter((truth) => !isNamed(truth)).map(({ name }) => name),
    falseFindings,
    accusations: falseFindings.filter(({ members }) => members.some((name) => !guilty.has(name))),
  };
}

/** True if the faults explain the finding, and each member that it accuses. */
function isTrue(finding: Statement, truths: readonly Truth[]): boolean {
  const causes = truths.filter((truth) => {
    const { right, alsoTrue = [] } = truth.expected;
    return fits(finding, truth, [...right, ...alsoTrue]);
  });
  const guilty = new Set(causes.flatMap(({ members }) => members));
  return causes.length > 0 && finding.members.every((name) => guilty.has(name));
}

/** True if the finding has one of these codes or texts, and names the members with the fault. */
function fits(
  finding: Statement,
  { expected, members }: Truth,
  patterns: readonly FindingPattern[],
): boolean {
  const { code, text } = finding;
  const matches = patterns.some((pattern) =>
    typeof pattern === "string" ? pattern === code : pattern.test(text)
  );
  const isAccused = (name: string) => finding.members.includes(name);
  if (!matches) return false;
  // A finding can accuse one end of a link only, if its text says to whom the link leads.
  if (expected.about === "link") return members.every((name) => new RegExp(`\\b${name}\\b`).test(text));
  return members.some(isAccused);
}
