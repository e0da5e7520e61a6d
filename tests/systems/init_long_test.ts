/** `serf init` with the Debian package under systemd. tests/e2e/init_long_test.ts has the cases that need no service. */
import { equal, match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { INSTALL, testServices } from "./service.ts";

const FILES = "/etc/serf/access.json /etc/serf/cluster.json /var/lib/serf/keyring.json";
/** Prints a text that changes with each write. */
const STATE = `stat -c '%n %i %y %z' ${FILES}; cat ${FILES}`;
const AS_NOBODY = "setpriv --reuid=nobody --regid=nogroup --clear-groups";

testServices("serf init turns two hosts with the package into an encrypted cluster", 2, async (hosts) => {
  const [one, two] = hosts as [BootedDebian, BootedDebian];
  await one.connect([two]);
  await one.run("dpkg-deb --extract /shared/ours.deb /root/unpacked");
  await fails(
    one,
    "/root/unpacked/usr/bin/serf init",
    /^The service is not installed: this host has no _serf user\. .* -dir\n$/,
  );
  for (const [name, host] of Object.entries({ one, two })) await host.run(`hostname ${name}; ${INSTALL}`);
  await refuseOpenCluster(one, two);
  await fails(
    one,
    `${AS_NOBODY} serf init`,
    /access\.json: permission denied\. Use sudo, or choose another directory with -dir\n$/,
  );

  const secret = await initFirst(one);
  await fails(two, `echo ${secret.slice(0, -1)} | serf init -join=-`, /^The secret is incomplete or damaged/);
  await fails(two, `serf init -join=${secret}`, /^Do not pass the secret as an argument, where any user/);
  // As after an installation from an archive, the service has not yet made its directories.
  await two.run("systemctl stop serf && rm -r /etc/serf /var/lib/serf");
  const join = `umask 077; echo ${secret} | serf init -join=-`;
  match(
    await two.run(join),
    /^Warning: 10\.0\.0\.1:7946 is running without a key\. If you already ran 'serf init' there, restart its agent/m,
  );
  await checkFiles(two);
  for (const host of hosts) await host.run("systemctl restart serf");
  await one.untilSucceeds("serf members -status=alive | grep '^two .*10.0.0.2:7946'");
  await twice(one, "serf init", /^This host has a key in \S+\. Nothing was changed\.\n/);
  await twice(two, join, /^This host has this key in \S+\. Nothing was changed\.\n/);

  // The service can write its keyring, and returns from a leave with the events that it has missed.
  await one.run("serf keygen >/root/key && serf keys -install=- </root/key && serf keys -use=- </root/key");
  await two.run(`echo '{"event_handlers": ["user:note=cat >/var/lib/serf/note"]}' >/etc/serf/note.json`);
  await two.run("systemctl stop serf");
  await one.run("serf event note missed");
  await two.run("systemctl start serf");
  await two.untilSucceeds("grep -x missed /var/lib/serf/note");
  await initAfterPurge(two, (await one.run("serf init -print")).trim());
});

async function refuseOpenCluster(one: BootedDebian, two: BootedDebian): Promise<void> {
  await two.run("serf join 10.0.0.1");
  await fails(two, "serf init", /^This host is already in an unencrypted cluster: .* run 'serf leave'/);
  await two.run("serf leave");
  await two.untilService("inactive");
  await one.untilSucceeds("serf members -status=left | grep two");
}

/** @returns the secret. */
async function initFirst(host: BootedDebian): Promise<string> {
  const [access, wrote, start, further, secret, ...rest] = (await host.run("umask 077; serf init")).split(
    "\n",
  );
  equal(
    access,
    "Wrote /etc/serf/access.json. Only root and the group serf can deploy: usermod -aG serf USER",
  );
  equal(wrote, "Wrote /etc/serf/cluster.json and /var/lib/serf/keyring.json. This host is 10.0.0.1.");
  equal(start, "Start the agent: systemctl restart serf");
  equal(further, "On each further host, run `sudo serf init -join=-` and paste this secret:");
  equal(rest.join(), "");
  await checkFiles(host);
  return secret!;
}

/** The service runs as root here, without the right to read the files of other users. */
async function initAfterPurge(host: BootedDebian, secret: string): Promise<void> {
  const join = `echo ${secret} | serf init -join=-`;
  const dropIns = "/etc/systemd/system/serf.service.d";
  await host.run(`apt-get purge -y serf && ${INSTALL}`);
  await fails(
    host,
    join,
    /^\/etc\/serf\/cluster\.json exists, but \S+keyring\.json does not\. Move the existing file elsewhere/,
  );
  await host.run(`set -e
    rm /etc/serf/cluster.json
    mkdir ${dropIns}; cp /usr/share/doc/serf/serf.service.d/10-strict.conf ${dropIns}
    printf '[Service]\\nUser=root\\n' >${dropIns}/user.conf
    systemctl daemon-reload; systemctl restart serf`);
  match(await host.run(join), /^The member at 10\.0\.0\.1:7946 accepts the key\.$/m);
  equal(await host.run("stat -c '%U %a' /var/lib/serf/keyring.json"), "root 600\n");
  await host.run("systemctl restart serf");
  await host.untilSucceeds("serf members -status=alive | grep ^one");
}

async function checkFiles(host: BootedDebian): Promise<void> {
  const modes = await host.run(`stat -c '%U %a' /etc/serf /var/lib/serf ${FILES}`);
  equal(modes, "root 755\n_serf 755\nroot 644\nroot 644\n_serf 600\n");
  equal(await host.run("serf validate /etc/serf"), "2 files read\nThe configuration is valid.\n");
}

/** Repeats a command, which must succeed and change nothing. */
async function twice(host: BootedDebian, command: string, output: RegExp): Promise<void> {
  const before = await host.run(STATE);
  match(await host.run(command), output);
  equal(await host.run(STATE), before);
}

/** The command must fail and write no file. */
async function fails(host: BootedDebian, command: string, output: RegExp): Promise<void> {
  const before = await host.try(STATE);
  const { code, stdout } = await host.try(command);
  match(stdout, output);
  equal(code, 1);
  equal((await host.try(STATE)).stdout, before.stdout);
}
