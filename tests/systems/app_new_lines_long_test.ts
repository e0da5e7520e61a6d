/** `serf app logs -since=2d` and `-f -n 0`, on a host with version 1.10.0 and after its upgrade. */
import { match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, ROOT, testHost, WEB } from "./app_hosts.ts";
import { INSTALL, packReleased } from "./service.ts";

const LOGS = "/root/new/usr/bin/serf app logs shop";
const INPUT = `${ROOT}/data/lines`;

testHost("app logs accepts days, and can follow only new lines", olderHost, readLogs, upgrade, readLogs);

async function olderHost(host: BootedDebian, shared: string): Promise<void> {
  await packReleased("1.10.0", `${shared}/released.deb`);
  await host.run(`set -e; dpkg -i /shared/released.deb; serf init -access=group; systemctl restart serf
    serf app add shop web=8080/ worker; dpkg -x /shared/ours.deb /root/new`);
  await deploy(host, "v1", `${WEB}worker: touch ${INPUT}; tail -f ${INPUT}\n`);
}

async function upgrade(host: BootedDebian): Promise<void> {
  await host.run(INSTALL);
}

async function readLogs(host: BootedDebian): Promise<void> {
  const old = crypto.randomUUID();
  await host.run(`echo ${old} >>${INPUT}`);
  await host.untilSucceeds(`${LOGS} -since=2d | grep ${old}`);
  await host.run(
    `: >/root/out; systemd-run -u follow sh -c 'exec ${LOGS} -f -n 0 -exclude=hidden >/root/out 2>&1'`,
  );
  await host.untilSucceeds("pgrep -f '^journalctl .*--follow'");
  await host.run(`printf 'hidden\\nnew\\n' >>${INPUT}`);
  await host.untilSucceeds("grep new /root/out");
  match(await host.run("systemctl stop follow; cat /root/out"), /^\S+ +\S+ worker +new\n$/);
  await host.untilSucceeds("! pgrep -f '^journalctl .*--follow'");
}
