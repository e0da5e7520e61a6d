/** An application goes on running and deploying after an upgrade, whichever release set it up. */
import { isBefore, OLDEST_SUPPORTED } from "../../lib/version.ts";
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, ROOT, testHost } from "./app_hosts.ts";
import { INSTALL, packReleased } from "./service.ts";
import { ADD, PROCFILE, restoreApp, STORED_VERSIONS } from "./stored_apps.ts";

const RUNS = "systemctl show -P InvocationID shop-web shop-worker";
const PAGE = "busybox wget -qO- http://127.0.0.1:8080";

for (const version of STORED_VERSIONS) {
  testHost(`the files of an application that ${version} set up still work`, async (host, shared) => {
    await restoreApp(host, shared, version);
    await goOn(host, "-keep-files");
    equal(await host.run("serf app run shop printenv A B"), "it's\nnew\ntwo\n");
    if (isBefore(version, "2.0.0")) return;
    await deploy(host, "v3", PROCFILE);
    equal(await host.run("serf app run shop cat uploads/photo"), "kept\n");
    equal(await host.run("serf app run shop printenv B"), "two\n");
  });
}

testHost(
  "an application keeps running and deploys after an upgrade and a downgrade",
  async (host, shared) => {
    await packReleased(`${shared}/released.deb`);
    await host.run(
      `dpkg -i /shared/released.deb && serf init -access=group && systemctl restart serf && ${ADD}`,
    );
    await deploy(host, "v1", PROCFILE);

    await undisturbed(host, INSTALL);
    await goOn(host);
    await deploy(host, "v3", PROCFILE);

    await undisturbed(host, "dpkg -i /shared/released.deb");
    ok((await host.run("serf status")).includes(OLDEST_SUPPORTED));
    await deploy(host, "v4", PROCFILE);
    await rollBackTo(host, "v3");
    match(await host.run("serf app logs shop web"), /serf: starting v3 /);
    await host.run("serf app remove shop && ! pgrep -u app-shop && ! systemctl -q --failed | grep .");
    equal(await host.run(`cut -d ' ' -f 2 ${ROOT}/data/log | xargs`), "v1 v2 v1 v3 v4 v3\n");
  },
);

/** Deploys v2 with the installed scripts, updates them, and returns to the existing build of v1. */
async function goOn(host: BootedDebian, flags = ""): Promise<void> {
  equal(await host.run("serf app run shop cat index.html"), "v1");
  await deploy(host, "v2", PROCFILE, flags);
  await undisturbed(host, ADD);
  await rollBackTo(host, "v1");
  equal(await host.run(`readlink ${ROOT}/current`), `${ROOT}/versions/1\n`);
}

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
