/** A worker that exits with code 0 to recycle itself stays healthy, but a worker that is really down does not. */
import { equal, match, ok } from "../support/assert.ts";
import { addShop, deploy, failure, pack, ROLLOUT, ROOT, testHost, WEB } from "./app_hosts.ts";

/** The worker exits with the code that the test writes to a file. */
const PROCFILE =
  `${WEB}worker: cd $DATA_DIR; until code=$(cat exit 2>/dev/null); do sleep 0.1; done; rm -f exit; exit $code\n`;
const STARTED = "/run/serf-apps/shop-worker/started";
const CHECK = "runuser -u _serf /etc/serf-apps/shop/check worker";

testHost(
  "a worker can recycle itself",
  addShop,
  fiveRecycles,
  realOutages,
  rolloutAfterRecycle,
  drainedRollout,
);

/** Makes the worker exit as if it had run for this long, and waits until it is gone. */
async function exit(host, code: number, uptimeS: number) {
  await host.run(`until test -e ${STARTED}; do sleep 0.05; done; touch -d '${uptimeS} seconds ago' ${STARTED}
    cd ${ROOT}/data; echo ${code} >next; mv next exit; while test -d ${
    STARTED.replace("/started", "")
  }; do sleep 0.05; done`);
}

async function fiveRecycles(host) {
  await deploy(host, "v1", PROCFILE);
  const failures = () => host.run(`journalctl -u serf | grep -c "'shop-worker' fails"`);
  const before = await failures();
  for (let round = 0; round < 5; round++) {
    await exit(host, 0, 30);
    await host.run("sleep 4; serf doctor && sleep 7");
  }
  equal(await host.run("systemctl show -P NRestarts shop-worker"), "5\n");
  equal(await failures(), before);
}

async function realOutages(host) {
  for (const [code, uptimeS] of [[0, 20], [0, 0], [1, 60]]) {
    await exit(host, 0, 30);
    await host.run(CHECK);
    await exit(host, code, uptimeS);
    await failure(host, CHECK);
  }
  for (const wait of ["true", `until test -e ${STARTED}; do sleep 0.05; done`]) {
    await host.run("systemctl start shop-worker");
    await exit(host, 0, 30);
    await host.run(`${wait}; systemctl stop shop-worker`);
    match(await failure(host, CHECK), /does not run/);
  }
  await host.untilSucceeds(
    "serf history | tr -s '\\n ' ' ' | grep 'shop-worker.* reason: exit status 1: the process'",
  );
  await host.run("systemctl start shop-worker");
}

async function rolloutAfterRecycle(host) {
  await pack(host, { Procfile: `${WEB}worker: sleep 4\n`, "index.html": "" });
  await exit(host, 0, 30);
  await host.run("/etc/serf-apps/shop/restart");
  await failure(host, CHECK);
  await exit(host, 0, 30);
  match(await failure(host, `${ROLLOUT} -check-timeout=8s shop v2`), /FAILED .*shop-worker/);
}

async function drainedRollout(host) {
  await pack(host, { Procfile: PROCFILE, "index.html": "" });
  await host.run("cd /root; serf drain && serf rollout -retain -file=app.tar.gz shop v3 && serf drain -off");
  await host.untilSucceeds("serf app status shop | grep 'worker  *passing'");
  match(await host.run("serf app status shop"), /v3 +ok +worker/);
  ok(!(await host.try("serf doctor")).stdout.includes("serf rollback"));
}
