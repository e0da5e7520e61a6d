/** Agents accept and refuse the same flags and files as the released version, and print the same lines. */
import { AGENTS, compareStarts } from "../interop/parity/comparisons.ts";
import { differenceOf } from "../interop/parity/start_runner.ts";
import { ok } from "../support/assert.ts";
import { CORRECTED_STARTS } from "./corrections.ts";
import { testReleased } from "./released.ts";

for (const [what, firstHost, cases] of AGENTS) {
  testReleased(
    `agents of both versions print the same output: ${what}`,
    (programs) => compareStarts(programs, firstHost, cases),
  );
}

testReleased("each startup case that is listed as corrected differs from the release", async (programs) => {
  for (const [why, agentCase] of CORRECTED_STARTS) {
    ok(await differenceOf(programs, "127.0.40.240", agentCase) !== undefined, why);
  }
});
