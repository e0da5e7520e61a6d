/** The benchmark must warm up only our own builds, wherever HashiCorp's executable is installed. */
import { FAST_EVENT_GROUP, SLOW_EVENT_GROUP } from "../../scripts/measure/bench/event_cases.ts";
import { peerSide } from "../../scripts/measure/bench/subjects.ts";
import { runCommand } from "../lab/agents.ts";
import { testBoth, testOurs } from "../lab/binaries.ts";
import { equal } from "../support/assert.ts";

/** Reduces the warm-up to 15 events. */
const EFFORT = { isQuick: false, scale: 0.001, untilMs: Infinity };

/** @returns whether the group's agents have received any event before the first measurement. */
async function isWarmedUp(group, side): Promise<boolean> {
  const opened = await group.open(side, EFFORT);
  try {
    const info = await runCommand(side.binary, ["info", "-format=json", `-rpc-addr=${side.network}.11:7373`]);
    return Number(JSON.parse(info.stdout).serf.event_time) > 1;
  } finally {
    await opened.close();
  }
}

testBoth("bench: HashiCorp's agents get no warm-up, even if they are at another path", async (_, theirs) => {
  const directory = await Deno.makeTempDir();
  try {
    await Deno.copyFile(theirs, `${directory}/peer`);
    const side = await peerSide(`${directory}/peer`);
    equal(side.isHashicorp, true);
    equal(await isWarmedUp(FAST_EVENT_GROUP, side), false);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

testOurs(
  "bench: a peer that is one of our builds gets a warm-up, but only for the fast rates",
  async (ours) => {
    const side = await peerSide(ours);
    equal(side.isHashicorp, false);
    equal(await isWarmedUp(FAST_EVENT_GROUP, side), true);
    equal(await isWarmedUp(SLOW_EVENT_GROUP, side), false);
  },
);
