import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { reportingCluster } from "../../../support/reporting_cluster.ts";
import { diagnose } from "../../../../lib/doctor/diagnose.ts";
import { Reporter } from "../../../../lib/agent/diagnosis/reporter.ts";
import { SerfCluster } from "../../../../lib/sim/serf_cluster.ts";

Deno.test("Reporter reports the right age of each event after the wall clock was set back", () => {
  const cluster = new SerfCluster({ seed: 1, size: 1 }, () => ({ remembers: true }));
  cluster.formAtOnce();
  const { clock } = cluster.world;
  const { serf, history } = cluster.node(0).life;
  const handlers = { reports: () => [] };
  const reporter = new Reporter({ clock, serf, history: history!, handlers, snapshotPath: "" });
  reporter.onStall(5_000);
  reporter.onJoin(["10.0.0.9"], "connection refused");
  const wallMs = clock.wallMs() - 3_600_000;
  clock.wallMs = () => wallMs;
  const { startedAtMs, standstills, joinFault } = reporter.report();
  deepEqual([startedAtMs, standstills[0]!.atMs, joinFault!.atMs], [wallMs, wallMs, wallMs]);
});

function loneAgent() {
  const { cluster, reporters } = reportingCluster(1, 1);
  const reporter = reporters.get("n0")!;
  const findings = () => diagnose({ self: reporter.report(), others: [], answeredBy: {} });
  return { cluster, reporter, findings };
}

Deno.test("Reporter keeps the longest pause of the last ten minutes, however many short ones follow", () => {
  const { cluster, reporter, findings } = loneAgent();
  const pauseBriefly = () => Array.from({ length: 20 }, () => reporter.onStall(766));
  reporter.onStall(25_000);
  pauseBriefly();
  equal(reporter.report().standstills.length, 16);
  match(findings()[0]!.text, /did not run for up to 25 s\. It paused at least 16 times/);
  cluster.runFor(601_000);
  pauseBriefly();
  ok(reporter.report().standstills.every(({ lengthMs }) => lengthMs === 766));
});

Deno.test("Reporter reports a failed reload until another one succeeds", () => {
  const { cluster, reporter, findings } = loneAgent();
  reporter.onReload(false);
  cluster.runFor(3_600_000);
  deepEqual(findings().map(({ code, evidence }) => [code, evidence]), [
    ["reload-failed", ["The reload failed 60 min ago."]],
  ]);
  reporter.onReload(true);
  deepEqual(findings(), []);
});

Deno.test("Reporter keeps a failed join's error during a retry, but not during a join to another address", () => {
  const { reporter } = loneAgent();
  reporter.onJoin(["10.0.0.9"], "connection refused");
  reporter.onJoinBegun(["10.0.0.9"]);
  equal(reporter.report().joinFault!.error, "connection refused");
  reporter.onJoinBegun(["10.0.0.8"]);
  equal(reporter.report().joinFault!.error, "no answer yet");
});
