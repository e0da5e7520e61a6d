/** Commands print the same as in the released version. The quick tier compares them with HashiCorp's. */
import { COMMANDS_ALONE, COMMANDS_IN_CLUSTERS, compareLeave } from "../interop/parity/comparisons.ts";
import { testReleased } from "./released.ts";

for (const [what, , compare] of [...COMMANDS_ALONE, ...COMMANDS_IN_CLUSTERS]) {
  testReleased(`commands print the same: ${what}`, compare);
}

testReleased("the command leave of each program ends the agents of both programs", compareLeave);
