/** `serf app logs -since=2d` and `-f -n 0`. */
import { match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { addShop, deploy, ROOT, testHost, WEB } from "./app_hosts.ts";

const LOGS = "serf app logs shop";
const INPUT = `${ROOT}/data/lines`;

testHost("app logs accepts days, and can follow only new lines", addShop, firstVersion, readLogs);

async function firstVersion(host: BootedDebian): Promise<void> {
  await deploy(host, "v1", `${WEB}worker: touch ${INPUT}; tail -f ${INPUT}\n`);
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
