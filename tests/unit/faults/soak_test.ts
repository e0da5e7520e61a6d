import { equal, ok, throws } from "../../support/assert.ts";
import { NAMES, noFailureReports, noWidespreadReports, others } from "../../lab/faults/fault_cluster.ts";
import { slopePerMinute } from "../../lab/faults/soak.ts";
import type { Usage } from "../../lab/faults/usage.ts";
import { median } from "../../../scripts/measure/tables.ts";

const usage = (atMs: number, residentKib: number): Usage => {
  return { atMs, residentKib, anonymousKib: 0, threads: 4, files: 20, wakeUps: 0 };
};

Deno.test("slopePerMinute() returns the slope of a line, also with noise", () => {
  equal(slopePerMinute([usage(0, 100), usage(30_000, 150), usage(60_000, 200)], "residentKib"), 100);
  equal(slopePerMinute([usage(0, 100), usage(30_000, 180), usage(60_000, 200)], "residentKib"), 100);
  equal(slopePerMinute([usage(0, 7), usage(30_000, 8)], "files"), 0);
});

Deno.test("median() does not depend on the order", () => {
  equal(median([30, 4, 5]), 5);
});

Deno.test("noFailureReports() refuses only reports by healthy members about healthy members", () => {
  const failureReport = { by: "o01", member: "o02", line: "" };
  throws(() => noFailureReports([failureReport], NAMES), /1 false/);
  noFailureReports([failureReport], others(["o02"]));
  noFailureReports([failureReport], others(["o01"]));
});

Deno.test("noWidespreadReports() accepts a few false reports about one member", () => {
  const by = (count: number) => NAMES.slice(0, count).map((by) => ({ by, member: "h05", line: "" }));
  noWidespreadReports(by(3), 3);
  throws(() => noWidespreadReports(by(4), 3), /h05 was declared failed by o01,o02,o03,o04/);
  ok(NAMES.length === 25);
});
