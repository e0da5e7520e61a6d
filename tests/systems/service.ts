/** A booted Debian in which a test can install the Debian package. */
import { OURS, THEIRS } from "../lab/binaries.ts";
import { BootedDebian } from "../support/booted_debian.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";
import { packDebian } from "../../scripts/build/debian_package.ts";
import { readReleaseFiles } from "../../scripts/build/release_archive.ts";
import { releasedSerf, releasedSources } from "../../scripts/check/released.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { OLDEST_SUPPORTED, RELEASE } from "../../lib/version.ts";

const TARGET = "x86_64-unknown-linux-gnu";
export const INSTALL =
  "DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /shared/ours.deb";
/** Prints how often systemd has started the agent again. */
export const RESTARTS = "systemctl show -P NRestarts serf";

/** Registers a test. The system has our package and HashiCorp's executable in `/shared`. */
export function testService(name: string, run: (debian: BootedDebian) => Promise<void>): void {
  testServices(name, 1, ([debian]) => run(debian!));
}

/** Like {@linkcode testService}, with several systems. `shared` is the folder that they see as `/shared`. */
export function testServices(
  name: string,
  count: number,
  run: (systems: readonly BootedDebian[], shared: string, test: Deno.TestContext) => Promise<void>,
): void {
  Deno.test({
    name,
    ignore: OURS === undefined || THEIRS === undefined || DEBIAN_ROOT === undefined,
    fn: async (test) => {
      const shared = await Deno.makeTempDir({ prefix: "serf-service-" });
      const systems: BootedDebian[] = [];
      try {
        // apt reads packages as another user.
        await Deno.chmod(shared, 0o755);
        await Deno.copyFile(THEIRS!, `${shared}/hashicorp-serf`);
        await packOurs(RELEASE, `${shared}/ours.deb`);
        while (systems.length < count) systems.push(await BootedDebian.boot(DEBIAN_ROOT!, shared));
        await run(systems, shared, test);
      } catch (error) {
        for (const debian of systems) {
          console.error((await debian.try("journalctl --no-pager -o short-precise | tail -n 150")).stdout);
        }
        throw error;
      } finally {
        for (const debian of systems) await debian[Symbol.asyncDispose]();
        await Deno.remove(shared, { recursive: true });
      }
    },
  });
}

/** Makes a package of our executable. @param version the one that dpkg sees. */
export async function packOurs(version: string, path: string): Promise<void> {
  const files = await readReleaseFiles(ROOT, TARGET, OURS!);
  await Deno.writeFile(path, await packDebian(ROOT, version, TARGET, files, "none"));
}

/** Makes the package of the released version with that version's own scripts. */
export async function packReleased(path: string): Promise<void> {
  const root = releasedSources();
  const { packDebian } = await import(`file://${root}/scripts/build/debian_package.ts`);
  const { readReleaseFiles } = await import(`file://${root}/scripts/build/release_archive.ts`);
  const files = await readReleaseFiles(root, TARGET, releasedSerf());
  await Deno.writeFile(path, await packDebian(root, OLDEST_SUPPORTED, TARGET, files, "none"));
}

/** Installs the package on a host that has only a public address. @returns the output of apt. */
export async function installWithoutPrivateAddress(debian: BootedDebian): Promise<string> {
  await debian.run("ip address flush dev lo to 10.0.0.0/8");
  await debian.run("ip address add 203.0.113.5/32 dev lo");
  return await debian.run(INSTALL);
}
