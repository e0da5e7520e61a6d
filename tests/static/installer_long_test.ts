/** install.sh on a host that has only BusyBox. tests/systems/install_script_long_test.ts covers hosts with systemd. */
import { RELEASE } from "../../lib/version.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { sumsOf } from "../../scripts/build/release_archive.ts";
import { installedGlibc, packStatic } from "../../scripts/build/static_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { isStatic, OURS, STATIC } from "../lab/binaries.ts";
import { equal, match, ok } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { type BareRoot, expectWorkingAgent, testRoot } from "./bare_root.ts";

const { target } = Deno.build;
const INSTALL = "cat /install.sh | sh -s --";

let archive: [string, Uint8Array] | undefined;

/** The scripts of `run` have the release's location in `$URL`. */
function testInstaller(
  name: string,
  run: (
    expect: (script: string, code: number, text: RegExp) => Promise<void>,
    root: BareRoot,
  ) => Promise<void>,
): void {
  testRoot(name, async (root) => {
    archive ??= await packStatic(ROOT, target, STATIC!, await installedGlibc(target));
    const files = new Map([archive, ["SHA256SUMS", sumsOf(new Map([archive]))], ["partial/SHA256SUMS", ""]]);
    await using server = Deno.serve(
      { hostname: "127.0.0.1", port: 0, onListen() {} },
      ({ url }) => new Response(files.get(new URL(url).pathname.slice(1))),
    );
    const url = `http://127.0.0.1:${server.addr.port}`;
    await root.addBusyBox();
    await Deno.writeFile(`${root.path}/install.sh`, await installScript(ROOT, RELEASE, url));
    await run(async (script, code, text) => {
      const result = await root.administer(`URL=${url}\n${script}`);
      match(result.stdout, text);
      equal(result.code, code, result.stdout);
    }, root);
  });
}

testInstaller(
  "without glibc, install.sh installs only the executable, and says how to run it",
  async (expect, root) => {
    await expect(
      INSTALL,
      0,
      /^(?:serf: .*\n)+serf: .* run: \/usr\/bin\/serf agent -config-dir=\/etc\/serf\n$/,
    );
    await expect("find /etc /usr -type f", 0, /^\/usr\/bin\/serf\n$/);
    await expectWorkingAgent(root);
    await expect(INSTALL, 0, /^serf: Version \S+ is installed already/);
  },
);

testInstaller("without systemd, install.sh asks for -dir before it installs anything", async (expect) => {
  for (const flags of ["-access=group", "-dir=", "-dir ''", "-dir", "-join=/secret"]) {
    await expect(`${INSTALL} ${flags}`, 1, /^serf: Nothing was installed: .* Add -dir=\/etc\/serf\n$/);
  }
  await expect(`${INSTALL} -print`, 1, /^serf: Nothing was installed: .* Remove -print\n$/);
  await expect(`echo _serf:x:9:9::/: >/etc/passwd; ${INSTALL} -node=a; rm /etc/passwd`, 0, /Add -dir/);
  await expect("ls /usr/bin", 0, /^$/);
  await expect(
    `${INSTALL} -access=group -dir=/etc/serf`,
    0,
    /^Start the agent: serf agent -config-dir '\/etc\/serf'$/m,
  );
  await expect(`${INSTALL} --dir /etc/serf`, 0, /Nothing was changed/);
});

testInstaller(
  "with an old glibc and an old systemd, install.sh never touches a service",
  async (expect, root) => {
    await root.write("/usr/bin/getconf", '#!/bin/sh\n[ $1 = LONG_BIT ] && echo 64 || echo "glibc 2.17"');
    await root.write("/usr/bin/systemctl", '#!/bin/sh\necho "$@" >>/calls; echo systemd 219');
    await expect(
      `mkdir -p /run/systemd/system; ${INSTALL} -dir=/etc/serf`,
      0,
      /needs systemd 244[^]*^serf2:/m,
    );
    await expect(INSTALL, 0, /is installed already/);
    await expect("sort -u /calls", 0, /^--version\n$/);
  },
);

testInstaller(
  "install.sh replaces an executable that cannot run, unless a package owns it",
  async (expect, root) => {
    const serf = `${root.path}/usr/bin/serf`;
    await Deno.copyFile(OURS!, serf);
    await expect(
      INSTALL,
      1,
      /^serf: \/usr\/bin\/serf does not run on this host\. Remove it, or add --replace/,
    );
    for (const manager of ["apk", "dpkg-query", "pacman"]) {
      await root.write(`/usr/bin/${manager}`, "#!/bin/sh\necho /usr/bin/serf is owned by serf-0.9.4");
      await expect(`${INSTALL} --replace`, 1, /^serf: \S+ belongs to a package, .* Remove the package/);
      await root.write(`/usr/bin/${manager}`, "#!/bin/sh\nexit 1");
    }
    ok(!isStatic(serf));
    await expect(`${INSTALL} --replace`, 0, /restart it yourself/);
    ok(isStatic(serf));
  },
);

testInstaller("with BusyBox and a read-only /usr, install.sh uses /opt/bin", async (expect) => {
  const readOnly = "mount --bind /usr /usr && mount -o remount,ro,bind /usr";
  await expect(`${readOnly} && ${INSTALL} && /opt/bin/serf version`, 0, /run: \/opt\/bin\/serf agent/);
});

testInstaller("install.sh says so if a release has no static archive", async (expect) => {
  await expect(
    `export SERF_RELEASE_URL=$URL/partial; ${INSTALL}`,
    1,
    /This release has no static executable/,
  );
});

testInstaller(
  "the install guide's commands install from the static archive, which has glibc's notices",
  async (expect) => {
    const { text } = codeBlocks(await readDocument("docs/install.md")).find(({ text }) =>
      text.includes("_static")
    )!;
    const host = 'sudo() { "$@"; }; mkdir -p /usr/local/bin; PATH=/usr/local/bin:$PATH';
    await expect(`set -e; ${host}\n${text}`, 0, new RegExp(`^${RELEASE}\nAgent Protocol`, "m"));
    const { sourceVersion } = await installedGlibc(target);
    await expect(`cd /serf_*/glibc; grep -F ${sourceVersion} README && ! grep '@[A-Z]*@' README`, 0, /glibc/);
    await expect(
      "cd /serf_*/glibc; cat copyright LGPL-2.1",
      0,
      /GNU C Library[^]*Version 2\.1, February 1999/,
    );
  },
);
