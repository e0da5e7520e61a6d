/**
 * Follows several guides in a row on the same hosts: install, apps, signing, and backup and restore. Each guide has its own
 * test, which cannot notice that one guide undoes the work of another.
 */
import { equal, match } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { pack, ROOT, WEB } from "./app_hosts.ts";
import { testServices } from "./service.ts";
import { copy, prepare, Reader } from "./tutorial_hosts.ts";

/** Each process records the data that it finds when it starts, which it can do only if it owns the file. */
const RECORD = 'echo "$(cat "$DATA_DIR/uploads/photo")" >>"$DATA_DIR/uploads/seen"';
const PROCFILE = `web: ${RECORD}; exec busybox httpd -f -p $PORT\nworker: ${RECORD}; exec sleep infinity\n`;
const ROLLOUT = "cd /root; serf rollout -observe=0 -batch=2 -file=app.tar.gz";
const AWAITS_FILES = `serf doctor -format=json | grep -F "Restore an application's only host"`;

testServices("the guides work one after another on the same hosts", 3, async (hosts, shared, test) => {
  await prepare(hosts, shared);
  const [lb, ...webs] = hosts;
  const site = { hosts, lb, webs, reader: new Reader(hosts) };
  const wholeCluster = [install, addApplications, sign, backUp, loseAllHosts, restore, rollBack];
  const onlyHost = [restoreOnlyHost, restoreAfterRollback, restoreAfterSecretRollback];
  for (const step of [...wholeCluster, ...onlyHost]) {
    if (!await test.step(step.name, () => step(site))) throw new Error(`${step.name} has failed`);
  }
});

/** The first block of a page that contains this text. */
async function block(page: string, part: string) {
  return codeBlocks(await readDocument(`docs/${page}.md`)).find(({ text }) => text.includes(part));
}

async function runBlock(host, page: string, part: string, variables = ""): Promise<string> {
  return await host.run(`cd /root; ${variables} bash -euc ${quoted((await block(page, part)).text)}`);
}

async function expectVersion({ lb, webs }, version: string, page: string): Promise<void> {
  await lb.untilSucceeds(
    `test $(serf app status shop | grep -cE ' ${version} +ok +(web|worker) +passing$') = 4`,
  );
  for (const host of webs) {
    equal(await host.run("busybox wget -qO- http://127.0.0.1:8080"), page);
    equal(await host.run("serf app run shop printenv DATABASE_PASSWORD"), "s3cret#1\n");
    await host.run("pgrep -u app-shop -xf 'sleep infinity'");
  }
}

async function install({ hosts, lb, webs }) {
  for (const host of hosts) await runBlock(host, "install", "apt-get install ./serf_");
  match(await lb.run("dpkg -s serf"), /^Recommends: openssh-client$/m);
  const [first, others] = (await block("service", "serf init")).text.split("\n");
  const [secret] = /^serf\d:.*/m.exec(await lb.run(first));
  for (const host of webs) match(await host.run(`echo ${secret} | ${others}`), /accepts the key/);
  await lb.untilSucceeds("serf status | grep '3 members: 3 alive'");
}

/** The blog's version is not retained. */
async function addApplications({ lb, webs, reader }) {
  await reader.follow(await block("apps", "serf app add shop"));
  await reader.runOn("web1", await block("apps", "serf app add blog"));
  for (const host of webs) {
    await host.run(
      `cd ${ROOT}/data; runuser -u app-shop -- sh -ec 'umask 077; mkdir uploads; hostname >uploads/photo'`,
    );
  }
  await pack(lb, { Procfile: WEB, health: "", "index.html": "blog" });
  await lb.run(`${ROLLOUT} blog b1`);
  await pack(lb, { Procfile: PROCFILE, health: "", "index.html": "first" });
  await reader.follow(await block("apps", "DATABASE_PASSWORD"));
  await reader.follow(await block("apps", "serf app restart"));
}

async function signAs(host, version: string, part: string): Promise<void> {
  await host.run(`set -e; cd /root; ${(await block("signing", part)).text.replace("v4", version)}`);
}

async function sign(site) {
  const { lb, webs, reader } = site;
  await lb.run(`cd /root; ssh-keygen -q -t ed25519 -N '' -f key; echo "release $(cat key.pub)" >signers`);
  for (const host of webs) await copy("/root/signers", lb, host, "/etc/serf/signers");
  await reader.follow(await block("signing", "serf app add"));
  await signAs(lb, "v1", "# on your laptop");
  await signAs(lb, "v1", "-retain -file=serf.sig");
  await pack(lb, { Procfile: PROCFILE, health: "", "index.html": "second" });
  await signAs(lb, "v2", "# on your laptop");
  await lb.run(`${ROLLOUT} -retain -keep-files -file=serf.sig shop v2 && serf app restart -node=web2 shop`);
  await expectVersion(site, "v2", "second");
}

/** One host keeps its data on another disk, behind a link. */
async function backUp({ hosts, webs }) {
  await webs[1].run(`mv ${ROOT}/data /srv/data && ln -s /srv/data ${ROOT}/data`);
  for (const host of hosts) await runBlock(host, "backup", 'tar -czf "$BACKUP"');
  for (const host of webs) {
    await host.run(`: >${ROOT}/data/uploads/seen; ln -s /etc/serf ${ROOT}/data/link`);
    await runBlock(host, "backup", 'tar -czf "$DATA_BACKUP"');
  }
}

/** Another account takes the application's user ID, as can happen on a new host. */
async function loseAllHosts({ hosts, webs }) {
  await webs[1].run("rm -r /srv/data");
  await webs[0].run("serf app remove blog && userdel app-blog");
  for (const host of webs) {
    await host.run(`set -e; id=$(id -u app-shop); serf app remove shop; rm -r /var/lib/serf-apps
      userdel app-shop; useradd --system --uid $id other`);
  }
  for (const host of hosts) {
    await host.run("apt-get purge -y serf && rm -rf /etc/serf /var/lib/serf");
    await runBlock(host, "install", "apt-get install ./serf_");
  }
}

async function restore(site) {
  const { hosts, lb, webs } = site;
  for (const host of hosts) {
    await runBlock(host, "backup", "etc/serf var/lib/serf &&", "BACKUP=$(ls serf-*.tar.gz)");
  }
  await lb.untilSucceeds("serf status | grep '3 members: 3 alive'");
  for (const host of webs) {
    const output = await runBlock(
      host,
      "backup",
      "serf app add",
      "umask 077; DATA_BACKUP=$(ls shop-data-*)",
    );
    match(output, /runs shop-web and shop-worker [^]* install the retained one[^]* only versions signed/);
  }
  await expectVersion(site, "v2", "second");
  for (const host of webs) {
    equal(await host.run(`cat ${ROOT}/data/uploads/seen`), await host.run("hostname; hostname"));
    equal(await host.run(`find ${ROOT} ! -user app-shop; find /etc/serf -user app-shop`), "");
  }
  await lb.run(/To reinstall the last one: (.*)/.exec(await webs[0].run("serf app add blog"))[1]);
  equal(await webs[0].run("busybox wget -qO- http://127.0.0.1:8081"), "blog");
}

async function rollBack(site) {
  match(await site.lb.run("serf rollback -observe=0 shop"), /^Done: 2 ok\. Retained$/m);
  await expectVersion(site, "v1", "first");
}

/** Only web1 runs the blog. */
async function restoreOnlyHost(site) {
  await deployBlog(site, "b2", "two");
  await backUpOnlyHost(site);
  await replaceOnlyHost(site);
  await expectBlog(site, "b2", "two");
  await expectVersion(site, "v1", "first");
}

/** The shop, which also runs on web2, gets a new version after the backup and must keep it. */
async function restoreAfterRollback(site) {
  const { lb } = site;
  await backUpOnlyHost(site);
  await pack(lb, { Procfile: PROCFILE, health: "", "index.html": "third" });
  await signAs(lb, "v3", "# on your laptop");
  await lb.run(`${ROLLOUT} -retain -keep-files -file=serf.sig shop v3`);
  await deployBlog(site, "b3", "three");
  await lb.run("serf rollback -observe=0 blog");
  await replaceOnlyHost(site);
  await restoreRecords(site);
  await chooseVersion(site, "rollout", "b2");
  await expectBlog(site, "b2", "two");
  await expectVersion(site, "v3", "third");
}

/** The backup has two sets of files for one payload, and cannot show that the newer one was rolled back. */
async function restoreAfterSecretRollback(site) {
  const { lb } = site;
  await deployBlog(site, "b2", "wrong");
  await backUpOnlyHost(site);
  await lb.run("serf rollback -observe=0 blog");
  await replaceOnlyHost(site);
  await restoreRecords(site);
  const [_newer, older] = (await lb.run("serf deployed -history blog")).match(/b2@\w+/g);
  await chooseVersion(site, "rollback", older);
  await expectBlog(site, "b2", "two");
  await expectVersion(site, "v3", "third");
}

async function deployBlog({ lb }, version: string, secret: string): Promise<void> {
  await pack(lb, { Procfile: WEB, health: "", "index.html": version });
  await lb.run(`mkdir -p /root/blog; echo SECRET=${secret} >/root/blog/.env`);
  await lb.run(`${ROLLOUT} -retain -file=blog/.env blog ${version}`);
}

async function expectBlog({ lb, webs: [host] }, version: string, secret: string): Promise<void> {
  await lb.untilSucceeds(`serf app status blog | grep -E 'web1 +${version}(@\\w+)? +ok +web +passing'`);
  equal(await host.run("busybox wget -qO- http://127.0.0.1:8081"), version);
  equal(await host.run("serf app run blog printenv SECRET"), `${secret}\n`);
  await lb.untilSucceeds("! serf doctor -format=json | grep files-missing");
}

async function backUpOnlyHost({ webs: [host] }): Promise<void> {
  await host.run("rm /root/serf-*.tar.gz");
  await runBlock(host, "backup", 'tar -czf "$BACKUP"');
}

/** Wipes web1, gives it a new machine ID, and restores it from its backup. */
async function replaceOnlyHost({ lb, webs: [host] }): Promise<void> {
  await host.run(
    `set -e; systemctl stop serf; serf app remove blog; serf app remove shop; apt-get purge -y serf
    rm -rf /etc/serf /var/lib/serf /var/lib/serf-apps
    id=$(mktemp -p /run); systemd-id128 new >$id; chmod 444 $id; mount --bind $id /etc/machine-id`,
  );
  await lb.run("rm -rf /var/lib/serf/snapshot.files; systemctl restart serf");
  await runBlock(host, "install", "apt-get install ./serf_");
  const backup = "BACKUP=$(ls serf-*.tar.gz)";
  await runBlock(host, "backup", "var/lib/serf/keyring.json &&", backup);
  await host.run("serf app add blog && serf app add shop");
  await lb.untilSucceeds(AWAITS_FILES);
  await lb.untilSucceeds("serf app status shop | grep -E 'web1 .* ok +web +passing'");
  await runBlock(host, "backup", "var/lib/serf/snapshot.files", backup);
}

async function restoreRecords({ lb, webs: [host] }): Promise<void> {
  await lb.untilSucceeds(AWAITS_FILES);
  await lb.untilSucceeds("serf app status shop | grep -E 'web1 .* ok +web +passing'");
  await runBlock(
    host,
    "backup",
    "snapshot.deployed var/lib/serf/snapshot.extra",
    "BACKUP=$(ls serf-*.tar.gz)",
  );
  await host.run("serf app add blog");
}

/** Runs a command from the guide's table, after checking that the host did not guess a version. */
async function chooseVersion({ lb, webs: [host] }, command: string, version: string): Promise<void> {
  await lb.untilSucceeds(AWAITS_FILES);
  await host.run("test ! -e /var/lib/serf-apps/blog/current");
  const [line] = new RegExp(`serf ${command}.*(?= shop VERSION)`).exec(await readDocument("docs/backup.md"));
  match(await lb.run(`${line} blog ${version}`), /^Done: 1 ok\. Retained$/m);
}
