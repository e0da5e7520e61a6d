/** Registers tests that compare the program with the released version. */
import { releasedSerf } from "../../scripts/check/released.ts";
import type { Programs } from "../interop/parity/differences.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { CORRECTIONS } from "./corrections.ts";

/** Registers a test that needs both executables. Without them the test is reported as ignored. */
export function testReleased(name: string, run: (programs: Programs) => Promise<void>): void {
  const theirs = existing(releasedSerf());
  Deno.test({
    name: `released: ${name}`,
    ignore: OURS === undefined || theirs === undefined,
    fn: () => run({ ours: OURS!, theirs: theirs!, differences: CORRECTIONS }),
  });
}
