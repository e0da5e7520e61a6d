/** Debian's own checker reads the Debian package. */
import { runCommand } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { RELEASE } from "../../lib/version.ts";
import { packDebian } from "../../scripts/build/debian_package.ts";
import { readReleaseFiles } from "../../scripts/build/release_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { ENV, inFolder } from "../support/installation.ts";

const LINTIAN = existing("/usr/bin/lintian");
/** Deno's runtime contains these libraries. */
const OF_THE_RUNTIME = /^E: serf: embedded-library .*usr\/bin\/serf/;

Deno.test({
  name: "lintian finds no error in the Debian package, except in Deno's runtime",
  ignore: OURS === undefined || LINTIAN === undefined,
  fn: () =>
    inFolder(async (cwd) => {
      const files = await readReleaseFiles(ROOT, Deno.build.target, OURS!);
      await Deno.writeFile(`${cwd}/serf.deb`, await packDebian(ROOT, RELEASE, Deno.build.target, files));
      const args = ["--fail-on=none", "--tag-display-limit=0", "serf.deb"];
      const { code, stdout, stderr } = await runCommand(LINTIAN!, args, {
        cwd,
        env: ENV,
        timeoutMs: 600_000,
      });
      console.log(stdout);
      equal(code, 0, stderr);
      deepEqual(stdout.split("\n").filter((line) => line.startsWith("E:") && !OF_THE_RUNTIME.test(line)), []);
    }),
});
