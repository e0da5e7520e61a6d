/** A version that doesn't start fails its rollout quickly, and the output names the cause. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, failure, pack, ROLLOUT, testHost, WORKER } from "./app_hosts.ts";
import { INSTALL, packReleased } from "./service.ts";

const ADD = "serf app add shop web=8080/ admin=8081 worker";
const SERVE = "exec busybox httpd -f -p";
const PAGE = "busybox wget -qO- http://127.0.0.1:8080";
const CRASHED = /FAILED .* after 5 crashes in a row, the check 'shop-web' fails: .* set -check-timeout$/m;
const SLOW = /^The process on \S+ was still running and had never exited\. .* increase -check-timeout$/m;

const procfile = (web: string, worker = WORKER) => `web: ${web}\nadmin: ${SERVE} $PORT\n${worker}`;

testHost(
  "a version that doesn't start fails with its cause",
  setUpWithLastRelease,
  crashAtOnce,
  updateScripts,
  missingVariable,
  dependencyIsDown,
  crashingWorker,
  wrongPort,
  slowStart,
);

async function setUpWithLastRelease(host: BootedDebian, shared: string): Promise<void> {
  await packReleased(`${shared}/released.deb`);
  await host.run(
    `dpkg -i /shared/released.deb && serf init -access=group && systemctl restart serf && ${ADD}`,
  );
  await host.run("echo URL=db >/root/.env");
  await deploy(host, "v1", procfile(`: \${URL:?}; test ! -e /run/db-down && ${SERVE} $PORT`), "-file=.env");
  await host.run(INSTALL);
  await host.untilSucceeds("serf services | grep 'shop-web  *1 of 1'");
}

async function crashAtOnce(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: procfile("echo SECRET_KEY is not set; exit 1") });
  const beganS = Date.now() / 1_000;
  const output = await failure(host, `${ROLLOUT} -auto-rollback shop v2`);
  const endS = Date.now() / 1_000;
  match(output, CRASHED);
  match(output, /\| \S+ SECRET_KEY is not set$/m);
  ok(!SLOW.test(output), output);
  equal(await host.run(PAGE), "v1");
  const starts = await host.run(
    "journalctl -o short-unix -u shop-web | grep 'serf: starting v1' | tail -n 1",
  );
  const [backS, totalS] = [parseFloat(starts), endS].map((atS) => (atS - beganS).toFixed(1));
  console.log(
    `${output}v1 was back after ${backS} s, and the command took ${totalS} s. Load: ${Deno.loadavg()}`,
  );
}

async function updateScripts(host: BootedDebian): Promise<void> {
  await host.run(ADD);
}

async function missingVariable(host: BootedDebian): Promise<void> {
  const output = await failure(host, "serf app env shop -unset=URL");
  match(output, CRASHED);
  match(output, /The change failed and was undone/);
  match(
    await failure(host, "serf app env -check-timeout=15s shop -unset=URL"),
    /FAILED .* after 15s, the check 'shop-web' fails/,
  );
}

async function dependencyIsDown(host: BootedDebian): Promise<void> {
  await host.run("touch /run/db-down");
  const restart = host.try("serf app restart shop");
  await host.untilSucceeds("serf app status -wide shop | awk '$5 == \"web\" && $NF + 0 >= 7' | grep .");
  await host.run("rm /run/db-down");
  const { code, stdout } = await restart;
  equal(code, 0, stdout);
}

/** The fix is deployed into the crash loop, and its worker needs 5 s to pass. */
async function crashingWorker(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: procfile(`${SERVE} $PORT`, "worker: false | cat"), "index.html": "" });
  match(await failure(host, `${ROLLOUT} shop v3`), /after 5 crashes in a row, the check 'shop-worker' fails/);
  match(await deploy(host, "v4", procfile(`${SERVE} $PORT`)), /^Done: 1 ok/m);
}

async function wrongPort(host: BootedDebian): Promise<void> {
  const rollOut = async (version: string, address: string) => {
    await pack(host, { Procfile: procfile(`${SERVE} ${address}`) });
    return await failure(host, `${ROLLOUT} -check-timeout=5s shop ${version}`);
  };
  match(
    await rollOut("v5", "3000"),
    /\| serf: the application listens on port 3000, but not on \$PORT \(8080\)/,
  );
  match(await rollOut("v6", "10.0.0.1:$PORT"), /listens on \$PORT \(8080\) only at 10\.0\.0\.1, but/);
}

async function slowStart(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: procfile(`sleep 75; ${SERVE} $PORT`) });
  const output = await failure(host, `${ROLLOUT} -auto-rollback -check-timeout=8s shop v7`);
  match(output, /\| serf: the process is not listening on \$PORT \(8080\) or on any other port$/m);
  match(output, SLOW);
  console.log(output);
}
