import { ok } from "../../../support/assert.ts";
import { runScript } from "../../../../lib/platform/process/deno_process.ts";

Deno.test("runScript() limits the speed of a script's output, so that other work continues", async () => {
  let ticks = 0;
  let total = 0;
  const timer = setInterval(() => ticks++, 5);
  const input = new Uint8Array(0);
  await runScript("timeout 1 yes; true", { env: {}, input, onOutput: ({ length }) => total += length });
  clearInterval(timer);
  ok(ticks > 20, `${ticks} ticks of 5 ms within a second`);
  ok(total > 1_000_000 && total < 40_000_000, `${total} bytes; without the limit, about a billion`);
});
