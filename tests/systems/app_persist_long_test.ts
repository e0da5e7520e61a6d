/** `serf app persist` and `serf app add -persist` lose neither data nor requests. */
import { equal, match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, failure, ROOT, startStrictAgent, testHost, WORKER } from "./app_hosts.ts";

/** Like Deno's SQLite, this server refuses one link. Another one delays its start. */
const PROCFILE =
  `${WORKER}web: test ! -L strict || exit 1; test ! -L slow || sleep 70; busybox httpd -f -p $PORT\n`;
const APP = `${ROOT}/current/app`;
const IN_DNS = "serf members -tag shop-web=8080 | grep alive";
const HEALTHY = `${IN_DNS} && serf members -tag shop-worker=up | grep alive`;

testHost(
  "persisting a path",
  inAdvance,
  afterDeployment,
  mountedVolume,
  failedCopy,
  drains,
  undoes,
  slowStart,
);

const write = (host: BootedDebian, directory: string) =>
  host.run(`serf app run shop sh -c 'mkdir -p "$0"; echo kept >"$0/file"' '${directory}'`);

async function inAdvance(host: BootedDebian): Promise<void> {
  await startStrictAgent(host, "serf init -access=group");
  await host.run("umask 077; serf app add -persist=media shop web=8080/ worker && serf app add shop");
  await deploy(host, "v1", PROCFILE);
  await write(host, "media");
  await deploy(host, "v2", PROCFILE);
  equal(await host.run(`cat ${APP}/media/file`), "kept\n");
}

async function afterDeployment(host: BootedDebian): Promise<void> {
  await write(host, "uploads");
  const add = "serf app add -persist=media -persist=uploads -persist=later shop";
  await host.run(add);
  const runs = await host.run("systemctl show -P InvocationID shop-web");
  await host.run(add);
  equal(await host.run("systemctl show -P InvocationID shop-web"), runs);
  await write(host, "later");
  equal(await host.run(`cd ${ROOT}/data; cat uploads/file later/file`), "kept\nkept\n");
}

async function mountedVolume(host: BootedDebian): Promise<void> {
  for (const name of ["my files", "caf\u00e9"]) {
    await write(host, `volumes/${name}`);
    await host.run(`mount --bind '${APP}/volumes/${name}' '${APP}/volumes/${name}'`);
    for (const path of ["volumes", `volumes/${name}`]) {
      match(await failure(host, `serf app persist shop '${path}'`), /contains a mount point/);
    }
    equal(await host.run(`cat '${APP}/volumes/${name}/file'; umount '${APP}/volumes/${name}'`), "kept\n");
  }
}

async function failedCopy(host: BootedDebian): Promise<void> {
  await write(host, "partial");
  await host.run(`install -m 600 /dev/null ${APP}/partial/unreadable`);
  match(await failure(host, "serf app persist shop partial"), /Error moving the files: /);
  equal(await host.run(`test ! -L ${APP}/partial && cat ${APP}/partial/file`), "kept\n");
  await host.untilSucceeds(HEALTHY);
}

async function drains(host: BootedDebian): Promise<void> {
  await host.run(`mkdir /etc/systemd/system/shop-web.service.d; cd /etc/systemd/system/shop-web.service.d
    printf '[Service]\nExecStop=+/bin/sh -c "serf members -tag shop-web=8080 >/run/at-stop"\n' >spy.conf
    systemctl daemon-reload; serf drain shop-worker`);
  await write(host, "drained");
  await host.run("serf app persist shop drained");
  equal(await host.run("cat /run/at-stop"), "\n");
  await host.run(IN_DNS);
  equal(await host.run("serf members -tag shop-worker=up"), "\n");
  await host.run("serf drain -off");
}

async function undoes(host: BootedDebian): Promise<void> {
  await write(host, "strict");
  await host.untilSucceeds(HEALTHY);
  match(
    await failure(host, "serf app persist shop strict"),
    /move was undone.* open the database in DATA_DIR/,
  );
  await host.untilSucceeds(HEALTHY);
  equal(
    await host.run(
      `cd ${ROOT}/data; test ! -e strict && ! grep strict .serf-persisted && cat ${APP}/strict/file`,
    ),
    "kept\n",
  );
}

/** The process takes longer to start than the default limit of a minute. */
async function slowStart(host: BootedDebian): Promise<void> {
  await host.run(`sed -i 's/"retries": 10,/& "check_timeout": "5m",/' /etc/serf/app-shop.json
    systemctl reload serf`);
  await write(host, "slow");
  await host.untilSucceeds(HEALTHY);
  await host.run("serf app persist shop slow");
  equal(await host.run(`${IN_DNS} >/dev/null && cat ${ROOT}/data/slow/file`), "kept\n");
}
