import { outputOf } from "../../../lib/app/shell.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { equal, rejects } from "../../support/assert.ts";

const WARN = "echo 'sh: warning: setlocale: LC_ALL: cannot change locale (xx_XX)' >&2";

Deno.test("warnings are not part of a command's output", async () => {
  equal(await outputOf(`${WARN}; echo not-found; echo deprecated >&2`, createPlatform()), "not-found");
});

Deno.test("the error of a failed command has the cause from either stream, but no locale warning", async () => {
  for (const [command, cause] of [["echo a", "a"], ["echo b >&2", "b"], ["true", "exit status 3"]]) {
    const script = `${WARN}; ${command}; exit 3`;
    await rejects(outputOf(script, createPlatform()), { message: `'${script}' failed: ${cause}` });
  }
});
