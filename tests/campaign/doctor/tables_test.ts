import { deepEqual, equal } from "../../support/assert.ts";
import type { FaultName } from "../../lab/doctor/plan.ts";
import type { DoctorOutcome } from "../../lab/doctor/run.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import { mistakesOf, tablesOf } from "../../../scripts/measure/evidence/doctor.ts";

/** A run with the faults `crashed` and `paused`, or with the first one only. */
function outcome(
  seed: number,
  faults: readonly FaultName[],
  missed: readonly string[],
  accused = "",
): DoctorOutcome {
  const text = `The agent on ${accused} does not run.`;
  const finding: Finding = {
    code: "process-ended",
    severity: "error",
    text,
    evidence: [],
    advice: "",
    members: [accused],
  };
  const falseFindings = accused === "" ? [] : [finding];
  const named = faults.filter((fault) => !missed.includes(fault));
  const rest = { truths: [], size: 6, askedAt: "n0", findings: falseFindings };
  return { seed, faults, named, missed, falseFindings, accusations: falseFindings, ...rest };
}

const RUNS = [
  outcome(1, ["crashed"], []),
  outcome(2, ["crashed"], ["crashed"]),
  outcome(3, ["crashed", "paused"], ["paused"], "n4"),
  outcome(4, ["crashed"], [], "n5"),
  outcome(5, ["isolated"], []),
];

Deno.test("the tables of the doctor's campaign count named faults and false findings", () => {
  const lines = tablesOf(RUNS).split("\n");
  equal(lines.at(-1), "Without a mistake: isolated.");
  const cells = lines.filter((line) => /^\| (\d|crashed|paused)/.test(line))
    .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));
  deepEqual(cells, [
    ["1", "4", "75.00 %", "1", "1"],
    ["2", "1", "0.00 %", "1", "1"],
    ["crashed", "2/3", "1/1", "1"],
    ["paused", "", "0/1", "0"],
  ]);
});

Deno.test("the campaign prints each kind of mistake once, with the simplest run", () => {
  deepEqual(mistakesOf(RUNS), [
    "MISSED 1 times, crashed\n  seed 2: crashed",
    "MISSED 1 times, paused\n  seed 3: crashed, paused",
    "FALSE 2 times, process-ended: The agent on n5 does not run.\n  seed 4: crashed",
  ]);
});
