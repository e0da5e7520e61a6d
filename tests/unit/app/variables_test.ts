import { parseEnvFile } from "../../../lib/app/env_file.ts";
import { envFileWith, envScript, variablesIn } from "../../../lib/app/variables.ts";
import { attempt } from "../../../lib/base/attempt.ts";
import { deepEqual, ok } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const parse = (text: string) => parseEnvFile(new TextEncoder().encode(text));

Deno.test("a .env file rebuilt from a version's script has the same variables as the original", async () => {
  const parts = fc.constantFrom(
    "'",
    '"',
    "`",
    "\\",
    "\\n",
    "\\r",
    "\n",
    " ",
    "#",
    "$A",
    "x",
    "\u00e9",
    "'\\''",
    "\ncommand export C=",
  );
  const value = fc.tuple(fc.constantFrom("", "'", '"', "`"), fc.array(parts, { maxLength: 5 }))
    .map(([quote, inner]) => quote + inner.join("") + quote);
  let validCount = 0;
  await fc.assert(
    fc.property(value, value, (a, b) => {
      const sent = attempt(() => parse(`A=${a}\nB=${b}\n`));
      if (sent === undefined) return;
      validCount++;
      deepEqual(parse(envFileWith(variablesIn(envScript("/versions/1", sent)))), sent);
    }),
    { numRuns: 3_000 },
  );
  ok(validCount > 300);
});
