/** An executable reads all its scripts at each start, so their layout can cost every agent memory. */
import { sleep, withAgents } from "../lab/agents.ts";
import { memoryKib } from "../../scripts/measure/bench/measure.ts";
import { ok } from "../support/assert.ts";
import { testReleased } from "./released.ts";

/** By then, both agents have collected the garbage of their start. */
const SETTLED_MS = 45_000;
/** This allows for noise. */
const RATIO_MAX = 1.1;

testReleased(
  "a new agent needs no more anonymous memory than the released one",
  ({ ours, theirs }) =>
    withAgents(async (start) => {
      const agents = [
        await start({ binary: ours, name: "ours", host: "127.188.0.1" }),
        await start({ binary: theirs, name: "theirs", host: "127.188.0.2" }),
      ];
      await sleep(SETTLED_MS);
      const [own, released] = await Promise.all(
        agents.map(async ({ pid }) => (await memoryKib(pid)).anonymous),
      );
      ok(own <= RATIO_MAX * released, `${own} KiB, and ${released} KiB in the released version`);
    }),
);
