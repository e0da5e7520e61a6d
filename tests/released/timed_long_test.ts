/** The comparisons with the released version whose results depend on time. */
import { TIMED } from "../interop/parity/timed_comparisons.ts";
import { testReleased } from "./released.ts";

for (const [what, compare] of TIMED) {
  testReleased(`both versions have the same timing-dependent behavior: ${what}`, compare);
}
