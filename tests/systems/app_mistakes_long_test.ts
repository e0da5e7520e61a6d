/** Mistakes of an operator who moves an application to `serf app`, on one booted host. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, failure, pack, ROLLOUT, startStrictAgent, testHost, WEB } from "./app_hosts.ts";

const TAKEN = "another program is listening on its port";

testHost(
  "a leftover unit cannot make an application's checks pass, and the doctor reports each setup mistake",
  oldUnit,
  sameUserOnLoopback,
  proxyOnAnotherAddress,
  lateListener,
  mountedData,
  failedRestore,
  sharedFiles,
  configError,
);

async function startOldUnit(host: BootedDebian, user: string, address: string): Promise<void> {
  await host.run(`echo old >/srv/index.html; systemctl stop shop-web
    systemd-run --unit=old --uid=${user} busybox httpd -f -p ${address}:8080 -h /srv`);
  await host.untilSucceeds("ss -ltn | grep :8080");
}

async function expectTaken(host: BootedDebian, version: string, Procfile: string): Promise<void> {
  await pack(host, { Procfile, "index.html": version });
  match(await failure(host, `${ROLLOUT} -check-timeout=8s shop ${version}`), new RegExp(`FAILED .*${TAKEN}`));
  const { stdout } = await host.try("serf doctor");
  ok(stdout.includes(TAKEN) && !stdout.includes("serf rollback"), stdout);
  match(await host.run(/ss -ltnp sport = :\d+/.exec(stdout)[0]), /busybox/);
  await host.run("systemctl stop old");
  await deploy(host, version, WEB);
  equal(await host.run("busybox wget -qO- http://127.0.0.1:8080"), version);
}

async function oldUnit(host: BootedDebian): Promise<void> {
  await startStrictAgent(host, "serf init -access=group");
  await host.run("serf app add shop web=8080/");
  await startOldUnit(host, "root", "0.0.0.0");
  await expectTaken(host, "v1", WEB);
}

/** This process survives the error, as one under a supervisor does. */
async function sameUserOnLoopback(host: BootedDebian): Promise<void> {
  await host.run("serf app add shop web=127.0.0.1:8080");
  await startOldUnit(host, "app-shop", "127.0.0.1");
  await expectTaken(host, "v2", "web: busybox httpd -f -p $PORT; sleep infinity\n");
}

async function proxyOnAnotherAddress(host: BootedDebian): Promise<void> {
  await startOldUnit(host, "root", "127.0.0.2");
  await deploy(host, "v3", WEB.replace("$PORT", "127.0.0.1:$PORT"));
  await pack(host, { Procfile: "web: exit 1\n" });
  const output = await failure(host, `${ROLLOUT} -check-timeout=4s shop crash`);
  const { stdout } = await host.try("serf doctor");
  ok(!(output + stdout).includes(TAKEN) && stdout.includes("serf rollback"), output + stdout);
}

/** Another user opens the port after the process has started, as an old unit or a container's port proxy does. */
async function lateListener(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: "web: sleep infinity\n" });
  await host.run(`systemctl stop old; systemd-run --unit=late sh -c \
    'until pgrep -u app-shop -xf "sleep infinity"; do sleep 0.1; done; exec busybox httpd -f -p 8080'`);
  await host.try(`${ROLLOUT} -check-timeout=4s shop v4`);
  await host.untilSucceeds(`serf doctor | grep '${TAKEN}'`);
  await host.run("sed -i 's/web 8080 -l/& -proxy/' /etc/serf/app-shop.json && systemctl reload serf");
  match(await host.run("serf app add shop"), /^Keeping the processes: web=127.0.0.1:8080$/m);
  await host.run(`${ROLLOUT} shop v5`);
}

/** @returns the prefix for a command that should run `script` in place of `program`. */
async function replacing(host: BootedDebian, program: string, script: string): Promise<string> {
  const folder = (await host.run("mktemp -d -p /root")).trim();
  await host.run(`cd ${folder}; printf '#!/bin/sh\\n${script}\\n' >${program}; chmod +x ${program}`);
  return `PATH=${folder}:$PATH`;
}

async function failedRestore(host: BootedDebian): Promise<void> {
  const config = "/etc/serf/app-blog.json";
  await host.run(`cp ${config} /root/saved && serf app remove blog && cp /root/saved ${config}`);
  const failing = await replacing(host, "install", "exit 1");
  match(await failure(host, `${failing} serf app add blog other`), /'install -d /);
  await host.run(`cmp /root/saved ${config}`);
  match(await host.run("serf app add blog"), /runs blog-worker /);
}

async function sharedFiles(host: BootedDebian): Promise<void> {
  const run = (command: string) => host.run(`set -e; cd /var/lib/serf-apps; ${command}`);
  await run(`mkdir -p links remote/data broken/data /opt/data; touch links/own /var/lib/old
    ln /var/lib/old links/hard; ln -s /opt/data links/data`);
  match(await run("serf app add links worker"), /chown -hR app-links: \/opt\/data$/m);
  await run(`${await replacing(host, "stat", "echo nfs")} serf app add remote worker`);
  equal(
    await run("stat -c %U links/own links/hard /opt/data remote/data | xargs"),
    "app-links root root root\n",
  );
  const failing = await replacing(host, "stat", "exit 1");
  match(await run(`${failing} serf app add broken worker`), /^Warning: could not make app-broken the owner/m);
}

async function mountedData(host: BootedDebian): Promise<void> {
  const data = "/var/lib/serf-apps/blog/data";
  const output = await host.run(`mkdir -p ${data} && mount --bind /srv ${data} && serf app add blog worker`);
  equal(await host.run("stat -c %U /srv/index.html"), "root\n");
  await host.run(/^Warning: app-blog cannot write .* run: (.*)/m.exec(output)[1]);
  await host.run("! serf app add blog 2>&1 | grep Warning");
}

async function configError(host: BootedDebian): Promise<void> {
  const errorIn = async (command: string) => {
    const { code, stdout } = await host.try(command);
    equal(code, 3, stdout);
    return /configuration has an error: (.*)/.exec(stdout)?.[1];
  };
  equal(await errorIn("systemctl stop serf; serf doctor"), undefined);
  equal(await errorIn("runuser -u nobody -- serf doctor"), undefined);
  await host.run(`echo '{"log_levl": "info"}' >/etc/serf/typo.json; ! systemctl start serf`);
  for (const command of ["serf doctor", "runuser -u nobody -- serf doctor -service=shop-web"]) {
    equal(await errorIn(command), "/etc/serf/typo.json:1: log_levl: unknown key. Did you mean 'log_level'?");
  }
  equal(await errorIn("serf doctor -rpc-addr=127.0.0.1:1"), undefined);
  equal(await errorIn("chmod 600 /etc/serf/typo.json; runuser -u nobody -- serf doctor"), undefined);
  await host.run("mkdir /etc/serf@eu; echo '{' >/etc/serf@eu/cut.json");
  match(await errorIn("serf doctor -cluster=eu"), /serf@eu\/cut\.json/);
}
