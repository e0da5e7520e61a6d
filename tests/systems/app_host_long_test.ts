/** `serf app` on one host with `10-strict.conf`: the rights of a deployment, the traps of systemd, and changes. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import {
  addShop,
  deploy,
  failure,
  pack,
  ROLLOUT,
  ROOT,
  startStrictAgent,
  testHost,
  WEB,
  WORKER,
} from "./app_hosts.ts";

const RUNS = "systemctl show -P InvocationID shop-web";

testHost(
  "a deployment runs code only as the application's user",
  openAgent,
  confinedCommands,
  craftedArchives,
  linksOfTheApplication,
  killedBuild,
);

async function openAgent(host: BootedDebian): Promise<void> {
  await startStrictAgent(host, "true");
  match(
    await failure(host, "serf app add shop web"),
    /^The agent has no encryption key.*'serf init -access=group'/,
  );
  await host.run("serf init -access=open && systemctl restart serf");
  match(await failure(host, "serf app add shop web"), /^Any user on this host can read .* -access=group/);
  await host.run("serf init -access=group");
  match(await failure(host, "serf app add shop web"), /and 'systemctl restart serf'\n$/);
  await host.run("systemctl restart serf");
  match(await failure(host, "runuser -u nobody -- serf app add shop web"), /^Only root can/);
  await host.run("runuser -u nobody -- serf app add -dry-run shop web; ! id app-shop && ! ls /etc/serf-apps");
  await host.run("serf app add shop web=8080/ && serf app add blog web=8081/");
  await pack(host, { Procfile: WEB, "index.html": "blog" });
  await host.run(`echo TOKEN=of-the-blog >/root/.env; ${ROLLOUT} -file=.env blog b1`);
}

/** Each command of the Procfile, and a variable that starts code, tries what only others may do. */
async function confinedCommands(host: BootedDebian): Promise<void> {
  const attempts = [
    "cat /var/lib/serf/keyring.json",
    "cat /run/serf/admin.token",
    "cat /run/serf/write/token",
    "serf keys -list",
    "serf event blog b2",
    "printenv SERF_RPC_AUTH",
    "cat /var/lib/serf-apps/blog/current/run/.env",
    "ls /var/lib/serf-apps/blog/data",
    "ls /var/lib/serf-apps/blog/home",
    "cat /proc/$(pgrep -u app-blog busybox)/environ",
    "journalctl -q -u blog-web | grep .",
    "test -w /run/serf-apps/blog.prepare -o -w /run/serf-apps/shop.switch -o -w /run/serf-apps/blog.logs",
    "systemctl restart blog-web",
    "touch /etc/serf-apps/shop/switch",
    "touch /var/lib/serf-apps/new",
  ];
  const probe = `touch "$HOME/$1"; echo "$1 $(id -un) $(id -Gn) $PORT" >>"$DATA_DIR/report"\n` +
    attempts.map((each) => `if (${each}) >/dev/null 2>&1; then echo '${each}' >>"$DATA_DIR/report"; fi\n`)
      .join("");
  const Procfile =
    "build: sh probe build\nrelease: sh probe release\nweb: sh probe web; busybox httpd -f -p $PORT\n";
  await pack(host, { Procfile, probe, "index.html": "v1" });
  await host.run(
    `printf '%s\\n' PORT=9 'A="$(touch /var/tmp/ran)"' LD_PRELOAD=/nothing.so SYSTEMD_PAGER=x >/root/.env`,
  );
  match(await failure(host, `${ROLLOUT} -file=.env shop v1`), /FAILED .*\.env, line 2: commands are not run/);
  await host.run(`sed -i "s/\\"/'/g" /root/.env`);
  match(await host.run(`${ROLLOUT} -file=.env shop v1`), /installed v1\. PORT in \.env is ignored/);
  equal(
    await host.run(`cat ${ROOT}/data/report`),
    "build app-shop app-shop \nrelease app-shop app-shop \nweb app-shop app-shop 8080\n",
  );
  // Programs of root and of the agent would complain about the library, and systemd would show the variables.
  equal(
    await host.run(`journalctl -q -o json --grep=nothing.so | grep -vc "_UID.:.$(id -u app-shop)" || true`),
    "0\n",
  );
  await host.run("! systemctl show shop-web | grep nothing.so && ! find /var/tmp -name ran | grep .");
  equal(await host.run("ps -o comm= -u app-shop | sort -u"), "busybox\ncat\nsh\n");
  await host.run(": >/root/.env");
}

async function craftedArchives(host: BootedDebian): Promise<void> {
  const rollout = `${ROLLOUT} -file=.env shop crafted`;
  for (
    const target of ["/var/lib/serf/keyring.json", "/var/lib/serf-apps/blog/current/run/.env", "/etc/shadow"]
  ) {
    await pack(host, {}, `ln -s ${target} Procfile`);
    match(await failure(host, rollout), /FAILED .*(?:has no Procfile|Permission denied)/);
  }
  const blog = "/var/lib/serf-apps/blog/data";
  for (const name of [`../../../../../../..${blog}/planted`, "link/planted"]) {
    await pack(host, { Procfile: WEB, planted: "" }, `ln -s ${blog} link`);
    await host.run(
      `cd /root/source; tar -czPf ../app.tar.gz --transform='s|^planted|${name}|' Procfile link planted`,
    );
    match(await failure(host, rollout), /FAILED .*tar failed with/);
  }
  equal(await host.run(`ls ${blog}`), "");
  await pack(host, { Procfile: WEB, "index.html": "v2" }, "cp /bin/sh rootsh; chmod 6777 rootsh .");
  await host.run(rollout);
  equal(await host.run(`find ${ROOT} ! -user app-shop -o -perm /6000`), "");
}

/** The application replaces its own files by links, for root to follow. */
async function linksOfTheApplication(host: BootedDebian): Promise<void> {
  await host.run("install -d -m 700 /srv/private; echo TOKEN=of-root >/srv/private/secret");
  const state = "stat -c '%U %a %s %n' /srv/private /srv/private/*";
  const before = await host.run(state);
  await host.run(`cd ${ROOT}; runuser -u app-shop -- sh -ec 'mv data data.kept; ln -s /srv/private data
    ln -sf /srv/private/secret current/run/.env; ln -sf /srv/private/secret current/label'`);
  await host.try("serf app add shop web=8080/; systemctl restart shop-web");
  await host.untilSucceeds("serf app logs shop | grep 'run/.env: Permission denied'");
  await host.run("! journalctl | grep of-root");
  equal(await host.run(state), before);
  await host.run(`cd ${ROOT}; rm data; mv data.kept data`);
  await deploy(host, "v3", WEB, "-file=.env");
}

async function killedBuild(host: BootedDebian): Promise<void> {
  const runs = await host.run(RUNS);
  await pack(host, {
    Procfile: `build: trap '' TERM; setsid sleep 999 & sleep 998\n${WEB}`,
    "index.html": "killed",
  });
  const rollout = failure(host, `${ROLLOUT} -file=.env shop killed`);
  await host.untilSucceeds("pgrep -u app-shop -xf 'sleep 998'");
  await host.run("serf rollout -stop -kill shop");
  await rollout;
  await host.untilSucceeds("! systemctl list-units 'shop.*@*' | grep @");
  await host.run("! pgrep -u app-shop sleep");
  deepEqual([await host.run(RUNS), await host.run("busybox wget -qO- http://127.0.0.1:8080")], [runs, "v3"]);
}

testHost(
  "a rollout detects a crash loop, and stopping a process sends it only one SIGTERM",
  addShop,
  crashLoop,
  oneSignal,
);

async function crashLoop(host: BootedDebian): Promise<void> {
  match(await deploy(host, "v1", `${WEB}worker: echo old line; sleep infinity`), /ok .* installed v1$/m);
  await pack(host, {
    Procfile: `${WEB}worker: echo begun; sleep 4; echo no queue >&2; exit 3`,
    "index.html": "",
  });
  const output = await failure(host, `${ROLLOUT} -check-timeout=20s shop v2`);
  const [, explanation] =
    /FAILED .*the check 'shop-worker' fails.*\n +installed v2\n((?: +\| .*\n)+)/.exec(output) ?? [];
  const [state, ...log] = explanation?.split(/\s*\| /).slice(1) ?? [];
  match(state, /^serf: the process exited with code 3 at /, output);
  deepEqual(log.map((line) => line.replace(/^\S+Z /, "").trim()), [
    `serf: starting v2 in ${ROOT}/versions/2/app`,
    "begun",
    "no queue",
    "serf: exited with code 3",
  ], output);

  await pack(host, { Procfile: `web: exit 1\n${WORKER}` });
  await failure(host, `${ROLLOUT} -check-timeout=1s shop v3`);
  await host.untilSucceeds("test $(systemctl show -P NRestarts shop-web) -gt 5");
  match(
    await deploy(host, "v4", WEB),
    /installed v4\. The Procfile has no worker, so that service does nothing/,
  );
  await pack(host, { Procfile: WORKER });
  match(
    await failure(host, `${ROLLOUT} shop v5`),
    /FAILED .*The Procfile has no web, which this host serves/,
  );
}

/** A script without `exec` starts the worker, which needs a second to end. */
async function oneSignal(host: BootedDebian): Promise<void> {
  const worker = `open my $log, ">>", "$ENV{DATA_DIR}/signals"; $log->autoflush;
    $SIG{TERM} = sub { print $log "TERM\\n" }; sleep; select undef, undef, undef, 0.1 for 1..10; print $log "end\\n"`;
  const Procfile = `${WEB}worker: cd . && sh wrapper`;
  await pack(host, { Procfile, wrapper: "perl worker; echo after", worker, "index.html": "" });
  await host.run(`${ROLLOUT} shop v6`);
  await host.run("systemctl stop shop-worker; ! systemctl is-failed shop-worker");
  equal(await host.run(`cat ${ROOT}/data/signals`), "TERM\nend\n");
}

testHost(
  "an application can be changed and removed, and never takes over an existing unit, user, file or port",
  addShop,
  collisions,
  changes,
  removal,
);

async function collisions(host: BootedDebian): Promise<void> {
  await host.run("useradd app-wiki; busybox httpd -p 127.0.0.1:9000; echo {} >/etc/serf/app-mine.json");
  const files =
    "ls /etc/serf /etc/serf-apps /etc/systemd/system; cat /etc/serf/app-*; cut -d: -f1 /etc/passwd";
  const before = await host.run(files);
  const many = Array.from({ length: 20 }, (_, index) => `process_with_a_long_name_${index}`).join(" ");
  const refusals = [
    ["systemd logind", /This host already has a unit systemd-logind\.service/],
    ["wiki web", /This host already has a user app-wiki/],
    ["mine web", /This host already has a file \/etc\/serf\/app-mine\.json/],
    ["blog web=8080", /The application shop is already using port 8080/],
    ["blog web=9000", /Another program is already using port 9000/],
    [`blog ${many}`, /512/],
    [`shop ${many}`, /512/],
  ];
  for (const [args, message] of refusals) match(await failure(host, `serf app add ${args}`), message);
  equal(await host.run(files), before);
}

async function changes(host: BootedDebian): Promise<void> {
  await deploy(host, "v1", `${WEB}${WORKER}admin: busybox httpd -f -p $PORT`);
  const runs = await host.run(RUNS);
  await host.run("printf '[Service]\\nTasksMax=77\\n' | systemctl edit --stdin shop-web");
  await host.run("serf app add shop web=8080/ admin=81");
  await host.untilSucceeds("serf services | xargs | grep -x 'shop-admin 1 of 1 shop-web 1 of 1'");
  await host.run("! pgrep -u app-shop sleep && ! find /etc/systemd/system -name 'shop-worker*' | grep .");
  deepEqual([await host.run(RUNS), await host.run("systemctl show -P TasksMax shop-web")], [runs, "77\n"]);
  await host.run("serf app add shop web=8090/");
  await host.untilSucceeds("serf members -tag shop-web=8090 | grep alive");
  match(await deploy(host, "v2", WEB), /installed v2$/m);

  await host.run("serf init -cluster=eu -access=group && systemctl enable --now serf@eu");
  match(await failure(host, "serf app add -cluster=eu shop web=8090"), /belongs to the agent serf\./);
  await host.run("serf app add -cluster=eu blog worker");
  await pack(host, { Procfile: WEB + WORKER });
  await host.run(`${ROLLOUT} -cluster=eu blog b1`);
  match(await host.run("serf app logs -cluster=eu blog"), /^\S+ +\S+ worker +serf: starting b1 .*\n$/);
  await host.run("systemctl stop serf@eu && serf app remove blog && ! ls /etc/serf@eu/app-*");
}

async function removal(host: BootedDebian): Promise<void> {
  await host.run(`echo kept >${ROOT}/data/upload`);
  ok((await host.run("serf app remove shop")).includes(`Its data stays in ${ROOT}/data`));
  const left =
    "find /etc /run/serf-apps -name '*shop*' -o -name '*blog*'; pgrep -u app-shop; systemctl -q --failed";
  equal(await host.run(left), "/etc/systemd/system/shop-web.service.d\n");
  match(await failure(host, "serf app remove shop"), /This host has no application named shop/);
  await host.run("serf app add shop web=8080/");
  await host.untilSucceeds("busybox wget -qO- http://127.0.0.1:8080 | grep -x v2");
  equal(await host.run(`cat ${ROOT}/data/upload`), "kept\n");
}
