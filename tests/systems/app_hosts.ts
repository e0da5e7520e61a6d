/** What the tests of `serf app` share. */
import { equal, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { INSTALL, testServices } from "./service.ts";
import { downloadWithDependencies } from "./downloads.ts";

export const ROOT = "/var/lib/serf-apps/shop";
export const ROLLOUT = "cd /root; serf rollout -retain -observe=0 -file=app.tar.gz";
export const WEB = "web: busybox httpd -f -p $PORT\n";
export const WORKER = "worker: sleep infinity\n";

type Step = (host: BootedDebian, shared: string) => Promise<void>;

/** Registers a test whose steps share one host, which has busybox. */
export function testHost(name: string, ...steps: Step[]): void {
  testServices(name, 1, async ([host], shared, test) => {
    await installing("busybox")(host, shared);
    const results = [];
    for (const step of steps) results.push(await test.step(step.name || "setup", () => step(host, shared)));
    ok(!results.includes(false), "a step has failed");
  });
}

/** A step that installs packages of Debian. */
export function installing(names: string): Step {
  return async (host, shared) => {
    const folder = crypto.randomUUID();
    await downloadWithDependencies(names, `${shared}/${folder}`);
    await host.run(
      `rm -rf /var/lib/apt/lists/*; DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/${folder}/*.deb`,
    );
  };
}

export async function addShop(host: BootedDebian): Promise<void> {
  await startStrictAgent(host, "serf init -access=group");
  await host.run("umask 077; serf app add shop web=8080/ worker");
}

/** Its page is its version. @returns the output of the rollout. */
export async function deploy(
  host: BootedDebian,
  version: string,
  Procfile: string,
  flags = "",
): Promise<string> {
  await pack(host, { Procfile, "index.html": version });
  return await host.run(`${ROLLOUT} ${flags} shop ${version}`);
}

/** Installs the agent with `10-strict.conf`, and runs `serf init`. @returns the output of `init`. */
export async function startStrictAgent(host: BootedDebian, init: string): Promise<string> {
  await host.run(`${INSTALL} &&
    install -D -m 644 -t /etc/systemd/system/serf.service.d $(dpkg -L serf | grep -m 1 10-strict.conf)`);
  return await host.run(`${init} && systemctl daemon-reload && systemctl restart serf`);
}

/** Makes `/root/app.tar.gz`. @param edit a command that changes the content first. */
export async function pack(host: BootedDebian, files: Record<string, string>, edit = "true"): Promise<void> {
  const writes = Object.entries(files).map(([name, text]) => `printf %s ${quoted(text)} >${name}`);
  await host.run(`set -e; rm -rf /root/source; mkdir -p /root/source/static; cd /root/source
    ${writes.join("\n")}
    ${edit}
    tar -czf ../app.tar.gz .`);
}

/** Runs a command that must end with the exit code 1. @returns its output. */
export async function failure(host: BootedDebian, command: string): Promise<string> {
  const { code, stdout } = await host.try(command);
  equal(code, 1, `${command}\n${stdout}`);
  return stdout;
}
