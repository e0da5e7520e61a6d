/** A rollout starts in a newly added handler while an event still waits in the queue of an older one. */
import { deepEqual } from "../../support/assert.ts";
import { bytesOf, HANDLER, startLed } from "./fleet.ts";

async function startBusy() {
  const [fleet, leader, h1] = await startLed(1);
  h1.behave = (payload) => ({ ms: payload === "slow" ? 40_000 : 1_000, outcome: "works" });
  const emit = (payload, coalesce = false) => leader.agent.userEvent("deploy", bytesOf(payload), coalesce);
  const shown = async () =>
    (await fleet.deployed(leader, "deploy")).deployments[0].runs.map(({ version }) => version);
  emit("slow");
  await fleet.pass(5_000);
  return { fleet, leader, h1, emit, shown };
}

for (const [events, coalesce] of [[["a"], false], [["a", "b"], false], [["a"], true]]) {
  Deno.test(`A rollout succeeds behind ${events.length} waiting event(s) with -coalesce=${coalesce}`, async () => {
    const { fleet, leader, h1, emit, shown } = await startBusy();
    for (const payload of events) emit(payload, coalesce);
    await fleet.pass(5_000);
    h1.reload(HANDLER, { ...HANDLER, command: "assets" });
    deepEqual(await fleet.rollOut(leader, "v2", { observe: "0s" }), ["h1 ok"]);
    await h1.restart("agent", 100, leader);
    await fleet.pass(15_000);
    // A coalescing event is skipped once something newer has begun.
    deepEqual([h1.payloads, await shown()], [["slow", ...coalesce ? [] : events, "v2"], ["v2"]]);
  });
}

Deno.test("An event that is queued after the rollout still counts as the host's last run", async () => {
  const { fleet, leader, h1, emit, shown } = await startBusy();
  emit("a");
  await fleet.pass(5_000);
  h1.reload(HANDLER, { ...HANDLER, command: "assets" });
  leader.after(15_000, () => emit("later"));
  await fleet.rollOut(leader, "v2", { observe: "0s" });
  await fleet.pass(5_000);
  deepEqual([h1.payloads, await shown()], [["slow", "a", "v2", "later"], ["later"]]);
});
