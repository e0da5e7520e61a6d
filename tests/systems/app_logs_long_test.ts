/** `serf app logs -follow` and `serf app status` on two hosts. `web2` starts out with the released version. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { deploy, installing, startStrictAgent, WEB } from "./app_hosts.ts";
import { INSTALL, packReleased, testServices } from "./service.ts";

const ADD = "serf app add shop web=8080/ worker";
const RELEASED = "dpkg -i /shared/released.deb";
const PROCFILE = `${WEB}worker: seq -f "$(cat index.html)-%g" 1500; while sleep 0.5; do date +%s.%N; done\n`;
const PLAIN_TABLE = /^APP .* HEALTH\n(shop +web\d +v\d +ok +\w+ +\w+\n){4}$/;

testServices(
  "logs and status work through rollouts, crashes, restarts and upgrades",
  2,
  async (hosts, shared) => {
    const [web1, web2] = hosts;
    await packReleased(`${shared}/released.deb`);
    await web1.connect([web2]);
    for (const [index, host] of hosts.entries()) {
      await host.run(`hostname web${index + 1}`);
      await installing("busybox")(host, shared);
    }
    const [secret] = /^serf\d:.*/m.exec(await startStrictAgent(web1, "serf init -access=group"));
    await web1.run(ADD);
    await deploy(web1, "v1", PROCFILE);
    await web1.run(
      "systemd-run -u follow sh -c 'exec serf app logs -f -since=1h shop >/root/out 2>/root/err'",
    );
    await web1.untilSucceeds("grep v1-1500 /root/out");
    await web2.run(`${RELEASED} && echo ${secret} | serf init -join=- && systemctl restart serf && ${ADD}`);
    for (const step of [mixedVersions, upgrade, crash, restarts, reboot, quietHost]) {
      await step(
        web1,
        web2,
      );
    }
  },
);

async function mixedVersions(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web1.untilSucceeds("grep 'web2 worker .*v1-1500' /root/out");
  await web1.untilSucceeds("test $(serf app status | grep -c ' ok .* passing$') = 4");
  match(await web1.run("serf app logs -since=1h shop web"), /web1 web +serf: starting[^]*web2 web +serf: st/);
  match(await web2.run("serf app logs -exclude=none -node=web1 shop web"), /web1 web +serf: starting v1/);
}

async function upgrade(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(INSTALL);
  await web1.untilSucceeds("serf app status -wide | grep -E 'web2 .* worker +passing +[0-9]+[a-z]+ +0$'");
  await web2.run(ADD);
  await deploy(web1, "v2", PROCFILE);
}

async function crash(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run("kill -SEGV $(pgrep -u app-shop -x busybox -o)");
  await web1.untilSucceeds("serf app status -wide | grep -E 'web2 .* web +passing +[0-9]+s +1$'");
  match(
    await web1.run("script -qec 'serf app status' /dev/null"),
    /^shop-web on web2 was killed by signal 11 /m,
  );
  const [web, worker] =
    JSON.parse(await web1.run("serf app status -wide -format=json")).apps[0].hosts[1].processes;
  deepEqual([web.restarts, web.lastExit.cause, worker.restarts], [1, "was killed by signal 11", 0]);
  ok(!(await web1.run("serf app status -format=json")).includes("uptimeMs"));
  ok(web.uptimeMs < worker.uptimeMs);
  match(await web1.run("serf app status"), PLAIN_TABLE);
  match(await web1.run("runuser -u nobody -- serf app status -wide"), PLAIN_TABLE);
  const token = "a-token-that-may-only-read";
  await web1.run(`echo '{"read_tokens": {"viewer": "${token}"}}' >/etc/serf/tokens.json; serf reload`);
  const asViewer = `SERF_RPC_AUTH=${token} script -qec 'serf app status' /dev/null | tr -d '\\r'`;
  match(await web1.run(asViewer), PLAIN_TABLE);
  await web1.run("! journalctl -u serf | grep Refused");
}

async function restarts(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  for (const host of [web2, web1]) await host.run("systemctl restart serf && journalctl --rotate");
  await web1.untilSucceeds("grep Reconnected /root/err");
  for (const [name, host] of Object.entries({ web1, web2 })) {
    await host.run("systemctl stop shop-worker && journalctl --sync");
    const journal = await host.run("journalctl -o cat _SYSTEMD_UNIT=shop-worker.service");
    const followed = `sed -n 's/^[^ ]*  ${name} worker  *//p' /root/out`;
    await web1.untilSucceeds(`test $(${followed} | wc -l) -ge ${journal.split("\n").length - 1}`)
      // The comparison below shows which lines are missing.
      .catch(async () => console.error(await web1.run("cat /root/err")));
    equal(await web1.run(followed), journal);
  }
  await web1.run("grep 'web2 web .*exited with code 139' /root/out && ! grep -E 'missing|Skipped' /root/err");
}

/** The follower is paused, so it has to read the worker's last lines from the previous boot. */
async function reboot(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  const count = "grep -c 'web2 worker .*v2-1500' /root/out";
  const before = Number(await web1.run(count));
  await web1.run("systemctl kill -s STOP follow");
  await web2.run("echo web2 >/etc/hostname; systemctl start shop-worker");
  await web2.untilSucceeds(`test $(journalctl -u shop-worker | grep -c v2-1500) = ${before + 1}`);
  await web2.try("systemctl reboot");
  await web2.untilRebooting();
  await web2.bootAgain();
  await web1.run("systemctl kill -s CONT follow");
  await web1.untilSucceeds(`test $(${count}) = ${before + 2}`);
  await web1.run("! grep missing /root/err");
  await web2.run("systemctl stop shop-worker");
}

async function quietHost(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  const log = `journalctl -u serf --since=@${(await web2.run("date +%s")).trim()}`;
  await web2.untilSucceeds(`test $(${log} | grep -c 'query: shop-logs') -ge 3`);
  await web2.run(`! ${log} | grep 'Script .*/logs' && ! serf doctor | grep shop-logs`);
  await web1.run("systemctl kill -s KILL follow");
  await web2.untilSucceeds("! pgrep -f '[j]ournalctl|app [c]all shop logs$'");
}
