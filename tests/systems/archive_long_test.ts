/** The archive of a release, installed with the commands of docs/install-by-hand.md in a booted Debian. */
import { match } from "../support/assert.ts";
import { OURS } from "../lab/binaries.ts";
import { BootedDebian } from "../support/booted_debian.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";
import { archiveNames, packRelease, readReleaseFiles } from "../../scripts/build/release_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { RELEASE } from "../../lib/version.ts";

const TARGET = "x86_64-unknown-linux-gnu";

Deno.test({
  name: "installing from an archive provides a working service and the man page",
  ignore: OURS === undefined || DEBIAN_ROOT === undefined,
  fn: async () => {
    const shared = await Deno.makeTempDir({ prefix: "serf-archive-" });
    try {
      const archive = archiveNames(RELEASE, TARGET)[1]!;
      const files = await readReleaseFiles(ROOT, TARGET, OURS!);
      await Deno.writeFile(`${shared}/${archive}`, packRelease(files, archive));
      const blocks = codeBlocks(await readDocument("docs/install-by-hand.md"));
      const commands = blocks.filter(({ chapter }) => chapter === "From an archive").map(({ text }) => text);
      await using debian = await BootedDebian.boot(DEBIAN_ROOT!, shared);
      await debian.run(`set -e\ncp /shared/${archive} /tmp\ncd /tmp\n${commands.join("")}`);
      await debian.run("systemctl start serf");
      match(await debian.run("serf members"), /^\S+ +10\.0\.0\.1:7946 +alive/);
      // On RHEL, sudo searches only these directories.
      await debian.run("PATH=/sbin:/bin:/usr/sbin:/usr/bin serf version");
      await debian.run("test -s /usr/local/share/man/man1/serf.1");
    } finally {
      await Deno.remove(shared, { recursive: true });
    }
  },
});
