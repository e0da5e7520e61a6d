import { deepEqual } from "../../support/assert.ts";
import { judge, type Truth } from "../../lab/doctor/judge.ts";
import type { Finding, FindingCode } from "../../../lib/doctor/finding.ts";

function finding(code: FindingCode, members: readonly string[], text = ""): Finding {
  return { code, members: [...members], text, severity: "error", evidence: [], advice: "" };
}

const CRASH: Truth = {
  name: "crashed",
  members: ["n1"],
  expected: { what: "", right: ["process-ended"], alsoTrue: [/has failed/], about: "host" },
};
const LINK: Truth = {
  name: "cut-link",
  members: ["n1", "n12"],
  expected: { what: "", right: ["link-blocked"], about: "link" },
};

/** Returns what {@linkcode judge} says: named, missed, and the number of false findings and of accusations. */
function verdict(findings: readonly Finding[], ...truths: readonly Truth[]) {
  const { named, missed, falseFindings, accusations } = judge(findings, truths);
  return [named.join(), missed.join(), falseFindings.length, accusations.length];
}

Deno.test("judge: a fault counts as found only if the finding has the right code and the right member", () => {
  deepEqual(verdict([finding("process-ended", ["n1"])], CRASH), ["crashed", "", 0, 0]);
  deepEqual(verdict([finding("process-ended", ["n2"])], CRASH), ["", "crashed", 1, 1]);
  deepEqual(verdict([finding("process-ended", ["n1", "n2"])], CRASH), ["crashed", "", 1, 1]);
  deepEqual(verdict([finding("process-stuck", ["n1"])], CRASH), ["", "crashed", 1, 0]);
  deepEqual(verdict([], CRASH), ["", "crashed", 0, 0]);
});

Deno.test("judge: a true finding that omits the cause is not false, but the fault counts as missed", () => {
  deepEqual(verdict([finding("member-failed", ["n1"], "n1 has failed.")], CRASH), ["", "crashed", 0, 0]);
});

Deno.test("judge: a finding about a link counts only if it names both ends correctly", () => {
  deepEqual(verdict([finding("link-blocked", ["n1"], "from n1 to n12")], LINK), ["cut-link", "", 0, 0]);
  deepEqual(verdict([finding("link-blocked", ["n1"], "from n1 to n2")], LINK), ["", "cut-link", 1, 0]);
});

Deno.test("judge: a harmless fault counts as neither found nor missed, and a finding about its member is false", () => {
  const nothing: Truth = { ...CRASH, expected: { what: "", right: [], about: "host" } };
  deepEqual(verdict([], nothing), ["", "", 0, 0]);
  deepEqual(verdict([finding("process-ended", ["n1"])], nothing), ["", "", 1, 1]);
});
