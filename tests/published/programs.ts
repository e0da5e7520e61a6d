/** Finds the programs that scripts/check/install_published.sh installs, and registers tests that need them. */
import { existing, OURS } from "../lab/binaries.ts";

/** The directory that the programs were installed in. */
export const PUBLISHED = Deno.env.get("SERF_PUBLISHED");

const PROGRAMS = {
  ours: OURS,
  /** HashiCorp's current release. */
  latest: existing(PUBLISHED && `${PUBLISHED}/bin/serf`),
  /** HashiCorp's 0.9.4, from Debian's package. */
  oldest: existing("/usr/bin/serf"),
};

/** Without all of the programs, the test is reported as ignored. */
export function testPublished(
  name: string,
  run: (programs: Record<keyof typeof PROGRAMS, string>) => Promise<void>,
) {
  Deno.test({ name, ignore: Object.values(PROGRAMS).includes(undefined), fn: () => run(PROGRAMS) });
}
