/** The scripts of `serf app` give true results with the unit settings that operators commonly add. */
import { equal, match, ok } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { addShop, failure, installing, pack, ROLLOUT, ROOT, testHost, WORKER } from "./app_hosts.ts";

const UNITS = "/etc/systemd/system";
const FILES = {
  Procfile: `web: exec gunicorn app:app\n${WORKER}`,
  "app.py": 'def app(_, start):\n  start("200 OK", [])\n  return [b"shop"]\n',
};
const HARDENED =
  `ProtectSystem=strict; ReadWritePaths=${ROOT}/data; PrivateDevices=yes; ProtectProc=invisible; ` +
  "ProcSubset=pid; SystemCallFilter=@system-service; UMask=0077; MemoryMax=500M; LimitNOFILE=4096";
const both = (settings) => ({ "shop-web": settings, "shop-worker": settings });

/** The settings of each unit, and the error if the rollout must fail. */
const DROP_INS = [
  [{ "shop-web": "RuntimeDirectoryMode=0750" }],
  [
    { "shop-worker": "RuntimeDirectoryMode=0750" },
    /permission denied: the agent cannot enter .* RuntimeDirectoryMode/,
  ],
  [both("RuntimeDirectoryMode=0751; RuntimeDirectory=extra-%N")],
  [
    { "shop-worker": "User=www-data; Group=app-shop" },
    /permission denied: the user www-data cannot enter .*\/run\./,
  ],
  [{ "shop-web": "User=www-data" }, /permission denied: the user www-data cannot enter/],
  [both("Group=www-data; Environment=PATH=/opt/venv/bin; WorkingDirectory=/srv")],
  [{ "shop-web": "RuntimeDirectory=; RuntimeDirectory=gunicorn" }],
  [both("RuntimeDirectoryPreserve=yes")],
  [
    { "shop-worker": "RuntimeDirectoryPreserve=yes; ExecStart=; ExecStart=/bin/false" },
    /the process does not run/,
  ],
  [both(`${HARDENED}; PrivateUsers=yes`)],
  [{
    "shop-web": "Type=notify; NotifyAccess=all",
    "shop-worker": "User=root; StandardOutput=append:/var/log/worker",
  }],
  [{ serf: "PrivateUsers=yes" }],
];

testHost(
  "applications work with common drop-ins, or say why not",
  installing("gunicorn"),
  addShop,
  ...DROP_INS.map(([units, error]) =>
    Object.defineProperty((host) => tryDropIns(host, units, error), "name", { value: JSON.stringify(units) })
  ),
  socketUnit,
  otherListeners,
);

async function tryDropIns(host, units, error = undefined) {
  await host.run(`rm -f ${UNITS}/*.d/test.conf`);
  for (const [unit, settings] of Object.entries(units)) {
    const text = quoted(`[Service]\n${settings.replaceAll("; ", "\n")}`);
    await host.run(`mkdir -p ${UNITS}/${unit}.service.d; echo ${text} >${UNITS}/${unit}.service.d/test.conf`);
  }
  await host.run(`systemctl daemon-reload${units.serf ? " && systemctl restart serf" : ""}`);
  await pack(host, FILES);
  const output = error
    ? await failure(host, `${ROLLOUT} -check-timeout=8s shop v1`)
    : await host.run(`${ROLLOUT} shop v1`);
  ok(!/not stopped in time|another program/.test(output), output);
  if (error) return match(output, error);
  equal(await host.run("busybox wget -qO- http://127.0.0.1:8080"), "shop");
  match(await host.run("serf app status shop"), /ok +web +passing\n.* ok +worker +passing/);
  ok(!(await host.run("journalctl -u shop-worker")).includes("has no process"));
}

async function socketUnit(host) {
  await host.run(`printf '[Socket]\\nListenStream=8080\\n' >${UNITS}/shop-web.socket
    systemctl daemon-reload && systemctl stop shop-web && systemctl start shop-web.socket`);
  await tryDropIns(host, { serf: "PrivateUsers=no" });
  match(await host.run("ss -ltnp sport = :8080"), /"gunicorn.*"systemd"/);
}

async function otherListeners(host) {
  await host.run(
    "for at in 10.0.0.1:9001 127.0.0.1:9002 0.0.0.0:9003 9004; do busybox httpd -p $at -h /srv; done",
  );
  match(await failure(host, "serf app add blog web=9001"), /on one address.* web=127\.0\.0\.1:9001/);
  for (const port of [9002, 9003, 9004]) {
    match(await failure(host, `serf app add blog web=127.0.0.1:${port}`), /already using port .* -proxy/);
  }
  await host.run("serf app add blog web=127.0.0.1:9001");
  // Restore a config file whose port belongs to a proxy.
  await host.run(`sed s/9001/9003/ /etc/serf/app-blog.json >/root/backup && serf app remove blog &&
    cp /root/backup /etc/serf/app-blog.json`);
  match(await failure(host, "serf app add blog"), /already using port 9003/);
  await host.run("sed -i 's/9003 -l/& -proxy/' /etc/serf/app-blog.json && serf app add blog");
}
