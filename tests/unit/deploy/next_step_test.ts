import { NO_BATCH_LEASE } from "../../../lib/deploy/leases/batch_lease.ts";
import { nextStep, observationResult } from "../../../lib/deploy/leader/next_step.ts";
import { equal } from "../../support/assert.ts";

const HELD = { ...NO_BATCH_LEASE, claims: ["batch-service:web", "batch-service:api"] };

/** @param word a phase, and marks after slashes. Without marks, the host drains and serves `web`. */
function hostOf(word, name = "a") {
  const [phase, ...marks] = word.split("/");
  const has = (mark) => marks.includes(mark);
  const checks = has("none") ? [] : has("api") ? ["api"] : has("worker") ? ["web", "worker"] : ["web"];
  const isUp = ["pending", "observing", "ok", "skipped"].includes(phase) && !has("out") || has("up");
  const serves = isUp ? checks.filter((service) => service !== "worker") : [];
  return {
    name,
    phase,
    checks,
    serves,
    seen: serves,
    drains: has("undrained") ? [] : checks,
    proves: phase === "ok" ? checks : [],
    presence: has("left") ? "left" : has("dead") ? "failed" : "alive",
    failure: has("failing") || has("broken") || has("worker") ? "a check fails" : "",
    current: has("current") ? "v2" : "v1",
    lastStamp: has("replaced") ? 2 : 1,
    stamp: phase === "pending" || has("left") ? undefined : 1,
    isSilent: has("silent"),
    isLeftFailing: has("broken"),
    isBusy: has("busy"),
    reboots: has("reboots"),
    endsLeader: has("leader"),
    isUnaffected: has("unaffected"),
    wasFailing: has("wasFailing"),
    wasRunning: has("wasRunning"),
  };
}

/** @param text the hosts a, b, c and so on. */
function stepFor(
  text,
  { absent = [], batch = 1, batchLease = HELD, isStopped = false, isWanted = false, ...options },
) {
  const targets = text.split(" ").map((word, index) => hostOf(word, "abcd"[index]));
  const services = new Map(
    targets.flatMap(({ checks }) => checks).map((service) => {
      const serving = new Set(
        targets.filter(({ serves }) => serves.includes(service)).map(({ name }) => name),
      );
      const hosts = new Set(targets.filter(({ checks }) => checks.includes(service)).map(({ name }) => name));
      return [service, {
        serving,
        hosts,
        absent,
        selectedAbsent: absent.length,
        booting: 0,
        mostHealthy: hosts.size,
        mostOffering: hosts.size,
      }];
    }),
  );
  const settings = {
    version: "v2",
    batch: `${batch}`,
    hasBatch: batch > 1,
    minHealthy: "",
    maxFailures: "0",
    skipCurrent: true,
    takesBack: [],
    ...options,
  };
  const step = nextStep({ targets, services, batch, settings, batchLease, isStopped, isWanted });
  const { action, hosts = [], claims = [], shortage, host, isBusy, isFailure } = step;
  const names = hosts.map((each) => each.member ?? each);
  return [
    action,
    ...names,
    ...claims,
    host,
    shortage && `short ${shortage.host}`,
    isFailure && "failure",
    isBusy && "busy",
  ]
    .filter(Boolean).join(" ");
}

const FREE = { batchLease: NO_BATCH_LEASE };
const BACK = { takesBack: ["v3"], retain: true, ...FREE };

const STEPS = {
  spare: [
    ["pending pending", {}, "start a"],
    ["pending pending pending", { batch: 2 }, "start a b"],
    ["pending pending pending", { batch: 3, minHealthy: "2" }, "start a"],
    ["pending pending pending", { batch: 3, minHealthy: "50%" }, "start a"],
    ["pending pending", { batch: 2 }, "start a b"],
    ["pending pending", { batch: 2, minHealthy: "1" }, "start a"],
    ["running pending pending", {}, "wait"],
    ["pending pending/failing/out", FREE, "start b"],
    ["pending/failing/out", { minHealthy: "5", ...FREE }, "start a"],
    ["pending/worker pending/worker pending/worker", { batch: 2, minHealthy: "2" }, "start a"],
    ["pending pending/out", FREE, "start b"],
    ["ok/out pending", {}, "wait short b"],
    ["ok/out/undrained pending/undrained", FREE, "start b"],
    ["ok/out/undrained pending/undrained", { minHealthy: "1" }, "wait short b"],
    ["running pending", { batch: 2, minHealthy: "1" }, "wait"],
    ["failed/broken pending", { maxFailures: "1" }, "give-up short b"],
    ["failed/failing pending", { maxFailures: "1" }, "wait short b"],
    ["failed/broken ok/out pending", { maxFailures: "1" }, "wait short c"],
    ["failed/broken pending", { maxFailures: "1", minHealthy: "0" }, "start b"],
    ["pending", { minHealthy: "1" }, "wait short a"],
    ["pending pending/api", {}, "start a"],
    ["unknown/up pending pending", { batch: 2, maxFailures: "1", minHealthy: "2" }, "wait short b"],
  ],
  proof: [
    ["observing pending", {}, "wait"],
    ["observing/undrained pending/undrained", FREE, "wait"],
    ["ok observing pending", {}, "start c"],
    ["ok/none observing pending pending", {}, "wait"],
    ["ok/api observing pending pending", {}, "wait"],
    ["observing pending/api pending/api", {}, "wait"],
    ["observing pending/none", {}, "wait"],
    ["observing pending/failing/out", {}, "start b"],
    ["observing pending pending", { batch: 2 }, "start b"],
    ["observing pending pending", { batch: 2, minHealthy: "2" }, "wait"],
    ["observing pending pending", { batch: 2, minHealthy: "0" }, "start b"],
    ["skipped/current observing pending", {}, "wait"],
  ],
  failures: [
    ["failed pending pending", {}, "end failure"],
    ["failed running pending", { batch: 2 }, "end failure busy"],
    ["failed pending pending", { maxFailures: "1" }, "start b"],
    ["unknown pending pending", { maxFailures: "3" }, "end failure"],
    ["unknown pending pending pending", { maxFailures: "3", batch: 2 }, "start b"],
    ["running pending", { isStopped: true }, "end busy"],
  ],
  turns: [
    ["pending pending/api pending", FREE, "acquire-batch-lease batch-service:web batch-service:api"],
    ["pending/none/reboots", FREE, "acquire-batch-lease batch-reboot"],
    ["pending/failing/out pending", FREE, "start a"],
    ["ok/out pending", FREE, "acquire-batch-lease batch-service:web"],
    ["ok pending pending", { batchLease: { ...HELD, isUsed: true, isWanted: true } }, "return-batch-lease"],
    ["ok running pending pending", { batch: 2, batchLease: { ...HELD, isOver: true } }, "wait"],
    ["observing pending pending", { batchLease: { ...HELD, isOver: true } }, "wait"],
    ["ok observing", {}, "return-batch-lease"],
    ["pending/reboots pending", {}, "return-batch-lease"],
    ["ok/out pending", { batchLease: { ...HELD, isWanted: true } }, "wait short b"],
    ["ok/out pending", { isWanted: true }, "yield"],
    ["ok pending", { isWanted: true }, "start b"],
    ["ok/replaced pending", {}, "resign a"],
    ["ok/replaced/current pending", {}, "start b"],
  ],
  order: [
    ["pending/current pending pending/left", {}, "skip a c"],
    ["pending/current/failing/out pending", FREE, "start a"],
    ["pending/leader/failing pending pending", { batch: 3 }, "start b c"],
    ["ok observing pending/leader", FREE, "wait"],
    ["ok pending/leader", {}, "start b"],
  ],
  retention: [
    ["ok ok", FREE, "end"],
    ["ok observing", { retain: true, ...FREE }, "wait"],
    ["ok skipped/left", { retain: true, ...FREE }, "retain"],
    ["skipped/current", { retain: true, ...FREE }, "retain"],
    ["skipped/left", { retain: true, ...FREE }, "end"],
    ["ok failed", { retain: true, maxFailures: "1", ...FREE }, "end"],
    ["ok ok", { retain: true, isStopped: true }, "end"],
  ],
  rollback: [
    ["pending/unaffected pending", BACK, "skip a"],
    ["failed/wasFailing unknown/wasFailing pending/undrained", BACK, "start c"],
    ["pending/wasFailing/wasRunning/out pending/undrained", BACK, "start b"],
    ["pending/wasRunning/failing/out pending", BACK, "start a"],
    ["pending/wasRunning/failing/out pending running/api", { ...BACK, batch: 2 }, "wait"],
    ["pending/wasRunning/failing/out/leader pending", BACK, "acquire-batch-lease batch-service:web"],
    ["failed/wasFailing", BACK, "retain"],
    ["failed pending", BACK, "end failure"],
  ],
};

for (const [topic, rows] of Object.entries(STEPS)) {
  for (const [hosts, options, step] of rows) {
    Deno.test(`nextStep(), ${topic}: ${hosts} ${JSON.stringify(options)}: ${step}`, () =>
      equal(stepFor(hosts, options), step));
  }
}

/** The seconds in which the host was seen, and hidden. `-observe` is 10 s, and `-wait` 60 s. */
const VERDICTS = [
  ["observing", 9, 0, undefined],
  ["observing", 10, 59, "ok"],
  ["observing/none", 0, 0, "ok"],
  ["observing/none/dead", 0, 0, "failed"],
  ["observing/failing", 10, 0, "failed"],
  ["observing/left", 10, 0, "unknown"],
  ...["silent", "out", "failing/busy"].flatMap((mark) => [
    [`observing/${mark}`, 10, 59, undefined],
    [`observing/${mark}`, 10, 60, "unknown"],
  ]),
];

for (const [host, seen, hidden, status] of VERDICTS) {
  Deno.test(`observationResult(): ${host}, seen for ${seen} s and hidden for ${hidden} s: ${status}`, () => {
    const observation = { seenMs: seen * 1_000, hiddenMs: hidden * 1_000 };
    equal(
      observationResult(hostOf(host), observation, { observeMs: 10_000, waitMs: 60_000 })?.status,
      status,
    );
  });
}
