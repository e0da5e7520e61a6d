/** The compiled program simulates a cluster without an agent. The result depends only on the options. */
import { deepEqual, equal, match } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";

testOurs(
  "e2e: sim prints the same report each time for the same options",
  async (ours) => {
    const args = ["sim", "-nodes=30", "-loss=10%", "-kill=2", "-event=2", "-duration=30s", "-seed=3"];
    const [first, second] = [await runCommand(ours, args), await runCommand(ours, args)];
    equal(first.code, 0);
    match(first.stderr, /^((forming|running): .* simulated\n)*$/); // a slow machine prints the progress
    match(
      first.stdout,
      /^30 members, lan profile, seed 3, 30s, 10% loss, 2 killed\n\nJoin of all 30 members: complete after /,
    );
    match(first.stdout, /\nevent-2 .* 28\/28\n/);
    deepEqual(second.stdout, first.stdout);
  },
);

testOurs("e2e: sim prints JSON and SVG", async (ours) => {
  const args = ["sim", "-nodes=60", "-duration=5s", "-kill=0"];
  const json = JSON.parse((await runCommand(ours, [...args, "-format=json"])).stdout);
  deepEqual([json.scenario.nodes, json.join.who, json.events[0].reached], [60, "one", 60]);
  match((await runCommand(ours, [...args, "-format=svg"])).stdout, /^<svg .*<\/svg>\n$/s);
});

testOurs("e2e: sim refuses an invalid option with one line and exit code 1", async (ours) => {
  const { code, stdout, stderr } = await runCommand(ours, ["sim", "-nodes=1000000"]);
  deepEqual([code, stderr], [1, ""]);
  equal(stdout, "Invalid -nodes: 1000000 is not a whole number between 2 and 10000\n");
});
