import { nextStep } from "../../../lib/deploy/rollout/next_step.ts";
import { equal } from "../../support/assert.ts";

/** @param text the hosts a, b, c and so on: each has a phase, and marks after slashes. All have the service `web`. */
function stepFor(text, { needed = 1, ...options }) {
  const targets = text.split(" ").map((word, index) => {
    const [phase, ...marks] = word.split("/");
    const serves = ["pending", "observed", "ok", "skipped"].includes(phase) && !marks.includes("out");
    return {
      name: "abcd"[index],
      phase,
      isFirst: marks.includes("first"),
      isLast: marks.includes("last"),
      isFailing: marks.includes("failing"),
      skip: marks.find((mark) => mark === "current" || mark === "left"),
      loses: serves ? ["web"] : [],
    };
  });
  const serving = new Set(targets.filter(({ loses }) => loses.length > 0).map(({ name }) => name));
  const services = new Map([["web", { serving, needed }]]);
  const { action, hosts = [], shortage, isEnding } = nextStep({
    targets,
    services,
    batch: 1,
    maxFailures: 0,
    ...options,
  });
  return [
    action,
    ...hosts.map((host) => host.member ?? host),
    shortage && `short ${shortage.host}`,
    isEnding && "ending",
  ]
    .filter(Boolean).join(" ");
}

const TABLE = [
  ["pending pending", {}, "start a"],
  ["pending pending pending", { batch: 2 }, "start a b"],
  ["pending pending pending", { batch: 3, needed: 2 }, "start a"],
  ["pending pending", { batch: 2, needed: 0 }, "start a b"],
  ["working pending pending", {}, "wait"],
  ["observed/first pending", {}, "wait"],
  ["ok observed pending", {}, "start c"],
  ["pending pending/failing/out", {}, "start b"],
  ["observed/first pending/failing/out", {}, "start b"],
  ["pending/failing", { needed: 5 }, "start a"],
  ["pending pending/out", {}, "start b"],
  ["ok/out pending", {}, "wait short b"],
  ["ok/out pending", { isOutOfTime: true }, "stop short b"],
  ["working pending", { batch: 2, isOutOfTime: true }, "wait"],
  ["failed pending pending", {}, "stop"],
  ["failed working pending", { batch: 2 }, "wait ending"],
  ["failed pending pending", { maxFailures: 1 }, "start b"],
  ["unknown pending pending", { maxFailures: 3 }, "stop"],
  ["unknown pending pending pending", { maxFailures: 3, batch: 2 }, "start b"],
  ["pending/current pending pending/left", {}, "skip a c"],
  ["pending/last/failing pending pending", { batch: 3 }, "start b c"],
  ["observed pending/last", {}, "wait"],
  ["ok pending/last", {}, "start b"],
  ["working pending", { isStopped: true }, "wait ending"],
  ["ok ok", {}, "stop"],
  ["ok observed", { retains: true }, "wait"],
  ["ok skipped/left", { retains: true }, "retain"],
  ["skipped/current", { retains: true }, "retain"],
  ["skipped/left", { retains: true }, "stop"],
  ["ok failed", { retains: true, maxFailures: 1 }, "stop"],
  ["ok ok", { retains: true, isStopped: true }, "stop"],
];

for (const [hosts, options, step] of TABLE) {
  Deno.test(`nextStep(): ${hosts} ${JSON.stringify(options)}: ${step}`, () =>
    equal(stepFor(hosts, options), step));
}
