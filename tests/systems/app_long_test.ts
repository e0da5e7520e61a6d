/** Runs apps.md and https.md: two Flask applications behind Caddy, on hosts with `10-strict.conf`. No request may fail. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { failure, pack, startStrictAgent } from "./app_hosts.ts";
import { testServices } from "./service.ts";
import { Reader } from "./tutorial_hosts.ts";
import { downloadWithDependencies } from "./downloads.ts";

const [ADD_SHOP, _PROCFILE, DEPLOY, LOGS, ADD_BLOG, HTTPS, KEEP_ASSETS, STICKY, ...OTHERS] = codeBlocks(
  await readDocument("docs/apps.md") + await readDocument("docs/https.md"),
).filter(({ notRun }) => !/(?:app_(?:data|env|results|run|single_host)|guides)_long_test/.test(notRun));
const NAMES = ["lb", "web1", "web2", "web3"];
const DATA = "/var/lib/serf-apps/shop/data";
const ROLLOUT = "cd /root; serf rollout -retain -auto-rollback -observe=1s -file=app.tar.gz";
const CURL = "curl -fsS --max-time 30 --cacert /root/authority.pem";

const APP = `import os, socket, time
from flask import Flask, request
data = os.environ["DATA_DIR"]
app = Flask(__name__, static_folder=data + "/static")
version = open("version").read()
@app.get("/health")
def health(): return "ok"
@app.route("/", methods=["GET", "POST"])
def page():
    time.sleep(0.1)
    return f"{version} {os.environ.get('DATABASE_PASSWORD', '-')} {socket.gethostname()}\\n"
@app.post("/uploads")
def upload(): return str(open(data + "/upload", "wb").write(request.get_data()))
@app.get("/uploads")
def download(): return open(data + "/upload").read()
`;
const WORKER = `import signal
print("working")
signal.pause()
`;
const MIGRATE = `import os, sqlite3
version = open("version").read()
open(os.environ["DATA_DIR"] + "/releases", "a").write(version + "\\n")
sqlite3.connect(os.environ["DATA_DIR"] + "/db").execute(f"create table if not exists {version} (id)")
`;
/** The hosts reach no package index, so the virtualenv takes Debian's packages. */
const PROCFILE =
  `build: python3 -m venv --without-pip --system-site-packages .venv && ${KEEP_ASSETS.text.trim()}
release: .venv/bin/python migrate.py
web: .venv/bin/python -m gunicorn -b :$PORT app:app
worker: .venv/bin/python worker.py
`;

function packVersion(lb: BootedDebian, version: string, changes = {}): Promise<void> {
  const files = { "app.py": APP, "worker.py": WORKER, "migrate.py": MIGRATE, Procfile: PROCFILE, version };
  return pack(lb, { ...files, [`static/${version}.js`]: "script\n", ...changes });
}

testServices(
  "two applications go through deployments, failures, a reboot and a new host",
  4,
  async (hosts, shared) => {
    const [lb, web1, web2, web3] = hosts;
    const reader = new Reader(hosts);
    equal(OTHERS.length, 0);
    await prepare(hosts, shared);
    const [secret] = /^serf\d:.*/m.exec(await startStrictAgent(lb, "serf init -access=group"));
    const join = (host) => startStrictAgent(host, `echo ${secret} | serf init -join=-`);
    for (const host of [web1, web2]) await join(host);
    await firstDeployments(lb, reader);
    await startHttps(lb, reader);
    await web1.run("curl -fsS -H 'Content-Type: text/plain' -d picture http://127.0.0.1:8080/uploads");

    await startLoad(lb);
    await lb.run("systemd-run -u follow sh -c 'exec serf app logs -f -n=1 shop web >/root/followed'");
    await changedSecret(lb, web1);
    await failedPreparations(lb, web1);
    await crash(lb, web1);
    await lb.untilSucceeds(
      "grep 'web2 web .*serf: starting v1' /root/followed && grep 'serf: exited' /root/followed",
    );
    await lb.run("systemctl stop follow");
    await reboot(lb, web1);
    await join(web3);
    await newHost(lb, web3);
    deepEqual(await stopLoad(lb), [
      "b1 - web1",
      "b1 - web2",
      "b1 - web3",
      "v1 changed web1",
      "v1 changed web2",
      "v1 changed web3",
      "v1 s3cret#1 web1",
      "v1 s3cret#1 web2",
    ]);

    await assets(lb, reader);
    equal(await web1.run("curl -fsS http://127.0.0.1:8080/uploads"), "picture");
    match(
      await lb.run("serf services"),
      /^blog-web +3 of 3\nlb +1 of 1\nshop-web +3 of 3\nshop-worker +3 of 3\n$/,
    );
  },
);

async function prepare(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  await downloadWithDependencies("curl python3-flask gunicorn", `${shared}/web`);
  await downloadWithDependencies("curl openssl caddy pebble", `${shared}/lb`);
  await hosts[0].connect(hosts.slice(1));
  for (const [index, host] of hosts.entries()) {
    await host.run(`set -e
      hostname ${NAMES[index]}; hostname >/etc/hostname; echo 127.0.1.1 ${NAMES[index]} >>/etc/hosts
      rm -r /var/lib/apt/lists/*; systemctl disable --now haproxy
      DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/${index === 0 ? "lb" : "web"}/*.deb`);
  }
}

/** The second application has no version yet, so its check fails. That must not stop the first one. */
async function firstDeployments(lb: BootedDebian, reader: Reader): Promise<void> {
  await reader.follow(ADD_SHOP);
  await reader.follow(ADD_BLOG);
  await lb.untilSucceeds("test $(serf services shop-web | grep -c '| not deployed yet') = 2");
  const doctor = (await lb.try("serf doctor")).stdout;
  match(doctor, /The service blog-web on web1 and web2 is waiting for the first rollout of 'blog'/);
  ok(!doctor.includes("No copy"), doctor);
  await packVersion(lb, "v1");
  await reader.follow(DEPLOY);
  await reader.follow(LOGS);
  match(
    await lb.run("serf deployed -log=web1 shop"),
    /^Running build\nRunning release\n(?:serf: restarted shop-\w+\n){2}installed v1$/m,
  );
  // Python would keep these lines in its buffer.
  match(await lb.run("serf app logs shop worker"), /web1 worker +working\n[^]*web2 worker +working\n$/);
  await lb.run("cp /root/app.tar.gz /root/shop.tar.gz");
  await packVersion(lb, "b1");
  match(await lb.run(`${ROLLOUT} blog b1`), /^web1 +ok .* installed b1$/m);
}

/** pebble, on `lb` itself, is the only certificate authority that Caddy knows. */
async function startHttps(lb: BootedDebian, reader: Reader): Promise<void> {
  const pebble = {
    listenAddress: "127.0.0.1:14000",
    managementListenAddress: "127.0.0.1:15000",
    certificate: "/etc/pebble.pem",
    privateKey: "/etc/pebble.key",
    httpPort: 80,
    tlsPort: 443,
  };
  await lb.run(`set -e; echo 127.0.0.1 shop.example.com blog.example.com >>/etc/hosts
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1 \\
      -keyout /etc/pebble.key -out /etc/pebble.pem
    echo ${quoted(JSON.stringify({ pebble }))} >/etc/pebble.json
    systemd-run -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config /etc/pebble.json`);
  await lb.untilSucceeds(
    "curl -fsS --cacert /etc/pebble.pem https://127.0.0.1:15000/roots/0 >/root/authority.pem",
  );
  const options =
    "{\n cert_issuer acme {\n  dir https://127.0.0.1:14000/dir\n  trusted_roots /etc/pebble.pem\n }\n}\n";
  const text = HTTPS.text.replace("(app) {", `${options}$&`);
  ok(text.includes(options));
  await reader.follow({ ...HTTPS, text });
  await lb.untilSucceeds(
    `${CURL} https://shop.example.com https://blog.example.com | grep -c web | grep -x 2`,
  );
}

async function changedSecret(lb: BootedDebian, web1: BootedDebian): Promise<void> {
  await untilAnswered(lb, "v1 s3cret#1 web1", "v1 s3cret#1 web2");
  const blog = await web1.run("systemctl show -P InvocationID blog-web");
  await lb.run("cd /root; cp shop.tar.gz app.tar.gz; echo DATABASE_PASSWORD=changed >.env");
  match(await web1.run("serf app env shop DATABASE_PASSWORD=changed"), /^Done: 2 ok\. Retained$/m);
  equal(await web1.run("systemctl show -P InvocationID blog-web"), blog);
}

/** They neither drain nor restart anything. */
async function failedPreparations(lb: BootedDebian, web1: BootedDebian): Promise<void> {
  const state =
    "systemctl show -P InvocationID shop-web shop-worker; journalctl -u serf | grep -c 'EventMemberUpdate: web1'";
  const before = await web1.run(state);
  await packVersion(lb, "v2");
  match(await failure(lb, `${ROLLOUT} -drop=.env shop v2`), /web1 +FAILED .*has no \.env, /);
  await packVersion(lb, "v2", { Procfile: PROCFILE.replace("python3 -m venv", "python3 -m vnev") });
  const build = await failure(lb, `${ROLLOUT} -file=.env shop v2`);
  match(
    build,
    /web1 +FAILED .*build failed with exit status 1: .*No module named vnev[^]*^Stopped: 0 ok, 1 failed/m,
  );
  await packVersion(lb, "v2", { "migrate.py": MIGRATE.replace("create", "craete") });
  const migration = await failure(lb, `${ROLLOUT} -file=.env shop v2`);
  match(migration, /web1 +FAILED .*release failed with exit status 1: .*"craete": syntax error/);
  equal(await web1.run(state), before);
}

async function crash(lb: BootedDebian, web1: BootedDebian): Promise<void> {
  await packVersion(lb, "v3", { "app.py": `import flaks\n${APP}` });
  const output = await failure(lb, `${ROLLOUT} -check-timeout=30s -file=.env shop v3`);
  match(
    output,
    /\| \S+Z ModuleNotFoundError: No module named 'flaks'[^]*Taking back v3[^]*^Done: 1 ok, 1 skipped\. Retained$/m,
  );
  equal(await web1.run(`cat ${DATA}/releases`), "v1\nv1\nv2\nv3\n");
  // The rollback has built nothing.
  match(await web1.run("readlink /var/lib/serf-apps/shop/current"), /\/versions\/2\n$/);
}

async function reboot(lb: BootedDebian, web1: BootedDebian): Promise<void> {
  await web1.try("systemctl reboot");
  await web1.untilRebooting();
  await web1.bootAgain();
  await untilAnswered(lb, "v1 changed web1", "b1 - web1");
  equal(await web1.run("systemctl is-system-running"), "running\n");
}

async function newHost(lb: BootedDebian, web3: BootedDebian): Promise<void> {
  for (const { text } of [ADD_SHOP, ADD_BLOG]) await web3.run(text);
  await web3.untilSucceeds(
    "curl -fsS http://127.0.0.1:8080 http://127.0.0.1:8081 | grep -c web3 | grep -x 2",
  );
  await untilAnswered(lb, "v1 changed web3", "b1 - web3");
  await lb.untilSucceeds("serf deployed shop | grep 'v1.* web1, web2, web3'");
  await web3.run(`test ! -e ${DATA}/releases`);
}

/** Each client asks for a page, and then for the script of the page's version. */
async function assets(lb: BootedDebian, reader: Reader): Promise<void> {
  await reader.follow(STICKY);
  const visit = (client: number) =>
    `version=$(${CURL} --interface 127.0.0.${client} https://shop.example.com | cut -d ' ' -f 1)
    ${CURL} --interface 127.0.0.${client} https://shop.example.com/static/$version.js | sed "s/^/$version /"`;
  await startLoad(lb, [1, 2, 3, 4].map(visit).join("\n"));
  await untilAnswered(lb, "v1 script");
  await packVersion(lb, "v4");
  match(await lb.run(`${ROLLOUT} shop v4`), /^Done: 3 ok\. Retained$/m);
  await untilAnswered(lb, "v4 script");
  deepEqual(await stopLoad(lb), ["v1 script", "v4 script"]);
}

const REQUESTS =
  `${CURL} https://shop.example.com https://blog.example.com; ${CURL} -d x https://shop.example.com`;

/** The answers and the errors go to `/root/pages`. */
async function startLoad(lb: BootedDebian, requests = REQUESTS): Promise<void> {
  const script = `exec >/root/pages 2>&1; until [ -e /root/stop ]; do ${requests}; done`;
  await lb.run(
    `rm -f /root/stop; : >/root/pages; printf %s ${
      quoted(script)
    } >/root/load; systemd-run --unit=load sh /root/load`,
  );
}

/** @returns the different answers and errors. */
async function stopLoad(lb: BootedDebian): Promise<string[]> {
  await lb.untilSucceeds("touch /root/stop; ! systemctl is-active load");
  console.log(`${(await lb.run("wc -l </root/pages")).trim()} requests`);
  return (await lb.run("sort -u /root/pages")).trim().split("\n");
}

/** Waits until each of these answers comes anew. */
async function untilAnswered(lb: BootedDebian, ...pages: string[]): Promise<void> {
  const count = Number(await lb.run("wc -l </root/pages"));
  for (const page of pages) await lb.untilSucceeds(`tail -n +${count + 1} /root/pages | grep -x '${page}'`);
}
