/** Commands print the same as in the released version. The quick tier compares them with HashiCorp's. */
import { COMMANDS_ALONE, COMMANDS_IN_CLUSTERS, compareLeave } from "../interop/parity/comparisons.ts";
import { testReleased } from "./released.ts";

for (const [what, , compare] of [...COMMANDS_ALONE, ...COMMANDS_IN_CLUSTERS]) {
  testReleased(`commands of both versions print the same output: ${what}`, compare);
}

testReleased("each version's leave command stops the agents of both versions", compareLeave);
