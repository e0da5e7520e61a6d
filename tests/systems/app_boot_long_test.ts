/** After a boot, a worker doesn't take jobs with an outdated version, and the application always starts. */
import { equal, match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { installing, pack, ROLLOUT, ROOT, startStrictAgent } from "./app_hosts.ts";
import { testServices } from "./service.ts";

const DATA = `${ROOT}/data`;
/** The web process refuses to start with a pid file, like older Rails. A test can block or fail the build. */
const PROCFILE = `build: while test -e "$DATA_DIR/block"; do sleep 0.2; done; test ! -e "$DATA_DIR/fail"
web: test ! -e tmp/pids/server.pid && exec busybox httpd -f -p $PORT
worker: cat index.html >>"$DATA_DIR/jobs"; exec sleep infinity
`;
const JOBS = `cat ${DATA}/jobs`;
const BUILDING = "pgrep -f 'DATA_DIR/bloc[k]'";
const HEALTHY = "serf members -name=web2 -tag shop-worker=up -tag shop-web=8080 | grep alive";

testServices("an application survives a reboot", 2, async ([web1, web2], shared, test) => {
  await web1.connect([web2]);
  let init = "serf init -access=group";
  for (const [name, host] of Object.entries({ web1, web2 })) {
    await installing("busybox")(host, shared);
    await host.run(`hostname ${name}; hostname >/etc/hostname`);
    const secret = /^serf\d:\S+/m.exec(await startStrictAgent(host, init))?.[0];
    init = `echo ${secret} | serf init -join=-`;
    await host.run("serf app add shop web=8080/ worker");
  }
  await rollOut(web1, "v1");
  for (
    const step of [current, outdated, manualStart, failedCatchUp, lateNetwork, disabledWorker, disabledAgent]
  ) {
    await test.step(step.name, () => step(web1, web2));
  }
});

async function rollOut(host: BootedDebian, version: string): Promise<void> {
  await pack(host, { Procfile: PROCFILE, "index.html": `${version}\n` });
  // The exit code says that a host is missing.
  match((await host.try(`${ROLLOUT} -min-healthy=0 shop ${version}`)).stdout, /\d ok.*Retained/);
}

async function reboot(host: BootedDebian, meanwhile = () => Promise.resolve()): Promise<void> {
  await host.run(`rm -f ${DATA}/jobs`);
  await host.try("systemctl reboot");
  await host.untilRebooting();
  await meanwhile();
  await host.bootAgain();
}

/** The pid file is from the future, as after a boot with a wrong clock. */
async function current(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(
    "serf app run shop sh -c 'mkdir -p tmp/pids; cd tmp/pids; touch other; touch -d tomorrow server.pid'",
  );
  await reboot(web2);
  await web2.untilSucceeds(HEALTHY);
  await web1.untilSucceeds(HEALTHY);
  equal(await web2.run(`${JOBS}; ls ${ROOT}/current/app/tmp/pids`), "v1\nother\n");
  match(await web2.run("journalctl -b -u shop.boot"), /Starting the workers$/m);
}

async function outdated(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(`touch ${DATA}/block`);
  await reboot(web2, () => rollOut(web1, "v2"));
  await web2.untilSucceeds(BUILDING);
  await web2.untilSucceeds(
    "/etc/serf-apps/shop/explain worker | grep 'is held until this host has caught up'",
  );
  await web2.run(`! /etc/serf-apps/shop/check worker && rm ${DATA}/block`);
  await web2.untilSucceeds(`${HEALTHY} && ! systemctl is-active shop.boot`);
  equal(await web2.run(JOBS), "v2\n");
}

async function manualStart(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(`touch ${DATA}/block`);
  await reboot(web2, () => rollOut(web1, "v3"));
  await web2.untilSucceeds(BUILDING);
  await web2.run("systemctl start shop-worker");
  await web2.untilSucceeds(`grep v2 ${DATA}/jobs && rm ${DATA}/block`);
  await web2.untilSucceeds(HEALTHY);
  equal(await web2.run(JOBS), "v2\nv3\n");
}

async function failedCatchUp(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(`touch ${DATA}/fail`);
  await reboot(web2, () => rollOut(web1, "v4"));
  await web2.untilSucceeds(`grep v3 ${DATA}/jobs && rm ${DATA}/fail`);
  match(await web2.run("journalctl -b -u shop.boot"), /Starting the workers$/m);
  await web2.untilSucceeds(`grep v4 ${DATA}/jobs && ${HEALTHY}`);
}

/** The agent stops waiting for the retained values after 10 s. */
async function lateNetwork(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await reboot(web2, async () => {
    await rollOut(web1, "v5");
    await web1.run("ip link set port0 nomaster");
  });
  await web2.untilSucceeds("serf members -name=web2 -tag shop-web=8080 | grep alive");
  await web1.run("ip link set port0 master eth0");
  await web2.untilSucceeds(`serf join 10.0.0.1 && grep v5 ${DATA}/jobs`);
  equal(await web2.run(JOBS), "v5\n");
}

async function disabledWorker(_web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run("systemctl disable shop-worker");
  await reboot(web2);
  await web2.untilSucceeds("! systemctl is-active shop.boot");
  await web2.run("! systemctl is-active shop-worker && systemctl enable --now shop-worker");
  await web2.untilSucceeds(HEALTHY);
}

async function disabledAgent(_web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run("systemctl disable serf");
  await reboot(web2);
  await web2.run(`timeout 120 sh -c 'until test -s ${DATA}/jobs; do sleep 1; done'`);
  match(await web2.run("journalctl -b -u shop.boot"), /Starting the workers, although the agent is down/);
}
