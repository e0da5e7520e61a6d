/** The recipes of docs/provisioning.md for Ansible, cloud-init and images, with the manual's own text. */
import { equal, match, notEqual } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { INSTALL, testServices } from "./service.ts";
import { downloadWithDependencies } from "./downloads.ts";

const BLOCKS = codeBlocks(await readDocument("docs/provisioning.md"));
const DROP_IN = "/etc/systemd/system/serf.service.d/test.conf";
const SEED = "/var/lib/cloud/seed/nocloud";
/** With this single source, cloud-init reads only the local seed, and asks no metadata service. */
const CLOUD_CONFIG = "datasource_list: [NoCloud]\nnetwork: { config: disabled }";
/** Leaves the host as the package has made it: with an enabled agent that has no key. */
const RESET = `systemctl stop serf; rm -rf /etc/serf/*.json /var/lib/serf/* ${DROP_IN}
  systemctl daemon-reload; systemctl enable --now serf`;

interface Site {
  readonly first: BootedDebian;
  /** The host on which the recipes run. */
  readonly host: BootedDebian;
  readonly secret: string;
}

testServices("the recipes for automated setup add hosts to the cluster", 2, async (hosts, shared, test) => {
  const [first, host] = hosts as [BootedDebian, BootedDebian];
  await downloadWithDependencies("ansible-core cloud-init", `${shared}/others`);
  await first.connect([host]);
  const output = await first.run(`set -e; hostname first; ${INSTALL}; serf init; systemctl restart serf`);
  await host.run(`set -e; hostname web; rm -r /var/lib/apt/lists/*; ${INSTALL}
    mkdir -p /etc/cloud/cloud.cfg.d; echo ${quoted(CLOUD_CONFIG)} >/etc/cloud/cloud.cfg.d/99-test.cfg
    DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/others/*.deb`);
  const site = { first, host, secret: /^serf2:.*/m.exec(output)![0] };
  await test.step("Ansible repeats a restart that has failed", () => ansible(site));
  await test.step("cloud-init fails with a damaged join secret, and joins with a valid one", () =>
    cloudInit(site));
  await test.step("the clone of an image is a new member, with the same services", () => image(site));
});

function recipe(word: string): string {
  return BLOCKS.find(({ text }) => text.includes(word))!.text;
}

async function reboot(host: BootedDebian): Promise<void> {
  await host.try("systemctl reboot");
  await host.untilRebooting();
  await host.bootAgain();
}

function untilMember({ first }: Site, name: string): Promise<void> {
  return first.untilSucceeds(`serf members -status=alive -tag role=web | grep '^${name} '`);
}

/** Ansible runs on the host itself. */
async function ansible(site: Site): Promise<void> {
  const { host, secret } = site;
  const playbook = "[{ hosts: all, gather_facts: false, tasks: [{ import_tasks: tasks.yml }] }]";
  const play =
    `cd /root; LC_ALL=C.UTF-8 ansible-playbook -i localhost, -c local -e serf_secret=${secret} site.yml | cat`;
  await host.run(
    `set -e; cd /root; echo ${quoted(playbook)} >site.yml; echo ${quoted(recipe("ansible."))} >tasks.yml
    mkdir -p $(dirname ${DROP_IN}); printf '[Unit]\\nRefuseManualStop=yes\\n' >${DROP_IN}; systemctl daemon-reload`,
  );
  match(await host.run(play), /changed=1 .* failed=1/);
  match(await host.run(`rm ${DROP_IN}; systemctl daemon-reload; ${play}`), /changed=1 .* failed=0/);
  await untilMember(site, "web");
  match(await host.run(play), /changed=0 .* failed=0/);
}

/** @returns the status of cloud-init. */
async function bootInstance(host: BootedDebian, name: string, secret: string): Promise<string> {
  const userData = recipe("#cloud-config").replace("serf2:...", secret);
  await host.run(`set -e; ${RESET}; mkdir -p ${SEED}; cd ${SEED}; echo ${quoted(userData)} >user-data
    echo '{ instance-id: ${name}, local-hostname: ${name} }' >meta-data; echo ${name} >/etc/hostname`);
  await reboot(host);
  const { stdout } = await host.try("cloud-init status --wait --long");
  match(stdout, /DataSourceNoCloud/);
  await host.run("test ! -e /run/serf-secret");
  return /status: (\w+)/.exec(stdout)![1]!;
}

async function cloudInit(site: Site): Promise<void> {
  const { host, secret } = site;
  const state = "systemctl is-active serf; systemctl is-enabled serf; true";
  equal(await bootInstance(host, "damaged", secret.slice(0, -1)), "error");
  equal(await host.run(state), "inactive\ndisabled\n");
  equal(await bootInstance(host, "instance", secret), "done");
  equal(await host.run(state), "active\nenabled\n");
  await untilMember(site, "instance");
}

/** The member is in a named cluster, and its plain service is disabled. A reboot under another name makes it the clone. */
async function image({ first, host }: Site): Promise<void> {
  const handler = '{"event_handlers": ["user:note=cat >>/var/lib/serf@app/notes"]}';
  const output = await first.run("serf init -cluster=app && systemctl start serf@app");
  await host.run(`set -e; touch /etc/cloud/cloud-init.disabled; ${RESET}; systemctl disable --now serf
    echo ${quoted(output)} | serf init -join=- -tag role=web; echo '${handler}' >/etc/serf@app/note.json
    systemctl enable --now serf@app`);
  const note = async (text: string) =>
    await first.run(`serf event -cluster=app -coalesce=false note ${text}`);
  await first.untilSucceeds("serf members -cluster=app -status=alive -tag role=web | grep .");
  await note("before");
  await host.untilSucceeds("grep before /var/lib/serf@app/notes");
  const id = await host.run("cat /etc/machine-id");

  await host.run(`set -e\n${recipe("machine-id")}\necho clone >/etc/hostname`);
  await note("old");
  await reboot(host);
  notEqual(await host.run("cat /etc/machine-id"), id);
  equal((await host.try("systemctl is-enabled serf")).stdout, "disabled\n");
  await first.untilSucceeds("serf members -cluster=app -status=alive | grep '^clone '");
  await note("new");
  await host.untilSucceeds("grep new /var/lib/serf@app/notes");
  equal(await host.run("cat /var/lib/serf@app/notes"), "before\nnew\n");
}
