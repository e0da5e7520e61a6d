/** What the tests of `serf app` share. */
import { equal } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { INSTALL } from "./service.ts";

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
