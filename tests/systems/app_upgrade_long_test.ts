/** A host on which version 1.6.0 has set up an application goes through an upgrade and a downgrade. */
import { equal, match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, ROOT, testHost, WEB } from "./app_hosts.ts";
import { INSTALL, packReleased } from "./service.ts";

const ADD = "serf app add shop web=8080/ worker";
const RUNS = "systemctl show -P InvocationID shop-web shop-worker";
const PAGE = "busybox wget -qO- http://127.0.0.1:8080";
const PROCFILE =
  `${WEB}worker: v=$(cat index.html); trap 'echo stopped $v >>"$DATA_DIR/log"; exit' TERM; sleep infinity & wait\n`;

testHost(
  "an application keeps running and deploys after an upgrade and a downgrade",
  async (host, shared) => {
    await packReleased("1.6.0", `${shared}/released.deb`);
    await host.run(
      `dpkg -i /shared/released.deb && serf init -access=group && systemctl restart serf && ${ADD}`,
    );
    await deploy(host, "v1", PROCFILE);

    await undisturbed(host, INSTALL);
    equal(await host.run("serf app run shop cat index.html"), "v1");
    await deploy(host, "v2", PROCFILE);
    await undisturbed(host, ADD);
    await rollBackTo(host, "v1");
    equal(await host.run(`readlink ${ROOT}/current`), `${ROOT}/versions/1\n`);
    await deploy(host, "v3", PROCFILE);

    await undisturbed(host, "dpkg -i /shared/released.deb");
    match(await host.run("serf status"), /1\.6\.0/);
    await deploy(host, "v4", PROCFILE);
    await rollBackTo(host, "v3");
    match(await host.run("serf app logs shop web"), /serf: starting v3 /);
    await host.run("serf app remove shop && ! pgrep -u app-shop && ! systemctl -q --failed | grep .");
    equal(await host.run(`cut -d ' ' -f 2 ${ROOT}/data/log | xargs`), "v1 v2 v1 v3 v4 v3\n");
  },
);

async function undisturbed(host: BootedDebian, command: string): Promise<void> {
  const before = await host.run(RUNS);
  await host.run(command);
  await host.untilSucceeds("serf services | xargs | grep -x 'shop-web 1 of 1 shop-worker 1 of 1'");
  equal(await host.run(RUNS), before);
}

async function rollBackTo(host: BootedDebian, version: string): Promise<void> {
  match(await host.run("serf rollback -observe=0 shop"), /^Done: 1 ok\. Retained$/m);
  equal(await host.run(PAGE), version);
}
