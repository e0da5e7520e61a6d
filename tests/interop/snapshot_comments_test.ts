/** HashiCorp's agent reads a snapshot that has all of our comment lines. */
import { match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

testBoth(
  "HashiCorp's agent rejoins the members in our snapshot, and ignores its comments",
  async (ours, theirs) => {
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
      match(await Deno.readTextFile(path), /^# self: own$/m);
      const reader = await start({ binary: theirs, ...own });
      await eventually("it rejoins", PATIENCE_MS, () => reader.output.includes("EventMemberJoin: stays"));
      ok(!/Unrecognized|Failed to parse/.test(reader.output), reader.output);
      await reader.kill();
    }).finally(() => Deno.remove(directory, { recursive: true }));
  },
);
