import { deepEqual } from "../../../support/assert.ts";
import { decodeReport, encodeReport } from "../../../../lib/agent/diagnosis/report_exchange.ts";
import { fakeCheck, fakeMemberReport, fakeReport } from "../../../support/fakes/reports.ts";

Deno.test("encodeReport() leaves out the oldest link checks of a report that is too long", () => {
  // An agent keeps 128 checks, the newest last.
  const names = Array.from({ length: 128 }, (_, i) => `web-${i}.eu-central-1.compute.example.com`);
  const report = fakeReport("a", {
    members: names.map((name) => fakeMemberReport(name)),
    checks: names.map((name) => fakeCheck(name)),
  });
  const { members, checks } = decodeReport(encodeReport(report))!;
  deepEqual(checks.map(({ to }) => to), names.slice(64));
  deepEqual(members.map(({ name }) => name), names.slice(64));
});

Deno.test("decodeReport() bounds the numbers and texts of a hostile report", () => {
  const json = JSON.stringify({
    ...fakeReport("a"),
    address: "x".repeat(50_000),
    queues: { ["y".repeat(5_000)]: 1 },
  })
    .replace(/"writtenAtMs":\d+/, '"writtenAtMs":1e999');
  const { writtenAtMs, address, queues } = decodeReport(new TextEncoder().encode(json))!;
  deepEqual([writtenAtMs, address.length, queues], [0, 2_000, {}]);
});
