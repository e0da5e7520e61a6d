/** Runs the blocks of docs/tutorial.md in three booted Debians, each on the hosts that its first line names. */
import { eventually, PATIENCE_MS } from "../../lab/agents.ts";
import { RELEASE } from "../../lib/version.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { example } from "../support/discovery_examples.ts";
import { type CodeBlock, codeBlocks, prints, readDocument } from "../support/documents.ts";
import { downloadPackage, testServices } from "./service.ts";

const BLOCKS = codeBlocks(await readDocument("docs/tutorial.md"));
const NAMES = ["lb", "web1", "web2"];

/** Requests the page until the file `stop` exists. */
const LOAD = "until [ -e /root/stop ]; do busybox wget -qO- http://10.0.0.1 || echo failed; sleep 0.02; done";

Deno.test("the tutorial has the configurations of discovery.md and deploy.md", async () => {
  const tutorial = BLOCKS.map(({ text }) => text).join("");
  const [check, dns] = codeBlocks(await readDocument("docs/discovery.md")).filter(({ language }) =>
    language === "json"
  );
  const handler = /"events": .*\}\]/.exec(await readDocument("docs/deploy.md"))![0];
  for (const text of [example("haproxy"), check!.text.trim().slice(2, -2), dns!.text.trim(), handler]) {
    ok(tutorial.includes(text), text);
  }
});

testServices(
  "the tutorial leads from three new hosts to a roll-out behind HAProxy",
  3,
  async (hosts, shared) => {
    const [lb, , web2] = hosts as [BootedDebian, BootedDebian, BootedDebian];
    const reader = new Reader(hosts);
    await prepare(hosts, shared);
    for (const block of BLOCKS.slice(0, -1)) await reader.follow(block);
    await untilServed(lb, "v1 on web1", "v1 on web2");

    await lb.run(`systemd-run --quiet --unit=load -p StandardOutput=file:/root/pages sh -c ${quoted(LOAD)}`);
    await reader.follow(BLOCKS.at(-1)!);
    await lb.untilSucceeds("grep -qx 'v2 on web1' /root/pages && grep -qx 'v2 on web2' /root/pages");
    await lb.run("touch /root/stop");
    await lb.untilSucceeds("! systemctl is-active load");
    const pages = await lb.run("sort -u /root/pages");
    match(pages, /^(?:v1 on web\d\n)+v2 on web1\nv2 on web2\n$/);

    await rebuild(web2);
    reader.secret = (await lb.run("serf init -print")).trim();
    for (const block of BLOCKS.filter((each) => hostsOf(each).includes("web2"))) {
      await reader.runOn(
        "web2",
        block,
      );
    }
    await untilServed(lb, "v2 on web1", "v2 on web2");
  },
);

/** Does what a reader of the tutorial does. */
class Reader {
  /** The standard input of each block. */
  secret = "";
  readonly #hosts: readonly BootedDebian[];

  constructor(hosts: readonly BootedDebian[]) {
    this.#hosts = hosts;
  }

  async follow(block: CodeBlock): Promise<void> {
    for (const name of hostsOf(block)) await this.runOn(name, block);
  }

  async runOn(name: string, { line, text, output }: CodeBlock): Promise<void> {
    const host = this.#hosts[NAMES.indexOf(name)]!;
    const printed = await host.run(`cd /root; echo ${quoted(this.secret)} | bash -euc ${quoted(text)}`);
    ok(output === undefined || prints(printed, output), `line ${line} on ${name}:\n${printed}`);
    this.secret = /^serf1:.*/m.exec(printed)?.[0] ?? this.secret;
  }
}

function hostsOf({ text }: CodeBlock): string[] {
  return /^# on (.*)\n/.exec(text)![1]!.split(/, | and /);
}

/** Gives the hosts their names, their network and the package. They reach no package server, so BusyBox comes too. */
async function prepare(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  await downloadPackage("busybox", `${shared}/busybox.deb`);
  await hosts[0]!.connect(hosts.slice(1));
  for (const [index, host] of hosts.entries()) {
    await host.run(`set -e
      hostname ${NAMES[index]}; echo 127.0.1.1 ${NAMES[index]} >>/etc/hosts
      rm -r /var/lib/apt/lists/*
      dpkg -i /shared/busybox.deb
      cp /shared/ours.deb /root/serf_${RELEASE}_amd64.deb`);
  }
}

/** Makes a web server a new host, which has never seen a roll-out. */
async function rebuild(host: BootedDebian): Promise<void> {
  await host.run("apt-get purge -y serf && systemctl disable --now web && rm -r /etc/serf /srv/web");
  equal(await host.run("ls /var/lib | grep serf || true"), "");
}

async function untilServed(lb: BootedDebian, ...pages: string[]): Promise<void> {
  const seen = new Set<string>();
  await eventually(`HAProxy serves ${pages}`, PATIENCE_MS, async () => {
    const { code, stdout } = await lb.try("busybox wget -qO- http://10.0.0.1");
    if (code === 0) seen.add(stdout.trim());
    return seen.size >= pages.length;
  });
  deepEqual([...seen].sort(), pages);
}
