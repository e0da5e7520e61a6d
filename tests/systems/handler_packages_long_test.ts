/** Event handlers that install or remove the package of their own agent, or start other programs. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { RELEASE } from "../../lib/version.ts";
import { INSTALL, packReleased, testServices } from "./service.ts";

const AGENT = "systemctl show -P MainPID serf";
const DPKG = "sudo dpkg -i /shared/ours.deb";

testServices(
  "handlers upgrade the package, start programs, and remove the package",
  1,
  async ([host], shared) => {
    const debian = host!;
    await packReleased(`${shared}/released.deb`);
    await debian.run(`set -e
    echo 127.0.1.1 $(hostname) >>/etc/hosts
    dpkg -i /shared/released.deb
    echo '_serf ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/serf
    echo '{"event_handlers": ["user:work=sh -e /etc/serf/work"]}' >/etc/serf/serf.json
    systemctl restart serf`);
    await restartsOnce(debian, `sudo ${INSTALL}`);
    match(await debian.run("serf status"), new RegExp(RELEASE));
    equal(await debian.run("systemctl show -P OOMPolicy serf"), "continue\n");
    await restartsOnce(debian, `${DPKG}; ${DPKG}`);
    await restartsOnce(debian, DPKG, "sudo systemctl restart --no-block serf");
    await finishesDuringStop(debian);
    await keepsAgentWithFault(debian);
    await endsBackgroundPrograms(debian);
    await leavesAfterRemoval(debian);
  },
);

/** Runs a handler, which pauses between two commands. The agent must be undisturbed during this pause. */
async function handle(debian: BootedDebian, first: string, last = ""): Promise<void> {
  const agent = await debian.run(AGENT);
  const script =
    `${first}\ntouch /tmp/paused; while [ -e /tmp/paused ]; do sleep 0.1; done\n${last}\ntouch /tmp/ended`;
  await debian.run(`echo ${quoted(script)} >/etc/serf/work && serf event -coalesce=false work`);
  await debian.untilSucceeds("test -e /tmp/paused");
  equal(await debian.run(`sleep 1; systemctl is-active serf; ${AGENT}; dpkg --audit`), `active\n${agent}`);
  await debian.run("rm /tmp/paused");
  await debian.untilSucceeds("rm /tmp/ended");
  await debian.untilSucceeds("! systemctl list-units 'serf-*' | grep Delayed");
}

async function restartsOnce(debian: BootedDebian, first: string, last = ""): Promise<void> {
  const starts = async () =>
    Number(await debian.run("journalctl --sync; journalctl -u serf | grep -c 'Starting serf.service'"));
  const before = await starts();
  await handle(debian, first, last);
  await debian.untilService("active");
  equal(await starts(), before + 1);
}

/** The agent waits for the handler, so dpkg must not wait for the agent. */
async function finishesDuringStop(debian: BootedDebian): Promise<void> {
  const script = `sudo systemctl stop --no-block serf; ${DPKG}; touch /tmp/ended`;
  await debian.run(`echo ${quoted(script)} >/etc/serf/work && serf event -coalesce=false work`);
  await debian.untilSucceeds("rm /tmp/ended");
  await debian.untilSucceeds("! systemctl list-units 'serf-*' | grep Delayed");
  await debian.untilService("inactive");
  await debian.run("systemctl start serf");
}

async function keepsAgentWithFault(debian: BootedDebian): Promise<void> {
  const agent = await debian.run(AGENT);
  await handle(debian, DPKG, `echo '{"retry_jion": []}' | sudo tee /etc/serf/more.json`);
  equal(await debian.run(AGENT), agent);
  await debian.untilSucceeds("journalctl | grep 'retry_jion: unknown key'");
  await debian.run("rm /etc/serf/more.json");
}

/** As docs/reference/event-rules.md says. */
async function endsBackgroundPrograms(debian: BootedDebian): Promise<void> {
  await handle(debian, "sudo systemd-run sleep 1001; setsid nohup sleep 1002 >/dev/null 2>&1 &");
  ok((await debian.run("ps -o args= -C sleep")).includes("1002"));
  await debian.run("systemctl restart serf");
  match(await debian.run("ps -o args= -C sleep"), /^\S*sleep 1001\n$/);
}

async function leavesAfterRemoval(debian: BootedDebian): Promise<void> {
  await handle(debian, "sudo dpkg --remove serf");
  await debian.untilService("inactive");
  await debian.untilSucceeds("journalctl -u serf | grep 'requesting graceful leave'");
}
