/** A running agent refuses a large data file in its config directory without using much memory. */
import { eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { ok } from "../support/assert.ts";

const numbers = Array.from({ length: 10_000 }, (_, i) => i);
const STRAYS = {
  "many keys": Object.fromEntries(numbers.map((i) => [`some_package_name_${i}`, "1.2.3"])),
  "a long key with a long list": { ["K".repeat(100_000)]: numbers },
};

for (const [name, content] of Object.entries(STRAYS)) {
  Deno.test(
    `a reload refuses a file with ${name}`,
    { ignore: OURS === undefined },
    () =>
      withAgents(async (start) => {
        const agent = await start({ binary: OURS, name: "a", host: "127.0.0.1", args: ["-config-dir=."] });
        await Deno.writeTextFile(`${agent.directory}/stray.json`, JSON.stringify(content));
        Deno.kill(agent.pid, "SIGHUP");
        await eventually(
          "the reload fails",
          PATIENCE_MS,
          () => agent.output.includes("keeps its old configuration"),
        );
        const peakMiB =
          Number(/VmHWM:\s*(\d+)/.exec(await Deno.readTextFile(`/proc/${agent.pid}/status`))[1]) / 1024;
        ok(peakMiB < 160, `${peakMiB} MiB`);
      }),
  );
}
