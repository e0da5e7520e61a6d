import { diagnose } from "../../../lib/doctor/diagnose.ts";
import { OLDEST_SUPPORTED } from "../../../lib/version.ts";
import { deepEqual } from "../../support/assert.ts";
import { fakeReport } from "../../support/fakes/reports.ts";

Deno.test("the doctor names the agents of unsupported releases, but not the previous release or HashiCorp's agent", () => {
  const versions = { b: "1.9.1", c: OLDEST_SUPPORTED, d: "1.11.5", e: "" };
  const others = Object.entries(versions).map(([name, version]) => fakeReport(name, { version }));
  const findings = diagnose({ self: fakeReport("a"), others });
  deepEqual(findings.map(({ code, members, evidence }) => [code, members, evidence]), [
    ["version-unsupported", ["b", "d"], [
      "Version 1.9.1 is running on b.",
      "Version 1.11.5 is running on d.",
    ]],
  ]);
});
