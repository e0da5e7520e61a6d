/** Backs up two booted hosts with the commands of docs/backup.md, wipes them, and restores them. */
import { equal } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { type CodeBlock, codeBlocks, readDocument } from "../support/documents.ts";
import { deploy, WEB } from "./app_hosts.ts";
import { INSTALL, testServices } from "./service.ts";
import { prepare } from "./tutorial_hosts.ts";

const [BACK_UP, RESTORE_HOST, RESTORE_CLUSTER, ...OTHERS] = codeBlocks(await readDocument("docs/backup.md"))
  .filter(({ notRun }) => !notRun.includes("guides_long_test"));
const ARCHIVE = "/root/serf-*.tar.gz";
const ADD_SHOP = "serf app add shop web=8080/";
const NOTES = "/var/lib/serf/notes";

interface Site {
  /** The first host, whose `retry_join` is empty. It has no application, but keeps a second copy of the files. */
  readonly lb: BootedDebian;
  readonly web1: BootedDebian;
}

testServices("a backup restores one host, or the whole cluster", 2, async (hosts, shared, test) => {
  const [lb, web1] = hosts as [BootedDebian, BootedDebian];
  const site = { lb, web1 };
  equal(OTHERS.length, 0);
  await prepare(hosts, shared);
  await setUp(site);
  await test.step("a backup is private, and the agent rejoins afterwards", () => backsUp(site));
  await test.step("a restore without an archive leaves the agent running", () => needsArchive(web1));
  await test.step("a restored host catches up, and repeats no event", () => restoresHost(site));
  await test.step("the first host rejoins with serf join", () => restoresFirstHost(site));
  await test.step("a restored cluster runs the version in the backup", () => restoresCluster(site));
});

async function setUp(site: Site): Promise<void> {
  const { lb, web1 } = site;
  const handlers = JSON.stringify({ event_handlers: [`user:note=cat >>${NOTES}`] });
  const keeper = JSON.stringify({
    event_handlers: [{ command: "true", events: ["user:shop"], files: true, retained: true }],
  });
  const output = await lb.run(`set -e; ${INSTALL}; serf init -access=group
    echo ${quoted(keeper)} >/etc/serf/keeper.json; systemctl restart serf`);
  await web1.run(`set -e; ${INSTALL}; echo ${quoted(output)} | serf init -join=-
    echo ${quoted(handlers)} >/etc/serf/note.json; systemctl restart serf; ${ADD_SHOP}`);
  await untilJoined(site);
  await deploy(lb, "v1", WEB);
}

async function backsUp(site: Site): Promise<void> {
  for (const host of [site.lb, site.web1]) {
    await host.run(`bash -euc ${quoted(BACK_UP!.text)}`);
    equal(await host.run(`stat -c '%U %a' ${ARCHIVE}`), "root 600\n");
    await untilJoined(site);
  }
}

async function needsArchive(host: BootedDebian): Promise<void> {
  const state = "systemctl show -P InvocationID serf; systemctl is-active serf";
  const before = await host.run(state);
  for (const block of [RESTORE_HOST!, RESTORE_CLUSTER!]) await host.run(`! bash -c ${quoted(block.text)}`);
  equal(await host.run(state), before);
}

async function restoresHost(site: Site): Promise<void> {
  const { lb, web1 } = site;
  await deploy(lb, "v2", WEB);
  await sendNote(site, "old");
  await removeShop(web1);
  await reinstall(web1);
  await restore(web1, RESTORE_HOST!);
  await untilJoined(site);
  await web1.run(ADD_SHOP);
  await untilServes(site, "v2");
  await sendNote(site, "new");
  equal(await web1.run(`cat ${NOTES}`), "new\n");
}

async function restoresFirstHost(site: Site): Promise<void> {
  await reinstall(site.lb);
  await restore(site.lb, RESTORE_HOST!);
  await site.lb.run("serf join 10.0.0.2");
  await untilJoined(site);
  await site.lb.untilSucceeds("serf retained shop | grep -x v2");
}

/** The files of v1 can only come from the backup. */
async function restoresCluster(site: Site): Promise<void> {
  const { lb, web1 } = site;
  await removeShop(web1);
  for (const host of [lb, web1]) await reinstall(host);
  for (const host of [lb, web1]) await restore(host, RESTORE_CLUSTER!);
  await untilJoined(site);
  await web1.run(ADD_SHOP);
  await untilServes(site, "v1");
}

async function removeShop(host: BootedDebian): Promise<void> {
  await host.run("serf app remove shop && rm -r /var/lib/serf-apps && userdel app-shop");
}

/** Leaves the host with a new installation, whose agent has no key. */
async function reinstall(host: BootedDebian): Promise<void> {
  await host.run(`set -e; apt-get purge -y serf; rm -rf /etc/serf /var/lib/serf; ${INSTALL}`);
}

async function restore(host: BootedDebian, { text }: CodeBlock): Promise<void> {
  await host.run(`BACKUP=$(ls ${ARCHIVE}) bash -euc ${quoted(text)}`);
  equal(await host.run("stat -c '%U %a' /var/lib/serf/keyring.json"), "_serf 600\n");
}

async function sendNote({ lb, web1 }: Site, text: string): Promise<void> {
  await lb.run(`serf event -coalesce=false note ${text}`);
  await web1.untilSucceeds(`grep -x ${text} ${NOTES}`);
}

async function untilJoined({ lb, web1 }: Site): Promise<void> {
  for (const host of [lb, web1]) await host.untilSucceeds("test $(serf members -status=alive | wc -l) = 2");
}

async function untilServes({ lb }: Site, version: string): Promise<void> {
  await lb.untilSucceeds(`busybox wget -qO- http://10.0.0.2:8080 | grep -x ${version}`);
  await lb.untilSucceeds("serf members -status=alive -tag shop-web=8080 | grep '^web1 '");
}
