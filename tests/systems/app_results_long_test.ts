/** `serf app` reports true results with pipes, copied units, agent restarts, socket units and missing locales. */
import { equal, match, ok } from "../support/assert.ts";
import { addShop, deploy, failure, pack, ROLLOUT, testHost, WEB, WORKER } from "./app_hosts.ts";

const UNITS = "/etc/systemd/system";
const CHECK = "runuser -u _serf /etc/serf-apps/shop/check worker";

testHost(
  "an application is reported as healthy exactly when it works",
  addShop,
  crashBehindPipe,
  restartDuringSlowStart,
  copiedUnit,
  socketUnit,
  severalWorkers,
  missingLocale,
  removal,
);

async function crashBehindPipe(host) {
  await deploy(host, "v1", WEB + WORKER);
  await pack(host, { Procfile: `${WEB}worker: (sleep 32; exit 1) 2>&1 | tee log\n`, "index.html": "" });
  match(await failure(host, `${ROLLOUT} -observe=50s shop v2`), /FAILED .*shop-worker/);
  match(await host.run("serf retained"), /shop +v1 /);
}

async function restartDuringSlowStart(host) {
  await host.run("serf drain");
  const web = WEB.replace(":", ": until test -e /srv/ready; do sleep 0.2; done;");
  await deploy(host, "v3", web + WORKER, "-observe=10s -check-timeout=5m");
  await host.run("serf drain -off && systemctl restart serf");
  await host.untilSucceeds("serf deployed shop | grep FAILED");
  await host.run("touch /srv/ready");
  await host.untilSucceeds("serf app status shop | grep 'v3  *ok  *web'");
  await deploy(host, "v4", WEB + WORKER);
  await host.run("serf rollback -observe=0 shop");
  equal(await host.run("busybox wget -qO- http://127.0.0.1:8080"), "v3");
}

async function copiedUnit(host) {
  const files = () => host.run("cd /run/serf-apps/shop-worker && ls -i && cat started");
  const before = await files();
  await host.run(`cd ${UNITS}; sed '/^RuntimeDirectory=/s/worker/copy/' shop-worker.service >shop-copy.service
    systemctl daemon-reload && systemctl start shop-copy`);
  await host.untilSucceeds("test $(pgrep -c -u app-shop -x sleep) = 2");
  await host.run("systemctl stop shop-copy");
  await host.run(CHECK);
  equal(await files(), before);
}

/** Debian 13's systemd does not set `LISTEN_PIDFDID`, so a drop-in does. */
async function socketUnit(host) {
  await host.run(`set -e; cd ${UNITS}; mkdir shop-worker.service.d
    printf '[Service]\\nEnvironment=LISTEN_PIDFDID=1\\n' >shop-worker.service.d/test.conf
    printf '[Socket]\\nListenStream=127.0.0.1:9000\\n' >shop-worker.socket
    systemctl daemon-reload; systemctl stop shop-worker; systemctl start shop-worker.socket shop-worker`);
  await host.untilSucceeds(CHECK);
  const pid = (await host.run("pgrep -u app-shop -x sleep")).trim();
  const variables = await host.run(`tr '\\0' '\\n' </proc/${pid}/environ | grep ^LISTEN_PID`);
  await host.run("systemctl stop shop-worker.socket");
  equal(variables, `LISTEN_PID=${pid}\n`);
}

/** The recipe in docs/apps.md. */
async function severalWorkers(host) {
  await deploy(host, "v5", `${WEB}${WORKER}${WORKER.replace(":", "2:")}`);
  await host.run("serf app add shop web=8080/ worker worker2");
  await host.untilSucceeds("serf app status shop | grep 'worker2  *passing'");
  equal(await host.run("pgrep -c -u app-shop -x sleep"), "2\n");
  match(await host.run("serf app status shop"), /v5 +ok +worker +passing.*\n.*v5 +ok +worker2 +passing/);
  match(await host.run("serf app add shop web=8080/ worker"), /Stopped and removed shop-worker2/);
}

async function missingLocale(host) {
  await host.run("echo 'A=1 # kept' >/root/.env; ln -sf bash /bin/sh");
  await deploy(host, "v6", WEB + WORKER, "-file=.env");
  const run = (command) => host.run(`env LC_ALL=xx_XX.UTF-8 ${command}`);
  match(await run("sh -c true"), /setlocale/);
  for (const app of ["blog web=8081", "shop"]) match(await run(`serf app add ${app}`), /This host runs/);
  equal(await run("serf app env shop"), "A=1 # kept\n");
}

async function removal(host) {
  const output = await host.run("serf app remove shop");
  match(output, /stays retained/);
  await host.run("serf app add blog web=8081");
  ok(!(await host.run("serf app remove blog")).includes("retained"));
  await host.run(/serf retained -delete .*/.exec(output)[0]);
  ok(!(await host.run("serf retained")).includes("shop"));
}
