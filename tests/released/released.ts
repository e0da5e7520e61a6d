/** Registers tests that compare the program with the released version. */
import { releasedSerf, RELEASES } from "../../scripts/check/released.ts";
import type { Programs } from "../interop/parity/differences.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { CORRECTIONS } from "./corrections.ts";

/** The last release without the extension level, numbered events, checks and requests. */
export const UNMARKED_COMMIT: string = RELEASES["1.1.0"];

/** The version and commit of each release that has retained values and rollouts, oldest first. */
export const DEPLOYING_RELEASES = Object.entries(RELEASES).slice(Object.keys(RELEASES).indexOf("1.3.0"));

/** Registers a test once for each of the releases. */
export function testDeployingReleases(
  name: string,
  run: (programs: Programs) => Promise<void>,
  releases = DEPLOYING_RELEASES,
): void {
  for (const [version, commit] of releases) testReleased(`${version}: ${name}`, run, commit);
}

/**
 * Registers a test that needs both executables. Without them the test is reported as ignored.
 * @param commit the release to compare with. The default is the latest.
 */
export function testReleased(
  name: string,
  run: (programs: Programs) => Promise<void>,
  commit?: string,
): void {
  const theirs = existing(releasedSerf(commit));
  Deno.test({
    name: `released: ${name}`,
    ignore: OURS === undefined || theirs === undefined,
    fn: () => run({ ours: OURS!, theirs: theirs!, differences: CORRECTIONS }),
  });
}
