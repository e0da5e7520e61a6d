/** The `install.sh` of a release in booted hosts, each of which serves the release on its loopback address. */
import { OURS, STATIC } from "../lab/binaries.ts";
import { OLDEST_SUPPORTED, RELEASE } from "../../lib/version.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { archiveNames, packRelease, readReleaseFiles, sumsOf } from "../../scripts/build/release_archive.ts";
import { installedGlibc, packStatic } from "../../scripts/build/static_archive.ts";
import { releasedSerf, releasedSources } from "../../scripts/check/released.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, match, notEqual, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { installRpm, ourRpm } from "./rpm_hosts.ts";
import { packReleased, testServices } from "./service.ts";
import { atTerminal } from "./tutorial_hosts.ts";
import { downloadWithDependencies } from "./downloads.ts";

const TARGET = "x86_64-unknown-linux-gnu";
const URL = "http://127.0.0.1:8000";
const SCRIPT = "/shared/release/install.sh";
/** Without a terminal, as in cloud-init. */
const PIPED = `cat ${SCRIPT} | setsid --wait sh -s --`;
const AGENT = "systemctl show -P InvocationID serf";
const KEY = btoa("sixteen bytes ok");
const BLOCKS = codeBlocks(await readDocument("docs/install.md"));
const [FIRST, FURTHER] = BLOCKS.find(({ text }) => text.includes("install.sh"))!.text.split("\n");

testServices(
  "install.sh sets up new hosts as members, and upgrades each kind of installation",
  2,
  async (hosts, shared, test) => {
    const [one, two] = hosts as [BootedDebian, BootedDebian];
    await publish(shared);
    await downloadWithDependencies("busybox curl python3-minimal", `${shared}/others`);
    await one.connect([two]);
    for (const [name, host] of Object.entries({ one, two })) {
      await host.run(
        `set -e; hostname ${name}; echo 127.0.1.1 ${name} >>/etc/hosts; rm -r /var/lib/apt/lists/*
      DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/others/*.deb
      busybox httpd -p 127.0.0.1:8000 -h /shared/release`,
      );
    }
    const steps = {
      "it installs nothing on an unsupported system, or after a bad download": () => refuses(one),
      "it sets up two hosts as a cluster": () => makesMembers(one, two),
      "a rerun finishes an interrupted setup": () => finishesSetUp(one),
      "it upgrades the package": () => upgradesPackage(two, shared),
      "a rerun finishes an interrupted package upgrade": () => finishesPackage(one),
      "it upgrades in place": () => upgradesInPlace(two, shared),
      "a rerun finishes an interrupted in-place upgrade": () => finishesInPlace(two),
      "it replaces HashiCorp's agent": () => replacesHashicorp(two),
      "it adds the service to an executable that was copied by hand": () => completesCopy(two),
      "it stops if the service could not reach a download on the PATH": () => refusesPrivateCopy(two),
      "the upgrade guide moves its services to the package": () => movesToPackage(two),
      "it does not overwrite other programs' files": () => keepsOtherFiles(two),
      "it installs to /usr/bin if there is no package manager": () => usesUsrBin(two),
      "it installs to /opt/bin if /usr is read-only": () => usesOptBin(two),
      "it installs the static executable if glibc is too old, and keeps it static": () => usesStatic(two),
      "it uses rpm if apt-get is missing": () => usesRpm(two, shared),
      "it does not replace an RPM's file with the static executable": () => keepsPackagedFile(two),
      "it works if rpm requires signatures": () => withSignatures(two),
      "it waits if another program holds rpm's lock": () => withLock(two),
      "it installs the licenses even if rpm excludes documentation": () => withoutDocs(two),
      "it replaces Fedora's package": () => replacesFedoras(two),
    };
    for (const [name, step] of Object.entries(steps)) await test.step(name, step);
  },
);

async function publish(shared: string): Promise<void> {
  ok(STATIC, "set SERF_STATIC to the result of 'deno task build --static'");
  const archive = archiveNames(RELEASE, TARGET)[1]!;
  const files = new Map([
    [archive, packRelease(await readReleaseFiles(ROOT, TARGET, OURS!), archive)],
    [`serf_${RELEASE}_amd64.deb`, await Deno.readFile(`${shared}/ours.deb`)],
    await ourRpm(RELEASE),
    await packStatic(ROOT, TARGET, STATIC!, await installedGlibc(TARGET)),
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
    [pretend("getconf", 'test $1 = LONG_BIT && echo 32 || echo "glibc 2.36"'), /needs a 64-bit system/],
    [pretend("uname", "echo armv7l"), /Unsupported architecture armv7l/],
    [`runuser -u nobody -- sh ${SCRIPT}`, /needs root/],
    [`${PIPED} -join=-`, /needs a terminal/],
    [`SERF_RELEASE_URL=${URL}/missing sh ${SCRIPT}`, /could not be downloaded.*404/],
    [`SERF_RELEASE_URL=${URL}/damaged sh ${SCRIPT}`, /does not match its checksum/],
  ] as const;
  for (const [command, text] of cases) {
    const { code, stdout } = await host.try(command);
    match(stdout, /^(?:serf: Downloading .*\n)*serf: .*\n$/);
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

/** A command that runs install.sh, and ends it when it is about to restart an agent. */
function interrupted(flags = ""): string {
  const script = 'test "$1" = restart && kill -KILL $PPID || exec /usr/bin/systemctl "$@"';
  return `! { ${pretend("systemctl", script)} ${flags}; }`;
}

async function finishesSetUp(host: BootedDebian): Promise<void> {
  await host.run(`set -e; serf init -cluster=open -access=open; systemctl start serf@open
    ${interrupted("-cluster=open -access=group")}; ${PIPED} -cluster=open -access=group`);
  match((await host.try("runuser -u nobody -- serf event -cluster=open x")).stdout, /Permission denied/);
  await host.run("systemctl disable --now serf@open");
}

async function finishesPackage(host: BootedDebian): Promise<void> {
  await host.run(
    `set -e; dpkg --purge serf; rm -r /etc/serf; dpkg -i /shared/released.deb; dpkg --unpack /shared/ours.deb`,
  );
  await checkUpgrade(host);
  await host.run(`dpkg -s serf | grep -x 'Status: install ok installed' && ${interrupted("-access=open")}`);
  match(await host.run(`${PIPED} -access=open; serf info`), /encrypted = true/);
}

async function finishesInPlace(host: BootedDebian): Promise<void> {
  await host.run(
    `set -e; install /shared/released /usr/local/bin/serf; systemctl restart serf; ${interrupted()}`,
  );
  ok((await host.run("serf status")).includes(OLDEST_SUPPORTED));
  await checkUpgrade(host);
}

async function keepsOtherFiles(host: BootedDebian): Promise<void> {
  const script = quoted("#!/bin/sh\necho 1.0.0");
  await host.run(`set -e; cd /usr/local/bin; echo ${script} >manager; chmod +x manager; ln -s manager serf`);
  match((await host.try(PIPED)).stdout, /^serf: .* is a link to \S+manager, which is not Serf/);
  await host.run("cd /usr/local/bin; mv manager serf");
  match((await host.try(PIPED)).stdout, /^serf: \S+ is a script, .* not replaced/m);
  const others = "/usr/local/bin/serf.new /etc/needrestart/conf.d/serf.conf";
  await host.run(`set -e; install /shared/released /usr/local/bin/serf; mkdir -p /etc/needrestart/conf.d
    echo mine | tee ${others}; ${PIPED}`);
  equal(await host.run(`cat ${others}; rm ${others}`), "mine\nmine\n");
  await host.run(REMOVE);
}

async function checkUpgrade(host: BootedDebian, flags = ""): Promise<void> {
  const agent = await host.run(AGENT);
  await host.run(`${PIPED} ${flags}`);
  notEqual(await host.run(AGENT), agent);
  match(await host.run("serf status"), new RegExp(RELEASE));
}

async function upgradesPackage(host: BootedDebian, shared: string): Promise<void> {
  await packReleased(`${shared}/released.deb`);
  await host.run(`dpkg -i /shared/released.deb && serf status | grep -F ${OLDEST_SUPPORTED}`);
  await checkUpgrade(host);
  await host.untilSucceeds("serf members -status=alive | grep ^one");

  await host.run(`dpkg -i /shared/released.deb && echo '{ "bind": "203.0.113.5" }' >/etc/serf/zz.json`);
  const { code, stdout } = await host.try(PIPED);
  match(stdout, /could not restart:[^]*^serf: The upgrade of serf\.service was not completed\..*\n$/m);
  equal(code, 1);
  await host.run("dpkg -s serf | grep -x 'Status: install ok installed'");
  await host.run("dpkg --purge serf; rm -r /etc/serf");
}

async function upgradesInPlace(host: BootedDebian, shared: string): Promise<void> {
  await Deno.copyFile(releasedSerf(), `${shared}/released`);
  await Deno.copyFile(
    `${releasedSources()}/packaging/serf.service`,
    `${shared}/serf.service`,
  );
  await host.run(`set -e; cp /shared/released /usr/local/bin/serf; cp /shared/serf.service /etc/systemd/system
    sed -i 's/^User=_serf/User=root/; s|/usr/bin/serf|/usr/local/bin/serf|' /etc/systemd/system/serf.service
    systemctl daemon-reload; systemctl start serf`);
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
  await host.run(`set -e; tar -xzf /shared/release/*64.tar.gz -C /tmp; cp /tmp/serf_*/serf /usr/local/bin
    userdel _serf; ${PIPED} -access=group`);
  equal(await host.run("systemctl is-enabled serf; serf members | cut -c 1-3"), "enabled\ntwo\n");

  // A later version replaces the units that nobody has changed.
  const unit = "/etc/systemd/system/serf.service";
  await host.run(`set -e; echo '# earlier' | tee -a ${unit} ${unit}.dist
    install /shared/released /usr/local/bin/serf; ${PIPED}; cmp ${unit} ${unit}.dist; ! grep '# earlier' ${unit}`);
  await host.run(REMOVE);
}

async function refusesPrivateCopy(host: BootedDebian): Promise<void> {
  const withDownload = `PATH=/root/download:$PATH; ${PIPED} -access=group`;
  const state =
    "cat /etc/passwd; find /etc/serf* /etc/systemd/system /root/download -printf '%p %i\\n'; true";
  const expectRefusal = async (command: string, path: string) => {
    const before = await host.run(state);
    const { code, stdout } = await host.try(command);
    match(stdout, new RegExp(`Nothing was installed: .* _serf .* Move or delete ${path}, then rerun`));
    equal(code, 1);
    equal(await host.run(state), before);
  };
  await host.run("install -D /tmp/serf_*/serf /root/download/serf; chmod 700 /root");
  await expectRefusal(withDownload, "/root/download/serf");
  await expectRefusal(`PATH=/root/download:$PATH; ${PIPED}`, "/root/download/serf");
  await host.run("userdel _serf; ln -s /root/download/serf /usr/local/bin");
  await expectRefusal(withDownload, "/root/download/serf");
  await expectRefusal(`${PIPED} -access=group`, "/usr/local/bin/serf");

  // These runs don't need the service.
  await host.run(
    `set -e; PATH=/root/download:$PATH; ${PIPED} -dir=/root/own; ${REMOVE}; ${PIPED} -help; ${REMOVE}
    install /shared/released /root/download/serf; ${PIPED}; serf version | grep -x ${RELEASE}; ${REMOVE}`,
  );

  // These setups can reach the file.
  const dropIn = "/etc/systemd/system/serf.service.d";
  await host.run(
    `set -e; mkdir ${dropIn}; printf '[Service]\\nUser=root\\n' >${dropIn}/a.conf`,
  );
  match(await host.run(withDownload), /The service serf runs/);
  await host.run(`rm -r ${dropIn}; ${REMOVE}; chgrp _serf /root; chmod 710 /root`);
  match(await host.run(withDownload), /The service serf runs/);

  await host.run(`${REMOVE}; chgrp root /root; chmod 700 /root; rm /root/download/serf`);
  match(await host.run(withDownload), /The service serf runs/);
  await host.run(`dpkg --purge serf; ${REMOVE}`);
}

async function movesToPackage(host: BootedDebian): Promise<void> {
  const programs =
    "for unit in serf serf@cache; do readlink /proc/$(systemctl show -P MainPID $unit)/exe; done";
  await host.run(`set -e; cp /tmp/serf_*/serf /usr/local/bin; ${PIPED} -access=group
    ${PIPED} -cluster=cache -access=group; serf init -cluster=idle; systemctl enable serf@idle
    sed -i 's/^LimitNOFILE=.*/LimitNOFILE=9000/' /etc/systemd/system/serf.service
    dpkg -i /shared/ours.deb`);
  equal(await host.run(programs), "/usr/local/bin/serf\n".repeat(2));

  await host.run(`set -e; cd /etc/systemd/system; mkdir serf.service.d
    { echo [Service]; diff serf.service.dist serf.service | sed -n 's/^> //p'; } >serf.service.d/override.conf`);
  const [, commands] = /### From an archive[^]*?```sh\n([^]*?)```/.exec(
    await readDocument("docs/upgrade.md"),
  )!;
  await host.run(`set -e\n${commands}\nrm /usr/local/bin/serf`);
  equal(await host.run(programs), "/usr/bin/serf\n".repeat(2));
  equal(
    await host.run("systemctl show -P LimitNOFILE serf; find /etc/systemd/system -name 'serf*' -xtype l"),
    "9000\n",
  );
  equal(
    (await host.try("systemctl is-enabled serf serf@cache serf@idle; systemctl is-active serf@idle")).stdout,
    "enabled\nenabled\nenabled\ninactive\n",
  );
  await host.run("systemctl restart serf serf@cache && serf members && serf members -cluster=cache");
  await host.run(`dpkg --purge serf; rm -r /etc/systemd/system/serf.service.d; ${REMOVE}`);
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

const WITH_OLD_GLIBC = pretend("getconf", 'test $1 = LONG_BIT && echo 64 || echo "glibc 2.9"');
const LOADS_GLIBC = "grep -q libc.so /proc/$(systemctl show -P MainPID serf)/maps";

/** A command that installs the same files as a later release. */
const UPGRADE = `set -e; mkdir -p /root/later; cd /root/later; cp /shared/ours.deb serf_99.0.0_amd64.deb
  tar -xzf /shared/release/*_static.tar.gz --transform=s/${RELEASE}/99.0.0/; name=serf_99.0.0_linux_amd64_static
  tar -c $name | gzip -1 >$name.tar.gz; sha256sum *.deb *.gz >SHA256SUMS
  sed s/${RELEASE}/99.0.0/ ${SCRIPT} | SERF_RELEASE_URL=file://$PWD sh`;

async function usesStatic(host: BootedDebian): Promise<void> {
  match(await host.run(`${WITH_OLD_GLIBC} -access=group`), /The service serf runs/);
  const agent = await host.run(AGENT);
  match(await host.run(UPGRADE), /Downloading \S+_static\.tar\.gz/);
  notEqual(await host.run(AGENT), agent);
  await host.run(`serf members && ! ${LOADS_GLIBC}`);

  await host.run(`${REMOVE}; mv /usr/bin/serf /root/static; ${PIPED}`);
  await keepsPackagedFile(host);
  // If someone has replaced the package's file, the package is still upgraded as a whole.
  match(await host.run(`mv /root/static /usr/bin/serf; ${UPGRADE}`), /Downloading \S+\.deb/);
  await host.run(`${LOADS_GLIBC} && dpkg --purge serf`);
  await host.run(REMOVE);
}

async function keepsPackagedFile(host: BootedDebian): Promise<void> {
  await host.run("mv /usr/bin/serf /root/packaged; install /shared/hashicorp-serf /usr/bin/serf");
  match((await host.try(`${WITH_OLD_GLIBC} --replace`)).stdout, /^serf: \S+ belongs to a package/);
  await host.run("cmp /shared/hashicorp-serf /usr/bin/serf && mv /root/packaged /usr/bin/serf");
}

async function usesRpm(host: BootedDebian, shared: string): Promise<void> {
  await installRpm(host, shared);
  await host.run("rm /usr/bin/apt-get");
  await installsRpm(host, PIPED);
}

async function installsRpm(host: BootedDebian, command: string): Promise<void> {
  await host.try("rpm --erase serf; rm -f /etc/rpm/macros.test");
  await host.run(command);
  match(await host.run("rpm -q serf && serf members"), /^serf-.*\ntwo .* alive/);
}

/** As rpm 6 does. */
async function withSignatures(host: BootedDebian): Promise<void> {
  const demand = "echo '%_pkgverify_level all' >/etc/rpm/macros.test";
  await installsRpm(host, `${demand}; ${PIPED}`);
  const { text } = BLOCKS.find(({ chapter }) => chapter === "Fedora, RHEL and SUSE")!;
  await installsRpm(host, `${demand}; cd /shared/release; ${text}`);
}

/** The lock is held until the script says that it waits. */
async function withLock(host: BootedDebian): Promise<void> {
  const holder = `import fcntl, subprocess, sys
lock = open("/var/lib/rpm/.rpm.lock", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
script = subprocess.Popen(sys.argv[1], shell=True, stderr=subprocess.PIPE, text=True)
for line in script.stderr:
    print(line)
    if "Waiting" in line: lock.close()
sys.exit(script.wait())`;
  await installsRpm(host, `python3 -c ${quoted(holder)} ${quoted(PIPED)}`);
}

async function withoutDocs(host: BootedDebian): Promise<void> {
  await installsRpm(host, `echo '%_excludedocs 1' >/etc/rpm/macros.test; ${PIPED}`);
  await host.run("test ! -e /usr/share/doc/serf/README.md");
  await host.run("cd /usr/share/licenses/serf && test -s LICENSE && test -s THIRD_PARTY_LICENSES");
  const service = codeBlocks(await readDocument("docs/service.md"));
  await host.run(`set -e\n${service.find(({ text }) => text.includes("serf.service.d/*.conf"))!.text}`);
}

async function replacesFedoras(host: BootedDebian): Promise<void> {
  const unit = quoted(
    "[Service]\nExecStart=/usr/bin/serf agent\nExecStartPost=/bin/sh -c 'until serf members; do sleep 0.1; done'",
  );
  await installsRpm(
    host,
    `set -e; rm -rf /etc/systemd/system/serf.service.d; ${REMOVE}
    rpm --install /shared/RPMS/*/golang-*.rpm
    echo ${unit} >/etc/systemd/system/serf.service; systemctl daemon-reload; systemctl start serf; ${PIPED} --replace`,
  );
  match(await host.run("! rpm -q golang-github-hashicorp-serf && serf status"), new RegExp(RELEASE));
}
