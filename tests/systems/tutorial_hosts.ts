/** The three hosts of docs/tutorial.md. The first line of a block of code names those on which it runs. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { RELEASE } from "../../lib/version.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { sumsOf } from "../../scripts/build/release_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { type CodeBlock, prints } from "../support/documents.ts";
import { downloadWithDependencies } from "./downloads.ts";

const NAMES = ["lb", "web1", "web2"];
/** Each host serves the files of the release to itself. */
const URL = "http://127.0.0.1:8000";
/** Requests the page until the file `stop` exists. */
const LOAD = "until [ -e /root/stop ]; do busybox wget -qO- http://10.0.0.1 || echo failed; sleep 0.02; done";

/** Does what a reader of the tutorial does. */
export class Reader {
  /** What the reader pastes when `serf init` asks. */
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
    const command = `cd /root; URL=${URL} bash -euo pipefail -c ${quoted(text)}`;
    const printed = await host.run(
      text.includes("-join=-") ? atTerminal(command, "secret", this.secret) : command,
    );
    ok(output === undefined || prints(printed, output), `line ${line} on ${name}:\n${printed}`);
    this.secret = /^serf2:\S*/m.exec(printed)?.[0] ?? this.secret;
  }
}

/** Runs a command at a terminal, at which the user types one line when it asks. */
export function atTerminal(command: string, question: string, line: string): string {
  return `rm -f /root/screen; { until grep -qs ${
    quoted(question)
  } /root/screen; do sleep 0.2; done; echo ${line}
    until grep -qs '^end' /root/screen; do sleep 0.2; done; } |
    script -qfec ${quoted(`${command}\ncode=$?; echo; echo end; exit $code`)} /root/screen`;
}

/** Shell commands that make the archive of the tutorial for a version, as `/root/app.tar.gz`. */
export function build(version: string): string {
  return `cd /root; echo 'build: echo "${version} on $(hostname)" >index.html; touch health' >Procfile
    echo 'web: ./busybox httpd -f -p $PORT' >>Procfile; tar -czf app.tar.gz Procfile -C /bin busybox`;
}

/** Copies a small text file to the same path, or to another one. */
export async function copy(path: string, from: BootedDebian, to: BootedDebian, target = path): Promise<void> {
  await to.run(`printf %s ${quoted(await from.run(`cat ${path}`))} >${target}`);
}

export function hostsOf({ text }: CodeBlock): string[] {
  return /^# on (.*)\n/.exec(text)![1]!.split(/, | and /);
}

/** Gives the hosts their names, their network and the package. They reach no package server, so others come too. */
export async function prepare(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  await downloadWithDependencies("busybox cron curl openssh-server", `${shared}/others`);
  await hosts[0]!.connect(hosts.slice(1));
  for (const [index, host] of hosts.entries()) {
    await host.run(`set -e
      hostname ${NAMES[index]}; hostname >/etc/hostname; echo 127.0.1.1 ${NAMES[index]} >>/etc/hosts
      rm -r /var/lib/apt/lists/*
      DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/others/*.deb
      cp /shared/ours.deb /root/serf_${RELEASE}_amd64.deb`);
  }
}

/** Lets each host download `install.sh` and the package, until it reboots. */
export async function serveRelease(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  const files = new Map([
    [`serf_${RELEASE}_amd64.deb`, await Deno.readFile(`${shared}/ours.deb`)],
    ["install.sh", await installScript(ROOT, RELEASE, URL)],
  ]);
  await Deno.mkdir(`${shared}/release`);
  for (const [name, bytes] of files) await Deno.writeFile(`${shared}/release/${name}`, bytes);
  await Deno.writeTextFile(`${shared}/release/SHA256SUMS`, sumsOf(files));
  for (const host of hosts) await host.run("busybox httpd -p 127.0.0.1:8000 -h /shared/release");
}

export async function untilServed(lb: BootedDebian, ...pages: string[]): Promise<void> {
  const seen = new Set<string>();
  await eventually(`HAProxy serves ${pages}`, PATIENCE_MS, async () => {
    const { code, stdout } = await lb.try("busybox wget -qO- http://10.0.0.1");
    if (code === 0) seen.add(stdout.trim());
    return seen.size >= pages.length;
  });
  deepEqual([...seen].sort(), pages);
}

/**
 * Sends requests during `work`, and then until both web servers have answered with `version`. None may fail.
 * @returns the different answers.
 */
export async function underLoad(
  lb: BootedDebian,
  version: string,
  work: () => Promise<unknown>,
): Promise<string> {
  await lb.run(`rm -f /root/stop /root/pages
    systemd-run --quiet --unit=load -p StandardOutput=file:/root/pages sh -c ${quoted(LOAD)}`);
  await lb.untilSucceeds("test -s /root/pages");
  await work();
  const count = Number(await lb.run("wc -l </root/pages"));
  for (const name of ["web1", "web2"]) {
    await lb.untilSucceeds(`tail -n +${count + 1} /root/pages | grep -x '${version} on ${name}'`);
  }
  await lb.untilSucceeds("touch /root/stop; ! systemctl is-active load");
  const pages = await lb.run("sort -u /root/pages");
  match(pages, /^(?:\S+ on web\d\n)+$/);
  return pages;
}
