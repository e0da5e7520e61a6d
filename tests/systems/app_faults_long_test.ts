/** What `serf app` does after mistakes of its users, and after faults of the host. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { addShop, deploy, failure, pack, ROLLOUT, ROOT, testHost, WEB, WORKER } from "./app_hosts.ts";

const CONFIG = "/etc/serf/app-shop.json";
const LOCAL = "web: busybox httpd -f -p 127.0.0.1:$PORT\n";
const PAGE = "busybox wget -qO- http://127.0.0.1:8080";
const STATE =
  `find /etc/serf /etc/serf-apps /etc/systemd/system /run/serf-apps /var/lib/serf-apps -maxdepth 2 | sort
  cat /etc/serf/app-* /etc/systemd/system/shop*.s*t /etc/systemd/system/shop*.service; cut -d: -f1 /etc/passwd`;

testHost(
  "an application survives mistakes and failures, and the errors name their causes",
  addShop,
  addDuringRollout,
  output,
  loopback,
  fullDisk,
  killedStep,
  editedFiles,
  failedAdd,
  removedAndAdded,
);

async function addDuringRollout(host: BootedDebian): Promise<void> {
  const build =
    'build: cat /proc/self/oom_score_adj >"$DATA_DIR/score"; until [ -e "$DATA_DIR/go" ]; do sleep 0.2; done\n';
  const rollout = deploy(host, "v1", build + WEB + WORKER, "-auto-rollback");
  await host.untilSucceeds(`grep -x 500 ${ROOT}/data/score`);
  await host.run("serf app add shop web=8080/ worker");
  const add = host.run("serf app add shop web=8080/ >/root/added 2>&1");
  await host.untilSucceeds("grep -e Waiting -e 'This host runs' /root/added");
  await host.run(`touch ${ROOT}/data/go`);
  match(await rollout, /^Done: 1 ok\. Retained$/m);
  await add;
  match(
    await host.run("cat /root/added"),
    /^Waiting for a deployment of shop .*\nStopped and removed shop-worker, /,
  );
}

async function output(host: BootedDebian): Promise<void> {
  const print = "echo out >/dev/stdout && echo err >/dev/stderr";
  await pack(host, { Procfile: `build: ${print}\n${WEB.replace(": ", `: ${print} && `)}`, "index.html": "" });
  await host.run(`${ROLLOUT} shop ${quoted("a\nb \\n\\033[2Jc")}`);
  await host.untilSucceeds("serf app logs shop | grep -w err");
  const lines = (await host.run("serf app logs -n=3 shop")).split("\n").map((line) =>
    line.replace(/^.* web +/, "")
  );
  equal(lines.join("\n"), `serf: starting a\\nb \\n\\033[2Jc in ${ROOT}/versions/2/app\nout\nerr\n`);
}

async function loopback(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: LOCAL, "index.html": "local" });
  for (const _ of ["first", "repeated"]) {
    match(
      await failure(host, `${ROLLOUT} -check-timeout=5s shop local`),
      /FAILED .*listens only on loopback, unlike the version before.*=127\.0\.0\.1:/,
    );
    await host.run("! serf members -tag shop-web=8080 | grep alive");
  }
  await host.run("serf app add shop web=127.0.0.1:8080/");
  match(await host.run(`${ROLLOUT} shop local`), /ok .* installed local$/m);

  // A rollback may return to such a version, and the next one then gets only a note.
  await host.run("serf app add shop web=8080/");
  await deploy(host, "public", WEB);
  const note = /ok .* installed local\d*\. web listens only on loopback, so no other host can connect$/m;
  match(await host.run("serf rollback -observe=0 shop"), note);
  match(await deploy(host, "local2", LOCAL), note);
  await deploy(host, "v2", WEB);
}

async function fullDisk(host: BootedDebian): Promise<void> {
  await host.run(
    `set -e; cp -a ${ROOT}/versions /root/versions; mount -t tmpfs -o size=8M tmpfs ${ROOT}/versions
    cp -a /root/versions/. ${ROOT}/versions`,
  );
  for (const source of ["urandom", "zero"]) {
    await pack(host, { Procfile: WEB }, `head -c 20M /dev/${source} >large`);
    match(
      await failure(host, `${ROLLOUT} shop large`),
      /FAILED .*Not enough disk space in \S+ for this version/,
    );
    equal(await host.run(`find ${ROOT}/versions -size +100k`), "");
  }
  await host.run(`umount ${ROOT}/versions`);
}

async function killedStep(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: `build: echo compiling; sleep 999\n${WEB}` });
  const rollout = failure(host, `${ROLLOUT} shop killed`);
  await host.untilSucceeds("pgrep -u app-shop -xf 'sleep 999'");
  await host.run("kill -9 $(pgrep -u app-shop -f '^/usr/bin/serf app serve')");
  match(await rollout, /FAILED .*The step prepare was killed/);
}

async function editedFiles(host: BootedDebian): Promise<void> {
  const state = `cat ${CONFIG}; stat -c '%a %G' ${CONFIG}`;
  await host.run(
    `sed -i 's/"drain": "2s"/"drain": "1s"/; s/"https"$/"https",\\n        "Authorization": "x"/' ${CONFIG}
    chgrp _serf ${CONFIG}; chmod 640 ${CONFIG}; cd /etc/systemd/system
    cp shop-web.service shop-web.service.bak; cp shop-web.service shop-copy.service; cp shop.logs.socket shop.logs.socket~`,
  );
  const before = await host.run(state);
  match(before, /"Authorization"[^]*"drain": "1s"/);
  match(await host.run("serf app add shop web=8080/"), /^This host runs shop-web as/);
  equal(await host.run(state), before);
}

async function failedAdd(host: BootedDebian): Promise<void> {
  const before = await host.run(STATE);
  await host.run("groupadd app-wiki");
  match(await failure(host, "serf app add wiki web=8081"), /useradd/);
  await host.run(`mkdir -p /run/systemd/system/serf.service.d; cd /run/systemd/system/serf.service.d
    printf '[Service]\\nExecReload=/bin/false\\n' >fault.conf`);
  for (const args of ["blog web=8081", "shop web=8082 worker"]) {
    match(await failure(host, `serf app add ${args}`), /systemctl reload serf/);
  }
  await host.run("rm -r /run/systemd/system/serf.service.d; systemctl daemon-reload");
  equal(await host.run(STATE), before);
  await host.untilSucceeds("serf services | xargs | grep -x 'shop-web 1 of 1'");
  equal(await host.run(PAGE), "v2");
}

async function removedAndAdded(host: BootedDebian): Promise<void> {
  const node = (await host.run("hostname")).trim();
  const addAgain = async () => {
    await host.run("serf app add shop web=8080/");
    await host.untilSucceeds(
      `${PAGE} | grep -x v2 && serf deployed | grep '^shop  *v2  *${node} .*Retained'`,
    );
    await host.untilSucceeds(`serf deployed -format=json shop | grep '"state": *"ok"'`);
  };
  const removed = await host.run("serf app remove shop");
  match(removed, /^The agent .* \.env, .*7 /m);
  await host.run(`${/To delete all that: (.*)/.exec(removed)[1]} && systemctl restart serf`);
  const screens =
    (await host.try("serf deployed; serf deployed -history shop; serf doctor | grep -v service-removed"))
      .stdout;
  ok(!new RegExp(`shop.*${node}|${node}.*shop`).test(screens), screens);
  await addAgain();

  const untold = await host.run(
    `systemctl stop serf; serf app remove shop; rm -r ${ROOT}; systemctl start serf`,
  );
  match(untold, /^Warning: could not notify the agent/);
  await addAgain();
  await host.run(`systemctl stop shop-web; rm -r ${ROOT}`);
  await addAgain();

  await deploy(host, "v3", WEB);
  match(await host.run("serf rollback -observe=0 shop"), /installed v2$/m);
}
