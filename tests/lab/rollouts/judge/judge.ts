/** Judges all that has happened in a world. The rules at rest are in rest_rules.ts, because they need commands. */
import type { World } from "../world/world.ts";
import { ledRunsOf, Verdicts } from "./facts.ts";
import { OrderRules } from "./order_rules.ts";
import { PaceRules } from "./pace_rules.ts";
import { ResultRules } from "./result_rules.ts";
import { RollbackRules } from "./rollback_rules.ts";

export function judge(world: World, verdicts = new Verdicts()): Verdicts {
  const ledRuns = ledRunsOf(world);
  for (const Rules of [PaceRules, ResultRules, OrderRules]) new Rules(world, ledRuns, verdicts).judge();
  new RollbackRules(world, verdicts).judge();
  for (const crash of world.crashes) verdicts.expect("crash", false, world.nowMs, crash);
  for (const run of world.runs) {
    const isOwn = ledRuns.some((led) => led.run === run);
    verdicts.count(`run ${isOwn ? "of a roll-out" : "without a roll-out"}: ${run.outcome}`);
  }
  for (const { args: [kind], results, exitCode, isRetained, output, sequel } of world.rollouts) {
    for (const { status } of results) verdicts.count(`result ${status}`);
    verdicts.count(`${kind} ${exitCode === undefined ? "killed" : `exits with ${exitCode}`}`);
    if (isRetained) verdicts.count(`${kind} retained`);
    if (output.includes("Waiting for")) verdicts.count(`${kind} waits`);
    if (sequel !== undefined) verdicts.count("rollback by itself");
  }
  verdicts.breaches.sort((a, b) => a.atMs - b.atMs);
  return verdicts;
}
