import { deepEqual, equal, match, notEqual, ok, throws } from "../support/assert.ts";
import { RunError, runSeed } from "./run.ts";
import { FAULTS, planOf } from "./plan.ts";
import { replayArguments, shrinkFailure } from "./shrink.ts";
import { CORPUS } from "./corpus.ts";
import { parseSeed } from "../../scripts/support/arguments.ts";
import { parseCommand } from "./main.ts";
import { runTask } from "./worker.ts";
import { sized } from "../support/size.ts";

Deno.test("campaign: fixed seeds pass", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { checks } = runSeed(seed, {}, CORPUS);
    ok(checks > 100, `seed ${seed}: ${checks} checks`);
  }
});

Deno.test("campaign: an event does not run again when its restarted sender passes on a late copy of it", () => {
  ok(runSeed(5135, {}, CORPUS).checks > 100);
});

Deno.test("campaign: a restarted member gets earlier events that only one of its two peers has", () => {
  ok(runSeed(1798787082, { without: ["busy"] }, CORPUS).checks > 100);
});

Deno.test("campaign: a restarted member forgets a forged member whose leave was replayed", () => {
  const without = ["loss", "duplicate", "latency", "firewall", "bad-link", "flapping"] as const;
  ok(runSeed(1798930331, { without }, CORPUS).checks > 100);
});

Deno.test("campaign: a member that restarts during another's move may report the old address as failed", () => {
  ok(runSeed(1798931556, { chaosMs: 24_685, without: ["firewall"] }, CORPUS).checks > 100);
});

Deno.test("campaign: the trace hash depends on the seed only", () => {
  for (const seed of sized([11], [11, 12, 13])) {
    equal(runSeed(seed, {}, CORPUS).hash, runSeed(seed, {}, CORPUS).hash);
  }
  notEqual(runSeed(11, {}, CORPUS).hash, runSeed(12, {}, CORPUS).hash);
});

Deno.test("campaign: a run without faults is a failure, because it tests nothing", () => {
  const vacuous = (error: unknown) => error instanceof RunError && error.isVacuous;
  throws(() => runSeed(1, { size: 3, chaosMs: 5_000, without: FAULTS }), vacuous);
});

Deno.test("campaign: a fault can be left out without other changes to the plan", () => {
  const seed = Array.from({ length: 50 }, (_, i) => i).find((seed) => planOf(seed).faults.length > 5)!;
  const whole = planOf(seed);
  const less = planOf(seed, { without: [whole.faults[0]!] });
  equal(less.faults.join(), whole.faults.slice(1).join());
  equal(JSON.stringify({ ...less, faults: [] }), JSON.stringify({ ...whole, faults: [] }));
});

Deno.test("campaign: the plans cover every fault and the range of sizes", () => {
  const plans = Array.from({ length: 2000 }, (_, seed) => planOf(seed));
  for (const fault of FAULTS) ok(plans.some(({ faults }) => faults.includes(fault)), fault);
  ok(plans.some(({ size }) => size === 2));
  ok(plans.some(({ size }) => size > 100));
  ok(plans.every(({ size, faults }) => size >= 2 && size <= 200 && faults.length > 0));
  ok(plans.filter(({ size }) => size <= 8).length > 1000, "most clusters are small");
});

/** With this sample, every run with hostile packets fails. */
class UnsendableSample extends Uint8Array {
  override slice(): never {
    throw new RangeError("this cannot be sent");
  }
}

Deno.test("campaign: a failing run is shrunk, and the reported options reproduce the failure", () => {
  const corpus = [new UnsendableSample(1)];
  const seed = Array.from({ length: 100 }, (_, i) => i + 1)
    .find((seed) => planOf(seed).faults.includes("hostile-packets") && planOf(seed).faults.length > 5)!;
  const whole = new RunError(planOf(seed), "the first failure", false);
  const { overrides, error } = shrinkFailure(seed, {}, corpus, whole);
  deepEqual([...error.plan.faults], ["hostile-packets"]);
  equal(error.plan.size, 2);
  ok(error.plan.chaosMs < planOf(seed).chaosMs);
  match(error.message, /this cannot be sent/);
  const command = parseCommand(replayArguments(seed, overrides).split(" "));
  deepEqual(command.overrides, overrides);
  throws(() => runSeed(command.seed!, command.overrides, corpus), {
    name: "RunError",
    message: error.message,
  });
});

Deno.test("campaign: overrides are applied exactly, and values out of range are refused", () => {
  const overrides = {
    size: 3,
    chaosMs: 9_000,
    without: FAULTS.filter((fault) => fault !== "hostile-packets"),
  };
  const seed = Array.from({ length: 100 }, (_, i) => i + 1).find((seed) =>
    planOf(seed).faults.includes("hostile-packets")
  )!;
  const { failure } = runTask({ seed, overrides }, [new UnsendableSample(1)]);
  match(failure!.text, /3 members, 9000 ms, faults: hostile-packets\):\nthis cannot be sent/);
  equal(failure!.replay, replayArguments(seed, overrides));
  for (const option of ["--size=1", "--size=201", "--size=x", "--chaos-ms=-1", "--workers=0", "--seeds=0"]) {
    throws(() => parseCommand([option]), { name: "RangeError" }, option);
  }
});

Deno.test("campaign: a run passes even if all members have left by the time the faults end", () => {
  const without = FAULTS.filter((fault) => fault !== "leave" && fault !== "freeze");
  for (const seed of [1, 671, 781, 906, 1140]) {
    const { failure } = runTask({ seed, overrides: { size: 2, chaosMs: 20_000, without } });
    equal(failure, undefined);
  }
});

Deno.test("campaign: blocked processes read their pending packets before agreement is required", () => {
  const without = FAULTS.filter((fault) => !["leave", "freeze", "slow", "twin"].includes(fault));
  for (const seed of [1687, 2576]) {
    const { failure } = runTask({ seed, overrides: { size: 4, chaosMs: 30_000, without } });
    equal(failure, undefined);
  }
});

Deno.test("campaign: the reported options of a failure are its seed and its overrides", () => {
  const overrides = { size: 3, chaosMs: 900, without: ["loss", "crash"] as const };
  equal(replayArguments(7, overrides), "--seed 7 --size 3 --chaos-ms 900 --without loss,crash");
  equal(replayArguments(8, {}), "--seed 8");
  equal(parseSeed("1234"), 1234);
  equal(parseSeed("515f1a0c77aa"), 0x515f1a0c);
  throws(() => parseSeed("xyz"), /not a seed/);
});
