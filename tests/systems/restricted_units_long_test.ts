/** Upgrades from HashiCorp's agent whose unit has restrictions, in each way of installing. */
import { RELEASE } from "../../lib/version.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { archiveNames, packRelease, readReleaseFiles, sumsOf } from "../../scripts/build/release_archive.ts";
import { OURS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { installRpm, ourRpm } from "./rpm_hosts.ts";
import { testServices } from "./service.ts";
import { downloadPackage, downloadWithDependencies } from "./downloads.ts";

const TARGET = "x86_64-unknown-linux-gnu";
const UNITS = "/etc/systemd/system";
const DPKG = "dpkg -i /shared/ours.deb";
const RPM = "rpm --upgrade --replacepkgs /shared/ours.rpm";
const COPY_THEIRS = "install /shared/hashicorp-serf /usr/bin/serf";
const INSTALL_THEIRS = "dpkg -i /shared/debians.deb";
const SCRIPT = "sh /shared/install.sh --replace";
const FILTER = "SystemCallFilter=@system-service";
const NO_JIT = "MemoryDenyWriteExecute=yes";
const HANDLER = { event_handlers: ["query:ping=echo pong"] };
const CHECK = { checks: [{ name: "shell", tags: { checked: "yes" }, command: "true" }] };
const OWN_UNIT = "[Service]\nExecStart=/usr/bin/serf agent -config-dir=/etc/serf\nRestart=always";
const KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
/** HashiCorp's agent accepts this value. */
const REJECTED = { tombstone_timeout: "-1s" };
const OWN_FILE = "/etc/serf/serf.conf";
const WITH_OWN_FILE = `ExecStart=\nExecStart=/usr/bin/serf agent -config-file=${OWN_FILE}`;
const IS_OURS = "serf info | grep 'version = deno'";

testServices(
  "an upgrade keeps an agent running, or says why it cannot",
  1,
  async ([debian], shared, test) => {
    const host = debian!;
    await prepare(host, shared);
    const steps = {
      "deb: a system call filter": () => runsUnderFilter(host),
      "deb: a handler upgrades the package under a system call filter": () => upgradesFromHandler(host),
      "deb: a named cluster": () => treatsClustersSeparately(host),
      "deb: settings that the agent cannot run with": () => keepsOldAgent(host),
      "deb: a restart that fails": () => reportsFailedRestart(host),
      "deb: a restart that the administrator has ruled out": () => reportsNoSkippedRestart(host),
      "deb: a first installation": () => namesSettingAtFirstStart(host),
      "deb: a unit with its own config file": () => validatesOwnFile(host, DPKG),
      "deb: a unit with variables, spaces and relative paths": () => expandsCommand(host),
      "deb: a handler upgrades a unit with its own config file": () => validatesAfterHandler(host),
      "deb: a drop-in that changes a named cluster's command": () => validatesDropIn(host),
      "deb: a wrapper script": () => cannotTell(host),
      "rpm: a unit with its own config file": () => validatesOwnFile(host, RPM),
      "install.sh: a unit with its own config file": () => validatesOwnFile(host, SCRIPT),
      "rpm: a custom unit": () => withOwnUnit(host, RPM),
      "install.sh: a custom unit": () => withOwnUnit(host, SCRIPT),
      "install.sh: with flags for `serf init`": () => keepsOldAgentAtSetUp(host),
    };
    for (const [name, step] of Object.entries(steps)) await test.step(name, step);
  },
);

async function prepare(host: BootedDebian, shared: string): Promise<void> {
  const name = archiveNames(RELEASE, TARGET)[1]!;
  const archive = packRelease(await readReleaseFiles(ROOT, TARGET, OURS!), name);
  await Deno.writeFile(`${shared}/${name}`, archive);
  await Deno.writeTextFile(`${shared}/SHA256SUMS`, sumsOf(new Map([[name, archive]])));
  await Deno.writeFile(`${shared}/install.sh`, await installScript(ROOT, RELEASE, "file:///shared"));
  await Deno.writeFile(`${shared}/ours.rpm`, (await ourRpm(RELEASE))[1]);
  await downloadPackage("serf", `${shared}/debians.deb`);
  await downloadWithDependencies("curl", `${shared}/curl`);
  await installRpm(host, shared);
  await host.run(`echo 127.0.1.1 $(hostname) >>/etc/hosts
    DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/curl/*.deb`);
}

function restrict(settings: string, unit = "serf"): string {
  const directory = `${UNITS}/${unit}.service.d`;
  return `mkdir -p ${directory}; echo ${quoted(`[Service]\n${settings}`)} >${directory}/hardening.conf
    systemctl daemon-reload`;
}

function configure(path: string, config: object): string {
  return `echo ${quoted(JSON.stringify(config))} >${path}`;
}

async function reset(host: BootedDebian): Promise<void> {
  await host.run(`systemctl stop 'serf*'; systemctl reset-failed; dpkg --purge serf; rpm --erase serf
    rm -rf /usr/bin/serf /etc/serf* /var/lib/serf* ${UNITS}/serf*
    mkdir /etc/serf; ${configure("/etc/serf/serf.json", HANDLER)}`);
}

/** Starts HashiCorp's agent with these settings in a drop-in. By default, it comes from Debian's package. */
async function startTheirs(
  host: BootedDebian,
  settings: string,
  command = INSTALL_THEIRS,
): Promise<void> {
  await reset(host);
  await host.run(`set -e; ${restrict(settings)}; ${command}`);
  await host.untilSucceeds("serf info | grep 'version = go'");
}

function startWithOwnUnit(host: BootedDebian, settings: string, install = COPY_THEIRS): Promise<void> {
  const command = `echo ${quoted(OWN_UNIT)} >${UNITS}/serf.service; ${install}
    systemctl daemon-reload; systemctl start serf`;
  return startTheirs(host, settings, command);
}

/** The new agent runs, and so do its handlers and the commands of its checks. */
async function works(host: BootedDebian, unit = "serf", flag = ""): Promise<void> {
  await host.untilSucceeds(`serf info ${flag} | grep 'version = deno'`);
  match(await host.run(`serf query ${flag} -first -timeout=1m ping`), /^Response from \S+ pong$/m);
  await host.run(`${configure(`/etc/${unit}/check.json`, CHECK)}; serf reload ${flag}`);
  await host.untilSucceeds(`serf members ${flag} | grep checked=yes`);
}

async function upgradesQuietly(host: BootedDebian, command: string): Promise<void> {
  const output = await host.run(command);
  ok(!/The agent|Cannot tell/.test(output), output);
}

/** install.sh fails, whereas a package manager succeeds. @returns the command's output. */
async function upgradesWithoutRestart(host: BootedDebian, command: string): Promise<string> {
  const { code, stdout } = await host.try(command);
  equal(code, command === SCRIPT ? 1 : 0, stdout);
  return stdout;
}

/** The command names the setting once, and the agent keeps running. */
async function isRefused(host: BootedDebian, command: string, setting: string, unit = "serf"): Promise<void> {
  await isRefusedWith(host, command, ` +${setting}`, unit);
}

/** @param reason matches the start of the line after the refusal. @returns the command's output. */
async function isRefusedWith(
  host: BootedDebian,
  command: string,
  reason: string,
  unit = "serf",
): Promise<string> {
  const state = `systemctl show -p InvocationID,ActiveState ${unit}`;
  const before = await host.run(state);
  const output = await upgradesWithoutRestart(host, command);
  match(output, new RegExp(`^${unit}: The agent was not restarted, .*\n${reason}`, "m"));
  equal(output.match(/The agent was not/g)!.length, 1, output);
  equal(await host.run(state), before);
  return output;
}

async function runsUnderFilter(host: BootedDebian): Promise<void> {
  // The second filter also forbids setgroups. Debian's unit needs chown.
  for (const settings of [FILTER, `${FILTER}\nSystemCallFilter=~@privileged\nSystemCallFilter=@chown`]) {
    await startTheirs(host, settings);
    await upgradesQuietly(host, DPKG);
    await works(host);
  }
}

async function upgradesFromHandler(host: BootedDebian): Promise<void> {
  const handler = configure("/etc/serf/upgrade.json", { event_handlers: [`user:upgrade=${DPKG}`] });
  await startTheirs(host, FILTER, `${handler}; dpkg -i /shared/debians.deb`);
  await host.run("serf event upgrade");
  await works(host);
}

async function treatsClustersSeparately(host: BootedDebian): Promise<void> {
  await reset(host);
  await host.run(`set -e; ${DPKG}; serf init -cluster=cache -access=open
    ${configure("/etc/serf@cache/handler.json", HANDLER)}; systemctl start serf@cache
    ${restrict(NO_JIT, "serf@")}`);
  const plain = await host.run("systemctl show -P InvocationID serf");
  await isRefused(host, DPKG, "MemoryDenyWriteExecute", "serf@cache");
  ok(await host.run("systemctl show -P InvocationID serf") !== plain, "the other agent is restarted");

  await host.run(restrict(`${FILTER}\nSystemCallFilter=~@privileged`, "serf@"));
  await upgradesQuietly(host, DPKG);
  await works(host, "serf@cache", "-cluster=cache");
}

async function keepsOldAgent(host: BootedDebian): Promise<void> {
  for (const setting of ["LimitAS=4G", "RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK", NO_JIT]) {
    await startTheirs(host, setting);
    await isRefused(host, DPKG, setting.split("=")[0]!);
  }
  // The new unit has a watchdog, to which the old agent never reports.
  await host.run(`${restrict(`${NO_JIT}\nWatchdogSec=1`)}; sleep 3; serf info | grep 'version = go'`);
  await host.run(`${restrict("")}; systemctl restart serf`);
  await works(host);
}

async function reportsFailedRestart(host: BootedDebian): Promise<void> {
  await startTheirs(host, "");
  await host.run(configure("/etc/serf/bind.json", { bind: "203.0.113.5" }));
  match(await host.run(DPKG), /^serf: The agent is installed, but could not restart:\n[^]*203\.0\.113\.5/m);

  // This agent reports that it is ready, and then gives up.
  const retries = { retry_join: ["127.0.0.1:1"], retry_max_attempts: 1, retry_interval: "1s" };
  const output = await host.run(`sleep 1; systemctl stop serf; sleep 1
    ${configure("/etc/serf/bind.json", retries)}; ${DPKG}`);
  match(output, /could not restart:\n[^]*maximum retry/);
  ok(!output.includes("203.0.113.5"), output);
}

async function reportsNoSkippedRestart(host: BootedDebian): Promise<void> {
  await startTheirs(host, "");
  const policy = "/usr/sbin/policy-rc.d";
  await upgradesQuietly(
    host,
    `systemctl stop serf; printf '#!/bin/sh\\nexit 101' >${policy}; chmod +x ${policy}; ${DPKG}; rm ${policy}`,
  );
  await upgradesQuietly(host, `systemctl disable serf; ${DPKG}`);
  await host.untilService("inactive");
}

async function namesSettingAtFirstStart(host: BootedDebian): Promise<void> {
  await reset(host);
  match(await host.run(`${restrict(NO_JIT)}; ${DPKG}`), /The agent was not started, .*\n +MemoryDenyWrite/);
}

/** This unit has Type=simple, so systemd reports each restart as a success. */
async function withOwnUnit(host: BootedDebian, command: string): Promise<void> {
  for (const setting of [NO_JIT, FILTER, "SystemCallFilter=~@privileged"]) {
    await startWithOwnUnit(host, setting);
    await isRefused(host, command, setting.split("=")[0]!);
  }
  for (const settings of [`${FILTER}\nSystemCallErrorNumber=EPERM`, `${FILTER} @pkey`]) {
    await startWithOwnUnit(host, settings);
    await upgradesQuietly(host, command);
    await works(host);
  }
  await startWithOwnUnit(host, "SystemCallFilter=~pkey_alloc:kill");
  const output = await upgradesWithoutRestart(host, command);
  match(output, /^serf: The agent is installed, but could not restart:\n[^]*status=31\/SYS/m);
  equal(output.match(/The agent is installed/g)!.length, 1, output);
}

async function keepsOldAgentAtSetUp(host: BootedDebian): Promise<void> {
  await startWithOwnUnit(host, NO_JIT);
  const { code, stdout } = await host.try(`${SCRIPT} -access=open`);
  match(stdout, /MemoryDenyWriteExecute.*\n.*\nserf: The setup was not completed.*\n$/);
  equal(code, 1);
  await host.run("serf info | grep 'version = go'");
  match(await host.run(`${restrict("")}; ${SCRIPT} -access=open; serf info`), /encrypted = true/);
}

async function validatesOwnFile(host: BootedDebian, command: string): Promise<void> {
  const install = command === DPKG ? INSTALL_THEIRS : COPY_THEIRS;
  await startWithOwnUnit(host, WITH_OWN_FILE, `${configure(OWN_FILE, REJECTED)}; ${install}`);
  await isRefusedWith(host, command, `${OWN_FILE}:1: tombstone_timeout`);

  // This keyring is not a config file.
  const keyring_file = "/etc/serf/keyring.json";
  const files = `${configure(keyring_file, [KEY])}; ${configure(OWN_FILE, { keyring_file })}`;
  await startWithOwnUnit(host, WITH_OWN_FILE, `${files}; ${install}`);
  await upgradesQuietly(host, command);
  await host.run(`${IS_OURS} && serf info | grep 'encrypted = true'`);
}

async function expandsCommand(host: BootedDebian): Promise<void> {
  const settings = `User=nobody
WorkingDirectory=-/srv/my serf
Environment="FILE=my serf.conf" FLAGS=-unknown
EnvironmentFile=-/etc/default/missing
EnvironmentFile=/etc/default/serf*
ExecStart=
ExecStart=/usr/bin/serf agent -node=%N -config-file \${FILE} \\
  "-event-handler=user:a=echo -b $(touch /tmp/executed) \`touch /tmp/executed\`" $FLAGS $UNSET`;
  const setFlags = (flags: string) => `(umask 077; echo 'FLAGS="${flags}"' >/etc/default/serf)`;
  const setFile = (config: object) => configure("'/srv/my serf/my serf.conf'", config);
  const files = `mkdir -p '/srv/my serf'; ${setFile(REJECTED)}; ${setFlags(`-encrypt=${KEY}`)}`;
  await startWithOwnUnit(
    host,
    settings,
    `${files}; touch ${UNITS}/serf.service.d/user.conf; ${INSTALL_THEIRS}`,
  );
  const outputs = [
    await isRefusedWith(host, DPKG, "my serf.conf:1: tombstone_timeout"),
    await isRefusedWith(
      host,
      `${setFile({})}; ${setFlags(`-join a b -encrypt ${KEY}`)}; ${DPKG}`,
      "ExecStart: '-encrypt' would have no effect",
    ),
  ];
  ok(!outputs.join().includes(KEY), outputs.join());
  await upgradesQuietly(host, `${setFlags(`-encrypt=${KEY}`)}; ${DPKG}`);
  await host.run(`${IS_OURS} && test ! -e /tmp/executed`);
}

async function validatesAfterHandler(host: BootedDebian): Promise<void> {
  const upgrade = `${DPKG}; cp /srv/next.conf ${OWN_FILE}`;
  const files = `echo [] >/etc/serf/keyring.json; ${configure("/srv/next.conf", REJECTED)}
    ${configure(OWN_FILE, { event_handlers: [`user:upgrade=${upgrade}`] })}`;
  await startWithOwnUnit(host, WITH_OWN_FILE, `${files}; ${INSTALL_THEIRS}`);
  await host.run("serf event -coalesce=false upgrade");
  await host.untilSucceeds(`journalctl --unit='serf-restart-*' | grep 'serf.conf:1: tombstone_timeout'`);
  await host.run("serf info | grep 'version = go'");
  await host.run(`echo {} | tee /srv/next.conf >${OWN_FILE}; serf event -coalesce=false upgrade`);
  await host.untilSucceeds(IS_OURS);
}

async function validatesDropIn(host: BootedDebian): Promise<void> {
  await reset(host);
  const command =
    "ExecStart=\nExecStart=/usr/bin/serf agent -cluster=%i -config-dir=/etc/serf@%i -config-file=%i.conf";
  await host.run(`set -e; ${DPKG}; serf init -cluster=cache -access=open; systemctl start serf@cache
    mkdir -p /var/lib/serf; ${configure("/var/lib/serf/cache.conf", REJECTED)}
    ${restrict(`${command}\nWorkingDirectory=~`, "serf@")}`);
  await isRefusedWith(host, DPKG, "cache.conf:1: tombstone_timeout", "serf@cache");
  await upgradesQuietly(host, `echo {} >/var/lib/serf/cache.conf; ${DPKG}`);
}

async function cannotTell(host: BootedDebian): Promise<void> {
  const wrapper = String.raw`printf '#!/bin/sh\nexec /usr/bin/serf "$@"\n' >/srv/serf; chmod +x /srv/serf`;
  await startWithOwnUnit(host, "ExecStart=\nExecStart=/srv/serf agent", `${wrapper}; ${INSTALL_THEIRS}`);
  const warning = /Cannot tell which configuration .* runs a script .* Checking \/etc\/serf\/ instead/;
  match(await isRefusedWith(host, `echo [] >/etc/serf/x.json; ${DPKG}`, "/etc/serf/x.json"), warning);
  match(await host.run(`rm /etc/serf/x.json; ${DPKG}; ${IS_OURS}`), warning);
}
