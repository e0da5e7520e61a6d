/** The `install.sh` of a release in booted hosts, each of which serves the release on its loopback address. */
import { OURS } from "../../lab/binaries.ts";
import { RELEASE } from "../../lib/version.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { archiveNames, packRelease, readReleaseFiles, sumsOf } from "../../scripts/build/release_archive.ts";
import { releasedSerf, releasedSources, RELEASES } from "../../scripts/check/released.ts";
import { ROOT } from "../../lab/root.ts";
import { deepEqual, equal, match, notEqual } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { installRpm, ourRpm } from "./rpm_hosts.ts";
import { packReleased, testServices } from "./service.ts";
import { atTerminal, downloadWithDependencies } from "./tutorial_hosts.ts";

const TARGET = "x86_64-unknown-linux-gnu";
const URL = "http://127.0.0.1:8000";
const SCRIPT = "/shared/release/install.sh";
/** Without a terminal, as in cloud-init. */
const PIPED = `cat ${SCRIPT} | setsid --wait sh -s --`;
const AGENT = "systemctl show -P InvocationID serf";
const KEY = btoa("sixteen bytes ok");
const [FIRST, FURTHER] = codeBlocks(await readDocument("docs/service.md"))[0]!.text.split("\n");

testServices("install.sh makes members from nothing, and upgrades in each way", 2, async (hosts, shared) => {
  const [one, two] = hosts as [BootedDebian, BootedDebian];
  await publish(shared);
  await downloadWithDependencies("busybox curl", `${shared}/others`);
  await one.connect([two]);
  for (const [name, host] of Object.entries({ one, two })) {
    await host.run(`set -e; hostname ${name}; echo 127.0.1.1 ${name} >>/etc/hosts; rm -r /var/lib/apt/lists/*
      DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/others/*.deb
      busybox httpd -p 127.0.0.1:8000 -h /shared/release`);
  }
  await refuses(one);
  await makesMembers(one, two);
  await upgradesPackage(two, shared);
  await upgradesInPlace(two, shared);
  await replacesHashicorp(two);
  await completesCopy(two);
  await ordersVersions(two);
  await usesUsrBin(two);
  await usesOptBin(two);
  await usesRpm(two, shared);
});

async function publish(shared: string): Promise<void> {
  const archive = archiveNames(RELEASE, TARGET)[1]!;
  const files = new Map([
    [archive, packRelease(await readReleaseFiles(ROOT, TARGET, OURS!), archive)],
    [`serf_${RELEASE}_amd64.deb`, await Deno.readFile(`${shared}/ours.deb`)],
    await ourRpm(RELEASE),
    ["install.sh", await installScript(ROOT, RELEASE, URL)],
  ]);
  await Deno.mkdir(`${shared}/release/damaged`, { recursive: true });
  for (const [name, bytes] of files) await Deno.writeFile(`${shared}/release/${name}`, bytes);
  for (const folder of ["", "/damaged"]) {
    await Deno.writeTextFile(`${shared}/release${folder}/SHA256SUMS`, sumsOf(files));
  }
  await Deno.writeTextFile(`${shared}/release/damaged/serf_${RELEASE}_amd64.deb`, "other bytes");
}

/** A command that runs install.sh, with a shell script in place of one program. */
function pretend(program: string, script: string): string {
  const text = quoted(`#!/bin/sh\n${script}`);
  return `d=$(mktemp -d); echo ${text} >$d/${program}; chmod +x $d/*; PATH=$d:$PATH sh ${SCRIPT}`;
}

async function refuses(host: BootedDebian): Promise<void> {
  const cases = [
    [pretend("getconf", "exit 1"), /such as musl/],
    [pretend("getconf", 'test $1 = LONG_BIT && echo 32 || echo "glibc 2.36"'), /64 bits/],
    [pretend("getconf", 'test $1 = LONG_BIT && echo 64 || echo "glibc 2.9"'), /needs glibc 2\.27/],
    [pretend("uname", "echo armv7l"), /processor armv7l/],
    [`runuser -u nobody -- sh ${SCRIPT}`, /needs root/],
    [`${PIPED} -join=-`, /needs a terminal/],
    [`SERF_RELEASE_URL=${URL}/missing sh ${SCRIPT}`, /could not be downloaded.*404/],
    [`SERF_RELEASE_URL=${URL}/damaged sh ${SCRIPT}`, /does not have the checksum/],
  ] as const;
  for (const [command, text] of cases) {
    const { code, stdout } = await host.try(command);
    match(stdout, /^serf: .*\n$/);
    match(stdout, text);
    equal(code, 1);
  }
  await host.try(`for lines in $(seq $(($(wc -l <${SCRIPT}) - 1))); do head -n $lines ${SCRIPT} | sh; done`);
  await host.run("! command -v serf && ! id _serf");
}

async function makesMembers(one: BootedDebian, two: BootedDebian): Promise<void> {
  const output = await one.run(`URL=${URL}; ${FIRST}`);
  match(output, /^serf: The service serf runs\.\n$/m);
  const failed = await two.try(`echo serf2:wrong | sh ${SCRIPT} -join=-`);
  match(failed.stdout, /^serf: The setup was not completed, so no service was enabled\..*\n$/m);
  equal(failed.code, 1);
  await two.run(atTerminal(`URL=${URL}; ${FURTHER}`, "secret", /^serf2:.*/m.exec(output)![0]));
  await one.untilSucceeds("serf members -status=alive | grep ^two");
  equal(await two.run("systemctl is-enabled serf; dpkg -S /usr/bin/serf"), "enabled\nserf: /usr/bin/serf\n");

  const agent = await two.run(AGENT);
  const secret = (await one.run("serf init -print")).trim();
  match(
    await two.run(`echo ${secret} | sh ${SCRIPT} -join=-`),
    /is installed already[^]*Nothing was changed/,
  );
  const oldSystemd = 'test $1 = --version && echo "systemd 239 (239-82.el8)" || exec /usr/bin/systemctl "$@"';
  match(await two.run(pretend("systemctl", oldSystemd)), /With systemd 239, the agent leaves/);
  equal(await two.run(AGENT), agent);
}

async function checkUpgrade(host: BootedDebian, flags = ""): Promise<void> {
  const agent = await host.run(AGENT);
  await host.run(`${PIPED} ${flags}`);
  notEqual(await host.run(AGENT), agent);
  match(await host.run("serf status"), new RegExp(RELEASE));
}

async function upgradesPackage(host: BootedDebian, shared: string): Promise<void> {
  await packReleased("1.4.0", `${shared}/released.deb`);
  await host.run("dpkg -i /shared/released.deb && serf status | grep -F 1.4.0");
  await checkUpgrade(host);
  await host.untilSucceeds("serf members -status=alive | grep ^one");
  await host.run("dpkg --purge serf; rm -r /etc/serf");
}

async function upgradesInPlace(host: BootedDebian, shared: string): Promise<void> {
  await Deno.copyFile(releasedSerf(RELEASES["1.4.0"]), `${shared}/released`);
  await Deno.copyFile(
    `${releasedSources(RELEASES["1.4.0"])}/packaging/serf.service`,
    `${shared}/serf.service`,
  );
  await host.run(`set -e; cp /shared/released /usr/local/bin/serf; cp /shared/serf.service /etc/systemd/system
    sed -i s/^User=_serf/User=root/ /etc/systemd/system/serf.service
    useradd --system _serf; systemctl daemon-reload; systemctl start serf`);
  await checkUpgrade(host);
  equal(await host.run("ps -o user= -p $(systemctl show -P MainPID serf)"), "root\n");
  await host.run(
    "test ! -e /usr/bin/serf && grep ^ExecStart=/usr/local/bin/serf /etc/systemd/system/serf@.service",
  );
}

async function replacesHashicorp(host: BootedDebian): Promise<void> {
  const unit = "[Service]\nExecStart=/usr/local/bin/serf agent\n";
  await host.run(`set -e; systemctl stop serf; cp /shared/hashicorp-serf /usr/local/bin/serf
    printf ${quoted(unit)} >/etc/systemd/system/serf.service; systemctl daemon-reload; systemctl start serf`);
  match((await host.try(PIPED)).stdout, /^serf: .* is HashiCorp's Serf\. .* --replace .*\n$/);
  match((await host.try(atTerminal(`cat ${SCRIPT} | sh`, "y/N", "n"))).stdout, /Nothing was changed/);
  await host.run(`cmp /shared/hashicorp-serf /usr/local/bin/serf && ${PIPED} --replace`);
  await host.untilSucceeds(`serf status | grep -F ${RELEASE}`);
  equal(await host.run("cat /etc/systemd/system/serf.service"), unit);
  const keyless = await host.try(`${PIPED} -access=group`);
  match(keyless.stdout, /^serf: Your unit serf\.service would run without the key\..*\n$/m);
  equal(keyless.code, 1);
  await host.run(REMOVE);
}

const REMOVE = `systemctl stop 'serf*'; find /usr/local/bin /opt /etc/systemd/system -name 'serf*' -delete
  rm -rf /etc/serf* /var/lib/serf*; systemctl daemon-reload`;

/** The README copies the executable, and has no service. */
async function completesCopy(host: BootedDebian): Promise<void> {
  await host.run(`set -e; tar -xzf /shared/release/*.tar.gz -C /tmp; cp /tmp/serf_*/serf /usr/local/bin
    userdel _serf; ${PIPED} -access=group`);
  equal(await host.run("systemctl is-enabled serf; serf members | cut -c 1-3"), "enabled\ntwo\n");

  // A later version replaces the units that nobody has changed.
  const unit = "/etc/systemd/system/serf.service";
  await host.run(`set -e; echo '# earlier' | tee -a ${unit} ${unit}.dist
    install /shared/released /usr/local/bin/serf; ${PIPED}; cmp ${unit} ${unit}.dist; ! grep '# earlier' ${unit}`);
  await host.run(REMOVE);
}

async function ordersVersions(host: BootedDebian): Promise<void> {
  const installs = async (present: string, offered: string) => {
    const { stdout } = await host.try(
      `printf '#!/bin/sh\\necho ${present}' | install /dev/stdin /usr/local/bin/serf
      sed "s/^version=.*/version=${offered}/" ${SCRIPT} | SERF_RELEASE_URL=${URL}/missing sh`,
    );
    match(stdout, /could not be downloaded|is installed already/);
    return stdout.includes("could not be downloaded");
  };
  const versions = ["1.9.0", "1.10.0-rc1", "1.10.0-rc2", "1.10.0", "1.10.1", "2.0.0"];
  for (const [index, higher] of versions.slice(1).entries()) {
    const lower = versions[index]!;
    deepEqual([await installs(lower, higher), await installs(higher, lower)], [true, false], higher);
  }
  await host.run(REMOVE);
}

/** The host has no package manager, and its configuration has a key already. */
async function usesUsrBin(host: BootedDebian): Promise<void> {
  await host.run(`set -e; mkdir /etc/serf; echo '{ "encrypt_key": "${KEY}" }' >/etc/serf/key.json
    ${pretend("dpkg-query", "exit 1")} -access=open`);
  equal(await host.run("systemctl is-enabled serf; command -v serf"), "enabled\n/usr/bin/serf\n");
  match(await host.run("! dpkg -S /usr/bin/serf && serf info"), /encrypted = true/);
  await host.run(`${REMOVE}; rm /usr/bin/serf`);
}

async function usesOptBin(host: BootedDebian): Promise<void> {
  await host.run(`mount --bind -o ro /usr /usr && ${PIPED} -cluster=cache -access=group`);
  match(await host.run("/opt/bin/serf members -cluster=cache"), /^two .*:24719 +alive/);
  equal(
    (await host.try("systemctl is-active serf; systemctl is-enabled serf serf@cache")).stdout,
    "inactive\ndisabled\nenabled\n",
  );
  await host.run(`umount --lazy /usr; ${REMOVE}`);
}

async function usesRpm(host: BootedDebian, shared: string): Promise<void> {
  await installRpm(host, shared);
  await host.run(`rm /usr/bin/apt-get; ${PIPED}`);
  match(await host.run("rpm -q serf && serf members"), /^serf-.*\ntwo .* alive/);
}
