/** Version 1.9.0 and HashiCorp's agent read a snapshot that has all of our comment lines. */
import { deepEqual, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { THEIRS } from "../lab/binaries.ts";
import { releasedSources, RELEASES } from "../../scripts/check/released.ts";
import { compactText, replaySnapshot } from "../../lib/serf/snapshot/snapshot_lines.ts";
import { testReleased } from "./released.ts";

const COMMIT = RELEASES["1.9.0"];

testReleased(
  "1.9.0 and HashiCorp's agent read the same members from a new snapshot",
  async ({ ours, theirs }) => {
    const released = await import(`${releasedSources(COMMIT)}/lib/serf/snapshot/snapshot_lines.ts`);
    const directory = await Deno.makeTempDir();
    const path = `${directory}/snapshot`;
    await withAgents(async (start) => {
      const own = { name: "own", host: "127.0.50.71", args: [`-snapshot=${path}`] };
      const writer = await start({ binary: ours, ...own });
      const args = [`-join=${own.host}`];
      await start({ binary: ours, name: "stays", host: "127.0.50.72", args });
      await (await start({ binary: ours, name: "has failed", host: "127.0.50.73", args })).kill();
      await eventually(
        "the failure is saved",
        PATIENCE_MS,
        () => /^# failed-at: has failed \d+$/m.test(Deno.readTextFileSync(path)),
      );
      await writer.kill();
      const bytes = await Deno.readFile(path);
      match(await Deno.readTextFile(path), /^# self: own$/m);
      const options = {
        rejoinAfterLeave: false,
        warn: (text) => ok(false, text),
        onLeave: () => {},
      };
      const compacted = new TextEncoder().encode(compactText(replaySnapshot(bytes, options).state, false));
      for (const content of [bytes, compacted]) {
        const { alive, failed } = released.replaySnapshot(content, options).state;
        deepEqual([`${[...alive.keys()]}`, `${[...failed]}`], ["own,stays", "has failed,127.0.50.73:7946"]);
      }
      for (const binary of [theirs, THEIRS]) {
        await Deno.writeFile(path, bytes);
        const reader = await start({ binary, ...own });
        await eventually("it rejoins", PATIENCE_MS, () => reader.output.includes("EventMemberJoin: stays"));
        ok(!/Unrecognized|Failed to parse/.test(reader.output), reader.output);
        await reader.kill();
      }
    }).finally(() => Deno.remove(directory, { recursive: true }));
  },
  COMMIT,
);
