import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { resolveScenario, type Scenario } from "../../../../lib/sim/experiments/scenario.ts";
import { Trial, type TrialProgress } from "../../../../lib/sim/experiments/trial.ts";
import { describeReach, type TrialReport } from "../../../../lib/sim/experiments/trial_report.ts";
import { sized } from "../../../support/size.ts";

function runTrial(overrides: Partial<Scenario>): { report: TrialReport; steps: TrialProgress[] } {
  const run = new Trial(resolveScenario(overrides)).run();
  const steps: TrialProgress[] = [];
  for (;;) {
    const step = run.next();
    if (step.done) return { report: step.value, steps };
    steps.push(step.value);
  }
}

Deno.test("Trial: a small cluster forms, receives the event and detects the death", () => {
  const { report, steps } = runTrial({ nodes: 12, durationMs: 30_000 });
  const { join, events, deaths, falsePositives, agreement, traffic, queues } = report;
  equal(join.who, "all");
  ok(join.ms! > 0 && join.ms! < 10_000, `${join.ms}`);
  equal(events.length, 1);
  deepEqual([events[0]!.members, events[0]!.reached, events[0]!.atMs], [11, 11, 1_000]);
  ok(events[0]!.p50! <= events[0]!.p99! && events[0]!.p99! <= events[0]!.all!);
  equal(events[0]!.curve.at(-1)![1], 11);
  deepEqual([deaths.length, deaths[0]!.members, deaths[0]!.reached], [1, 11, 11]);
  ok(deaths[0]!.first! > 1_000 && deaths[0]!.first! <= deaths[0]!.p50!);
  deepEqual(falsePositives, { all: 0, atHealthy: 0, aboutSlow: 0, byPartition: 0 });
  deepEqual(agreement, { members: 11, agree: 11 });
  ok(traffic.packets > 1 && traffic.packetBytes > 50 * traffic.packets);
  equal(queues.event.max, 0, "a small cluster does not gossip its events");
  deepEqual([...new Set(steps.map(({ phase }) => phase))], ["forming", "running"]);
  deepEqual(steps.at(-1), { phase: "running", doneMs: 30_000, ofMs: 30_000 });
});

Deno.test("Trial: one member joins a large cluster, and all member lists become complete", () => {
  const { report, steps } = runTrial({ nodes: 60, durationMs: 5_000, kill: 0, events: 3 });
  equal(report.join.who, "one");
  ok(report.join.learntMs! > 0 && report.join.learntMs! <= report.join.ms!);
  deepEqual(report.events.map(({ atMs, reached }) => [Math.round(atMs), reached]), [
    [1_000, 60],
    [2_333, 60],
    [3_667, 60],
  ]);
  equal(report.deaths.length, 0);
  deepEqual([...new Set(steps.map(({ phase }) => phase))], ["forming", "joining", "running"]);
});

Deno.test("Trial: many events per second fill the event queues of a cluster that gossips them", () => {
  const [events, durationMs] = sized([100, 5_000], [1_000, 10_000]);
  const { event } = runTrial({ nodes: 36, kill: 0, lossRatio: 0.1, events, durationMs }).report.queues;
  ok(event.max > 1 && event.mean > 0 && event.mean < event.max, JSON.stringify(event));
});

Deno.test("Trial: the report depends on the scenario and its seed only", () => {
  const scenario = {
    nodes: sized(20, 55),
    durationMs: 8_000,
    lossRatio: 0.2,
    slow: 2,
    churnPerMinute: 30,
    partitionRatio: 0.1,
  };
  const reports = [1, 1, 2].map((seed) =>
    JSON.stringify({ ...runTrial({ ...scenario, seed }).report, scenario: 0 })
  );
  equal(reports[0], reports[1]);
  ok(reports[0] !== reports[2]);
});

Deno.test("Trial: a running member declared failed is a false positive; slow members are counted separately", () => {
  const { report } = runTrial({
    nodes: 16,
    kill: 0,
    slow: 5,
    slowBlockedMs: 60_000,
    slowRunningMs: 1,
    durationMs: 60_000,
  });
  ok(report.falsePositives.aboutSlow > 0);
  ok(report.falsePositives.atHealthy <= report.falsePositives.all);
  equal(report.agreement.members, 11);
  const healthy = runTrial({ nodes: 16, kill: 0, durationMs: 60_000 }).report;
  deepEqual(healthy.falsePositives, { all: 0, atHealthy: 0, aboutSlow: 0, byPartition: 0 });
});

Deno.test("Trial: on a lossy network, failed joins are retried, and the report has the time of each false positive", () => {
  const { report } = runTrial({
    seed: 1,
    nodes: 20,
    kill: 0,
    lossRatio: 0.65,
    durationMs: 60_000,
    profile: "local",
  });
  ok(report.join.ms! > 0);
  ok(report.falsePositives.all > 0);
  equal(report.falsePositivesMs.length, report.falsePositives.all);
  ok(report.falsePositivesMs.every((ms) => ms >= 0 && ms <= 60_000));
});

Deno.test("Trial: failures declared because of a partition are not false positives", () => {
  const { report } = runTrial({
    nodes: 20,
    kill: 0,
    partitionRatio: 0.25,
    partitionMs: 20_000,
    durationMs: 120_000,
  });
  equal(report.events[0]!.reached, 20, "after the partition");
  ok(report.events[0]!.all! > 15_000, "not before its end");
  ok(report.falsePositives.byPartition >= 5 * 15);
  equal(report.falsePositives.all, 0);
});

Deno.test("Trial: restarted members are not false positives", () => {
  const { report } = runTrial({ nodes: 12, kill: 0, churnPerMinute: 12, durationMs: 60_000 });
  ok(report.restarts >= 9, `${report.restarts}`);
  equal(report.falsePositives.all, 0);
});

Deno.test("describeReach() returns the time to reach each percentile of members, or null if it was never reached", () => {
  const times = Array.from({ length: 99 }, (_, i) => i + 1);
  const { p50, p99, p9999, all, reached, members } = describeReach(5, 100, times);
  deepEqual([p50, p99, p9999, all, reached, members], [50, 99, null, null, 99, 100]);
  deepEqual(describeReach(0, 0, []).all, null);
});

Deno.test("describeReach() downsamples the curve, and keeps its last point", () => {
  const { curve } = describeReach(0, 5_000, Array.from({ length: 5_000 }, (_, i) => i * 2));
  ok(curve.length <= 201 && curve.length >= 190, `${curve.length}`);
  deepEqual(curve.at(-1), [9_998, 5_000]);
  ok(curve.every(([ms, count], i) => i === 0 || ms > curve[i - 1]![0] && count > curve[i - 1]![1]));
});
