import { match } from "../../support/assert.ts";
import type { Facts } from "../../../lib/doctor/finding.ts";
import { uncheckedAgents } from "../../../lib/doctor/unchecked.ts";
import { fakeReport } from "../../support/fakes/reports.ts";

Deno.test("uncheckedAgents() names only the versions that do not report disks and reloads", () => {
  const others = [fakeReport("b", { version: "1.0.0" }), fakeReport("c", { version: "1.2.0" })];
  const facts: Pick<Facts, "self" | "others"> = { self: fakeReport("a"), others };
  match(uncheckedAgents(facts as Facts, []), /Slow disks and failed reloads on b may be missing/);
});
