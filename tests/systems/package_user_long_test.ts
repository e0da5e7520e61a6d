/** The user of the Debian package, and the files and ports that belong to others. */
import { equal, match, notEqual } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { packReleased, testServices } from "./service.ts";

const UPGRADE = "dpkg -i /shared/ours.deb";
const AGENT = "systemctl show -P InvocationID serf";
const DROP_INS = "/etc/systemd/system/serf.service.d";
const HOME = "query:home=mkdir -p $HOME/.npm && echo $HOME";

testServices(
  "the package sets up the agent's user, and leaves other programs' files and ports alone",
  1,
  async ([host], shared, test) => {
    await packReleased(`${shared}/released.deb`);
    await host!.run("echo 127.0.1.1 $(hostname) >>/etc/hosts; dpkg -i /shared/released.deb");
    // An upgrade finds the user as an old package created it.
    await host!.run("systemctl stop serf && usermod -d /nonexistent _serf && systemctl start serf");
    await test.step("handlers have a home directory after an upgrade", () => hasHome(host!));
    await test.step("an upgrade validates the configuration as the unit's user", () =>
      validatesAsUser(host!));
    await test.step("init refuses a port that another program is using", () => refusesTakenPort(host!));
    await test.step("init does not count a Unix socket in rpc_addr as a port in use", () =>
      ignoresUnixSocket(host!));
    await test.step("a purge deletes only the agent's files", () => purges(host!));
    await test.step("a purge keeps the user and the groups", async () => {
      await host!.run("getent passwd _serf && getent group _serf && getent group serf");
    });
    await test.step("a newly created user has a home directory, even for a named cluster", () =>
      hasHomeAtOnce(host!));
  },
);

async function homeOfHandlers(host: BootedDebian, flag = ""): Promise<string | undefined> {
  const { stdout } = await host.try(`serf query ${flag} -first -timeout=20s home`);
  return /^Response from \S+ (\S+)$/m.exec(stdout)?.[1];
}

function setService(setting: string): string {
  return `mkdir -p ${DROP_INS}; printf '[Service]\\n${setting}\\n' >${DROP_INS}/user.conf; systemctl daemon-reload`;
}

async function hasHome(host: BootedDebian): Promise<void> {
  await host.run(`echo '{"event_handlers": ["${HOME}"]}' >/etc/serf/home.json; ${UPGRADE}`);
  equal(await homeOfHandlers(host), "/var/lib/serf");
  equal(await host.run("stat -c '%U %a' /etc/passwd"), "root 644\n");
  await host.run(`${setService("User=root")}; systemctl restart serf`);
  equal(await homeOfHandlers(host), "/root");
  await host.run(`${setService("")}; systemctl restart serf`);
}

async function validatesAsUser(host: BootedDebian): Promise<void> {
  const agent = await host.run(AGENT);
  const output = await host.run(`(umask 027; echo {} >/etc/serf/new.json); ${UPGRADE}`);
  match(output, /The agent was not restarted, .* as _serf [^]*new\.json: permission denied/);
  equal(await host.run(`${AGENT}; systemctl is-active serf`), `${agent}active\n`);

  // Each of these lets the agent read the file.
  for (const setting of ["SupplementaryGroups=root", "User=root"]) {
    const before = await host.run(AGENT);
    await host.run(`${setService(setting)}; ${UPGRADE}`);
    notEqual(await host.run(AGENT), before, setting);
  }
}

/** Like Docker Swarm, this program speaks the protocol of memberlist. */
async function refusesTakenPort(host: BootedDebian): Promise<void> {
  await host.run(`set -e; rm /etc/serf/new.json; systemctl stop serf; ${setService("")}
    systemd-run --quiet --unit=swarm /shared/hashicorp-serf agent -rpc-addr=127.0.0.1:7000`);
  await host.untilSucceeds("serf members -rpc-addr=127.0.0.1:7000");
  match((await host.try("serf init")).stdout, /^Port 7946 is already in use by another program/);
  match(await host.run("serf init -port=8000 && systemctl start serf && serf members"), /:8000 +alive/);
}

async function ignoresUnixSocket(host: BootedDebian): Promise<void> {
  const output = await host.run(`set -e; systemctl stop swarm; mkdir /etc/serf@unix
    echo '{"rpc_addr": "unix:/run/serf@unix/rpc.sock"}' >/etc/serf@unix/rpc.json
    serf init -cluster=unix; serf init -cluster=next -port=7946; rm -rf /etc/serf@* /var/lib/serf@*`);
  match(output, /^Wrote \/etc\/serf@next/m);
}

async function purges(host: BootedDebian): Promise<void> {
  const handler = '{"events": ["user:deploy"], "command": "true", "retained": true, "files": true}';
  await host.run(`set -e; serf init -cluster=cache
    echo '{"event_handlers": [${handler}]}' >/etc/serf@cache/deploy.json
    cp -a /var/lib/serf@cache /srv/disk; mount --bind /srv/disk /var/lib/serf@cache
    systemctl start serf@cache
    serf rollout -cluster=cache -observe=0 -file=/etc/hosts deploy v1; ls /srv/disk/snapshot.files/* /srv/disk/keyring.json
    mkdir /srv/data; cd /var/lib; rm -rf serf/.npm serf/snapshot.files; ln -s /srv/data serf/snapshot.files
    mkdir serf@cache.bak; touch serf/web.cfg serf@cache.bak/keyring.json /srv/data/$(printf %064d 0)
    ${setService("Nice=1")}`);
  match(
    await host.run("dpkg --purge serf"),
    /^serf: \/var\/lib\/serf was not removed, because it contains files that are not the agent's/m,
  );
  const rest = await host.run(
    `umount /var/lib/serf@cache; rm -r /var/lib/serf@cache; find /srv /var/lib/serf* ${DROP_INS} ! -type d | sort`,
  );
  const expected = [
    `${DROP_INS}/user.conf`,
    `/srv/data/${"0".repeat(64)}`,
    "/var/lib/serf/snapshot.files",
    "/var/lib/serf/web.cfg",
    "/var/lib/serf@cache.bak/keyring.json",
  ];
  equal(rest, `${expected.join("\n")}\n`);
}

async function hasHomeAtOnce(host: BootedDebian): Promise<void> {
  await host.run(`set -e; userdel _serf; rm -r /var/lib/serf /etc/serf*; systemctl mask serf; ${UPGRADE}
    serf init -cluster=web; echo '{"event_handlers": ["${HOME}"]}' >/etc/serf@web/home.json
    mkdir /etc/systemd/system/serf@.service.d; cp /usr/share/serf/serf.service.d/* /etc/systemd/system/serf@.service.d
    systemctl daemon-reload; systemctl start serf@web`);
  equal(await homeOfHandlers(host, "-cluster=web"), "/var/lib/serf");
}
