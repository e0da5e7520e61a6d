/** Rollouts on the hosts of the tutorial, with the recipes of docs/maintenance.md. No request to HAProxy may fail. */
import { RELEASE } from "../../lib/version.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { packOurs } from "./service.ts";
import { build, copy, Reader, underLoad } from "./tutorial_hosts.ts";

export const [REBOOT_HANDLER, REBOOT, SIGN, UPGRADE_HANDLER, UPGRADE, ...OTHERS] = codeBlocks(
  await readDocument("docs/maintenance.md"),
)
  .filter(({ text }) => text.startsWith("# on "));
/** Uses the shortest observation period that docs/discovery.md allows for two hosts behind HAProxy. */
const ROLLOUT = "serf rollout -observe=2s";
const DEPLOY = `${ROLLOUT} -retain -file=/root/app.tar.gz shop`;
const NEED_REBOOT = "touch /run/reboot-required";
const AGENT = "systemctl show -P InvocationID serf";

interface Site {
  readonly lb: BootedDebian;
  readonly web1: BootedDebian;
  readonly web2: BootedDebian;
  readonly reader: Reader;
  readonly shared: string;
}

export async function checkRollouts(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  const [lb, web1, web2] = hosts as [BootedDebian, BootedDebian, BootedDebian];
  const site = { lb, web1, web2, reader: new Reader(hosts), shared };
  equal(OTHERS.length, 0);
  await site.reader.follow(REBOOT_HANDLER!);
  await site.reader.follow(UPGRADE_HANDLER!);
  await underLoad(lb, "second", () => twoJobs(site));
  for (const check of [droppedTerminal, rollingReboot, leaderReboots, upgrade, hostStaysAway]) {
    await underLoad(lb, "dropped", () => check(site));
  }
  // No restart has repeated a deployment.
  ok(!(await lb.run("serf deployed shop")).includes("caught up"));
}

/** The second job starts while the first one is at the second host. */
async function twoJobs({ lb, web2 }: Site): Promise<void> {
  await pauseHandler(web2);
  await Promise.all([lb.run(build("first")), web2.run(build("second"))]);
  await lb.run(inBackground(`env SERF_USER=ci ${DEPLOY} first`));
  await lb.untilSucceeds("grep 'web2: running' /root/job");
  await web2.run(inBackground(`${DEPLOY} second`));
  await web2.untilSucceeds(`grep "Waiting for the roll-out of 'shop first' by ci on lb" /root/job`);
  await web2.run("rm /run/pause");
  for (const host of [lb, web2]) match(await jobOutput(host), /^Done: 2 ok\. Retained\nexit 0\n$/m);
  match(await lb.run("serf deployed"), /^shop +second +web1, web2 .* on web2\. Retained\n$/);
}

/** `script` holds the other end of the terminal, as an SSH server does. */
async function droppedTerminal({ lb, web1 }: Site): Promise<void> {
  await pauseHandler(web1);
  await lb.run(build("dropped"));
  await lb.run(
    `TERM=xterm setsid script -qfc 'exec ${DEPLOY} dropped' /root/screen >/dev/null 2>&1 &
    echo $! >/root/terminal`,
  );
  await lb.untilSucceeds("grep '0 of 2 done. web1 running' /root/screen");
  await lb.run("kill -KILL $(cat /root/terminal)");
  await lb.untilSucceeds("ps -o tty=,args= -C serf | grep '^? .* shop dropped'");
  await web1.run("rm /run/pause");
  match(await web1.run("serf rollout -watch shop"), /^Done: 2 ok\. Retained$/m);
  await lb.untilSucceeds("! ps -o args= -C serf | grep rollout");
}

async function rollingReboot({ lb, web1, web2, reader }: Site): Promise<void> {
  await web1.run(NEED_REBOOT);
  await web2.run(NEED_REBOOT);
  const attend = async () => {
    for (const [name, host] of Object.entries({ web1, web2 })) {
      await host.untilRebooting();
      const stdout = await lb.run("serf doctor");
      ok(stdout.includes(`${name} is restarting for the rollout of 'reboot'`), stdout);
      match(stdout, /^No problems found/);
      await host.bootAgain();
    }
  };
  await Promise.all([reader.follow(REBOOT!), attend()]);
  match(await lb.run("serf history"), /web1.* expected to restart for the rollout of .?reboot/);
}

/** The reboot ends the command. The other web server needs no reboot. */
async function leaderReboots({ lb, web1, web2 }: Site): Promise<void> {
  const agent = await web2.run(AGENT);
  await web1.run(`${NEED_REBOOT}; ${inBackground(`${ROLLOUT} -retain reboot monthly`)}`);
  await web1.untilRebooting();
  match(await lb.run("serf doctor"), /web1 is restarting for the rollout of 'reboot'/);
  await lb.run(inBackground("serf rollout -watch reboot"));
  await lb.untilSucceeds("grep 'Waiting for the leader web1, which restarts' /root/job");
  await web1.bootAgain();
  match(await web1.run("cat /root/job"), /To see the result, run `serf rollout -watch reboot`/);
  match(await jobOutput(lb), /^Done: 1 ok, 1 skipped\. Not needed: web2\. Retained\nexit 0\n$/m);
  match(
    await web1.run("serf rollout -watch reboot"),
    /^web1 +ok .*\nDone: 1 ok, 1 skipped\. Not needed: web2\. Retained$/m,
  );
  await lb.untilSucceeds("serf retained reboot | grep -x monthly");
  await lb.run("serf retained -delete reboot");
  equal(await web2.run(AGENT), agent);
}

async function upgrade({ lb, web1, web2, reader, shared }: Site): Promise<void> {
  const onAll = (command: string) => Promise.all([lb, web1, web2].map((host) => host.run(command)));
  const version = `${RELEASE}+next`;
  await packOurs(version, `${shared}/next.deb`);
  // web1 stands for the build machine.
  await web1.run("cp /shared/next.deb /root/serf.deb");
  await reader.runOn("web1", SIGN!);
  for (const host of [lb, web1, web2]) {
    await copy("/root/allowed_signers", web1, host, "/etc/serf/allowed_signers");
  }
  const forged = await web1.try(
    `cd /root; ${ROLLOUT} -file=serf.deb=/shared/ours.deb -file=serf.deb.sig upgrade forged`,
  );
  match(forged.stdout, /Could not verify signature[^]*Stopped: 0 ok, 1 failed/);
  const tokens = await onAll("cat /run/serf/admin.token");
  await reader.follow(UPGRADE!);
  for (const token of await onAll("cat /run/serf/admin.token")) ok(!tokens.includes(token));
  for (const text of await onAll("dpkg --audit; dpkg-query -W serf")) {
    ok(text.startsWith(`serf\t${version}`), text);
  }

  // The hosts have kept the package, and apt has nothing to install.
  const agents = await onAll(AGENT);
  match(await lb.run(`${ROLLOUT} upgrade`), /^Done: 3 ok$/m);
  deepEqual(await onAll(AGENT), agents);
}

async function hostStaysAway({ lb, web1, web2 }: Site): Promise<void> {
  await web1.run(NEED_REBOOT);
  await web2.run(NEED_REBOOT);
  await lb.run(inBackground(`${ROLLOUT} -restart-timeout=10s reboot`));
  await web1.untilRebooting();
  const output = await jobOutput(lb);
  match(output, /^web1 +UNKNOWN .* it has not returned from its restart within 10s$/m);
  match(output, /^Stopped: 0 ok, 1 unknown, 1 not started\nNot started: web2\. Bring web1 back .*\nexit 1$/m);
  await web2.run("rm /run/reboot-required");
  await lb.untilSucceeds("! serf doctor | grep 'is restarting for'");
  await web1.bootAgain();
}

/** The tutorial's handler then does not end while `/run/pause` exists. */
async function pauseHandler(host: BootedDebian): Promise<void> {
  await host.run(
    "touch /run/pause; sed -i '1a while [ -e /run/pause ]; do sleep 0.1; done' /etc/serf-apps/shop/switch",
  );
}

/** The output and the exit code go to `/root/job`. */
function inBackground(command: string): string {
  return `: >/root/job; systemd-run --quiet sh -c 'exec >/root/job 2>&1; ${command}; echo exit $?'`;
}

async function jobOutput(host: BootedDebian): Promise<string> {
  await host.untilSucceeds("grep '^exit ' /root/job");
  return await host.run("cat /root/job");
}
