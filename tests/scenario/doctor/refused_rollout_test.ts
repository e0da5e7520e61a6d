/** A host records that its command `prepare` has failed, so the doctor need not infer it. */
import { deepEqual } from "../../support/assert.ts";
import { defineCommand } from "../deploy/commands.ts";
import { HANDLER, startLed } from "../deploy/fleet.ts";

Deno.test("doctor: a version refused by `prepare` is reported as a note, even after the agent restarts", async () => {
  const [fleet, leader, h1] = await startLed(1, ([host]) => {
    host.configure({ eventHandlers: [{ ...HANDLER, prepare: "build" }] });
    defineCommand(host, "build", (payload) => payload === "bad" ? { code: 1 } : {});
  });
  await fleet.rollOut(leader, "v1", { observe: "0s", retain: true });
  await fleet.rollOut(leader, "bad");
  await h1.restart("agent", 100, leader);
  await fleet.pass(15_000);
  const { findings, remarks } = await fleet.until(leader.agent.diagnose(false));
  deepEqual([findings, remarks.map(({ code }) => code)], [[], ["rollout-refused"]]);
});
