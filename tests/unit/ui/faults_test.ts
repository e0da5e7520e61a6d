import { deepEqual } from "../../support/assert.ts";
import { faultsOf } from "../../../lib/ui/faults.ts";

const finding = (code: string, members: string[], error: string) => ({
  code,
  severity: "warning",
  text: `${code} on ${members[0]} (10.0.0.1:7946): ${error}.`,
  evidence: [],
  advice: "",
  members,
});
const codesOf = (...findings) =>
  faultsOf(findings).groups.map((group) => group.map(({ code }) => code).join(" "));

Deno.test("a finding is grouped with a failed run only if they have the same error and hosts", () => {
  const run = (member: string) => finding("retained-failed", [member], "the check 'web' fails: refused");
  const down = finding("service-down", ["a", "b"], "refused");
  deepEqual(codesOf(finding("check-failing", ["a"], "refused"), run("a")), ["retained-failed check-failing"]);
  deepEqual(codesOf(down, run("a"), run("b")), ["retained-failed retained-failed service-down"]);
  for (
    const other of [
      down,
      finding("check-failing", ["b"], "refused"),
      finding("handler-failed", ["a"], "full"),
    ]
  ) {
    deepEqual(codesOf(other, run("a")), [other.code, "retained-failed"]);
  }
});
