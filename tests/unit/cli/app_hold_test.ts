/** When `serf app hold` lets the workers start after a boot. */
import { awaitCatchUp } from "../../../lib/cli/app/hold.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { deepEqual } from "../../support/assert.ts";

const CURRENT = { aliveCount: 3 };
const BEHIND = { aliveCount: 3, pendingCatchUps: ["shop"] };
const ALONE = { aliveCount: 1, isUnsynced: true };
const down = () => Promise.reject(new Error("connection refused"));

/** @param reportAt the agent's answer in each second. @returns the result, and the second in which the hold ends. */
async function held(reportAt: (second: number) => unknown) {
  const clock = new SimClock();
  let result;
  awaitCatchUp("shop", clock, async () => await reportAt(clock.nowMs() / 1_000))
    .then((isCertain) => result = [isCertain, Math.floor(clock.nowMs() / 1_000)]);
  do {
    for (let turn = 0; turn < 50; turn++) await undefined;
  } while (result === undefined && clock.step());
  return result;
}

Deno.test("workers wait for their application's catch-up, however long, but not for another's", async () => {
  deepEqual(await held(() => ({ ...CURRENT, isHeld: true, pendingCatchUps: ["blog"] })), [true, 0]);
  deepEqual(await held((second) => second < 5 ? down() : second < 900 ? BEHIND : CURRENT), [true, 900]);
});

Deno.test("workers start within a minute if the agent is down, hangs, or finds no other member", async () => {
  deepEqual(await held(down), [false, 45]);
  deepEqual(await held(() => new Promise(() => {})), [false, 45]);
  deepEqual(await held(() => ({ ...ALONE, rejoinFault: {} })), [false, 45]);
  deepEqual(await held(() => ({ ...ALONE, pendingCatchUps: ["shop"] })), [false, 45]);
  deepEqual(await held((second) => second <= 100 ? BEHIND : down()), [false, 145]);
});

Deno.test("workers wait for a late network, but not on a host that has no other members", async () => {
  const reports = [{ ...ALONE, joinFault: {} }, { ...ALONE, aliveCount: 3 }, BEHIND, CURRENT];
  deepEqual(await held((second) => reports[Math.floor(second / 20)]), [true, 60]);
  deepEqual(await held(() => ALONE), [true, 0]);
});
