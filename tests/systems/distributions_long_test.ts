/** What other distributions do differently, reproduced in a booted Debian. */
import { equal, match, notEqual } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { INSTALL, testServices } from "./service.ts";
import { downloadWithDependencies } from "./downloads.ts";

const AGENTS = "systemctl show -P InvocationID serf serf@cache";
const DROP_IN = "/etc/systemd/system/serf.service.d/test.conf";

testServices(
  "the service works with the tools and settings of other distributions",
  1,
  async ([host], shared) => {
    await downloadWithDependencies("needrestart", `${shared}/others`);
    await host!.run(`set -e; echo 127.0.1.1 $(hostname) >>/etc/hosts; ${INSTALL}; useradd -G serf alice
    mkdir /etc/systemd/system/serf.service.d`);
    for (const check of [missingCredential, mkdirWithoutSetgid, wrongGroup, needrestart]) await check(host!);
  },
);

/** systemd 239 ignores the drop-in of the recipe. */
async function missingCredential(host: BootedDebian): Promise<void> {
  const [unit, config] = codeBlocks(await readDocument("docs/tokens.md")).filter(({ text }) =>
    /credential/i.test(text)
  );
  await host.run(`serf keygen >/etc/serf/encrypt_key; echo ${quoted(config!.text)} >/etc/serf/key.json`);
  notEqual((await host.try("systemctl restart serf")).code, 0);
  await host.untilSucceeds("journalctl -u serf | grep 'encrypt_key: no such file'");
  match((await host.try("serf info")).stdout, /connection refused/);
  await host.run(`set -e; echo ${quoted(unit!.text)} >${DROP_IN}
    systemctl daemon-reload; systemctl restart serf; systemctl reload serf; serf validate /etc/serf`);
  match(await host.run("serf info"), /encrypted = true/);
  await host.run(`rm ${DROP_IN} /etc/serf/key.json; systemctl daemon-reload; systemctl restart serf`);
}

/** The mkdir of uutils, in Ubuntu 26.04, drops the setgid bit of `-m`. This one comes first in the path of services. */
async function mkdirWithoutSetgid(host: BootedDebian): Promise<void> {
  const mkdir =
    '#!/bin/sh\n/usr/bin/mkdir "$@" && for last; do :; done && chmod g-s "$last" && touch /root/used';
  await host.run(`set -e; serf init -access=group
    echo ${quoted(mkdir)} >/usr/local/bin/mkdir; chmod 755 /usr/local/bin/mkdir
    systemctl restart serf; rm /root/used`);
  await host.run("runuser -u alice -- serf event deploy");

  // The agent's user could put a link in the place of the new directory.
  await host.run(`set -e; printf '#!/bin/sh\\nln -s /srv write' >/usr/local/bin/mkdir
    systemctl restart serf || true; systemctl stop serf; rm /usr/local/bin/mkdir`);
  equal(await host.run("stat -c '%U %G %a' /srv"), "root root 755\n");
}

async function wrongGroup(host: BootedDebian): Promise<void> {
  await host.run(`printf '[Service]\\nExecStartPre=+/bin/chmod g-s /run/serf/write\\n' >${DROP_IN}
    systemctl daemon-reload; systemctl restart serf`);
  match((await host.run("serf doctor")).replace(/\s+/g, " "), /the token file belongs to a different group/);
  await host.untilSucceeds("journalctl -u serf | grep 'the group that owns /run/serf/write cannot deploy'");
  await host.run(
    `rm ${DROP_IN}; systemctl daemon-reload; systemctl restart serf; ! serf doctor | grep token`,
  );
}

/** Ubuntu Server runs it after each call of apt, in the mode that restarts services. */
async function needrestart(host: BootedDebian): Promise<void> {
  await host.run(`set -e; rm -r /var/lib/apt/lists/*
    DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/others/*.deb
    serf init -cluster=cache; systemctl start serf@cache
    cp /usr/bin/serf /usr/bin/serf.new; mv /usr/bin/serf.new /usr/bin/serf`);
  const before = await host.run(AGENTS);
  await host.run("needrestart -l -r a");
  equal(await host.run(AGENTS), before);
  await host.run("rm /etc/needrestart/conf.d/serf.conf; needrestart -l -r a");
  notEqual(await host.run(AGENTS), before, "without our file, it restarts the agents");
}
