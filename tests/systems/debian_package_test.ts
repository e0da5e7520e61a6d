/** The Debian package and its service, in a booted Debian. HashiCorp's agent at 10.0.0.2 is the other member. */
import { equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { BootedDebian } from "../support/booted_debian.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";
import { packDebian } from "../../scripts/build/debian_package.ts";
import { readReleaseFiles } from "../../scripts/build/release_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { RELEASE } from "../../lib/version.ts";
import { downloadPackage } from "./downloads.ts";

const TARGET = "x86_64-unknown-linux-gnu";
/** The service's configuration. */
const CONFIG = `{"node_name": "debian", "bind": "10.0.0.1", "retry_join": ["10.0.0.2:7947"]}`;
const OBSERVER = "-rpc-addr=10.0.0.2:7373";

Deno.test({
  name: "the Debian package handles installation, upgrades, an invalid configuration and removal",
  ignore: OURS === undefined || THEIRS === undefined || DEBIAN_ROOT === undefined,
  fn: async (test) => {
    const shared = await Deno.makeTempDir({ prefix: "serf-packages-" });
    try {
      // apt reads packages as another user.
      await Deno.chmod(shared, 0o755);
      await Deno.copyFile(THEIRS!, `${shared}/hashicorp-serf`);
      const files = await readReleaseFiles(ROOT, TARGET, OURS!);
      await Deno.writeFile(`${shared}/ours.deb`, await packDebian(ROOT, RELEASE, TARGET, files, "none"));
      await downloadPackage("serf", `${shared}/debians.deb`);
      await test.step("on a fresh system", () => inDebian(shared, installFresh));
      await test.step("over Debian's own package, and back", () => inDebian(shared, replaceDebians));
    } finally {
      await Deno.remove(shared, { recursive: true });
    }
  },
});

async function inDebian(shared: string, run: (debian: BootedDebian) => Promise<void>): Promise<void> {
  await using debian = await BootedDebian.boot(DEBIAN_ROOT!, shared);
  // With this profile, it reports a failure only after half a minute.
  const agent =
    `/shared/hashicorp-serf agent -profile=wan -node=observer -bind=10.0.0.2:7947 -rpc-addr=10.0.0.2:7373`;
  await debian.run(`systemd-run --quiet --unit=observer ${agent}`);
  try {
    await run(debian);
  } catch (error) {
    console.error((await debian.try("journalctl --no-pager -o short-precise | tail -n 150")).stdout);
    throw error;
  }
}

async function installFresh(debian: BootedDebian): Promise<void> {
  await install(debian, "ours.deb");
  equal(await debian.run("systemctl is-active serf"), "active\n");
  await debian.run(`echo '${CONFIG}' >/etc/serf/serf.json && systemctl restart serf`);
  await observes(debian, "alive");
  match(await debian.run("systemctl status serf"), /Status: "2 members"/);
  equal(await debian.run("ps -o user= -C serf"), "_serf\n");
  // The first agent had the host's name, so the second one warns once of its history.
  match(
    await debian.run("journalctl -t serf -p warning -o cat | grep -v 'Shutdown without a Leave' || true"),
    /^\[WARN\] agent: The history in \S+ was written by the node .*\n$/,
  );

  await debian.run("systemctl restart serf");
  await install(debian, "ours.deb");
  await debian.run("systemctl kill --signal=KILL --kill-who=main serf");
  // systemd starts the agent again after a failure.
  await debian.untilSucceeds("serf members");

  await observesNoEnd(debian);

  await refuseFaults(debian);
  await debian.run("serf leave");
  // Before a restart, the state would be "activating".
  await debian.untilService("inactive");
  await observes(debian, "left");
  await stopDuringHandler(debian);
  await runHardened(debian);

  await debian.run("systemctl start serf");
  await observes(debian, "alive");
  await debian.run("apt-get remove -y serf");
  await observes(debian, "left");
  await debian.run("dpkg --purge serf");
  const rest = await debian.run("find /etc /usr /var/lib -name '*serf*'");
  equal(rest, "/etc/serf\n/etc/serf/serf.json\n", "a purge leaves the administrator's file only");
}

/** With a faulty configuration, a reload and an upgrade fail, and the agent continues. */
async function refuseFaults(debian: BootedDebian): Promise<void> {
  const pid = await debian.run("systemctl show -P MainPID serf");
  await debian.run(`echo '{"retry_jion": []}' >/etc/serf/more.json`);
  equal((await debian.try("systemctl reload serf")).code, 1);
  match(
    await debian.run("journalctl -u serf -o cat"),
    /more\.json:1: retry_jion: unknown key\. Did you mean/,
  );
  match(
    await install(debian, "ours.deb"),
    /The agent was not restarted[^]*retry_jion[^]*run: systemctl restart serf$/m,
  );
  equal(await debian.run("systemctl show -P MainPID serf"), pid);
  equal((await debian.try("systemctl restart serf")).code, 1, "a restart reports the failure");
  await debian.run("rm /etc/serf/more.json && systemctl restart serf && systemctl reload serf");
}

/** A stop waits for the handler that runs. */
async function stopDuringHandler(debian: BootedDebian): Promise<void> {
  const script =
    "cd /var/lib/serf; touch handled; until [ -e go ]; do sleep 0.1; done; echo drained >>handled";
  const handler = `{"event_handlers": ["user:drain=${script}"]}`;
  await debian.run(`echo '${handler}' >/etc/serf/handlers.serf && systemctl start serf`);
  await observes(debian, "alive");
  await debian.run("serf event -coalesce=false drain");
  await debian.untilSucceeds("test -e /var/lib/serf/handled");
  await debian.run("systemctl stop --no-block serf");
  await debian.untilSucceeds("journalctl -u serf -o cat | grep 'Waiting for 1 event handler'");
  await debian.run("touch /var/lib/serf/go");
  await debian.untilService("inactive");
  equal(await debian.run("cat /var/lib/serf/handled"), "drained\n");
  await debian.run("rm /etc/serf/handlers.serf /var/lib/serf/handled /var/lib/serf/go");
}

/** The agent and a handler that only reads run with all restrictions. */
async function runHardened(debian: BootedDebian): Promise<void> {
  const directory = "/etc/systemd/system/serf.service.d";
  await debian.run(`mkdir ${directory} && cp /usr/share/serf/serf.service.d/* ${directory}`);
  await debian.run(
    `echo '{"event_handlers": ["query:kernel=cat /proc/self/comm"]}' >/etc/serf/handlers.serf`,
  );
  await debian.run("systemctl daemon-reload && systemctl start serf && systemctl reload serf");
  match(await debian.run("serf query -timeout=1m -node=debian kernel"), /Response from 'debian': cat/);
  const exposure = Number(/ ([\d.]+) OK/.exec(await debian.run("systemd-analyze security serf"))?.[1]);
  ok(exposure <= 2, `exposure ${exposure}`);
  await debian.run(
    `systemctl stop serf && rm -r ${directory} /etc/serf/handlers.serf && systemctl daemon-reload`,
  );
}

async function replaceDebians(debian: BootedDebian): Promise<void> {
  await debian.run(`mkdir /etc/serf && echo '${CONFIG}' >/etc/serf/serf.json`);
  await install(debian, "debians.deb");
  await observes(debian, "alive");
  await install(debian, "ours.deb");
  match(await debian.run("serf version"), new RegExp(`^${RELEASE}`));
  await eventually("the new agent runs", PATIENCE_MS, async () => {
    return (await debian.try("serf info")).stdout.includes("deno");
  });
  equal(await debian.run("ps -o user= -C serf"), "root\n", "an upgrade does not take rights from handlers");

  await observesNoEnd(debian);
  await install(debian, "debians.deb", "--allow-downgrades");
  await eventually("the old agent runs", PATIENCE_MS, async () => {
    return (await debian.try("serf info")).stdout.includes("go1.");
  });
  await observes(debian, "alive");
}

async function install(debian: BootedDebian, name: string, option = "--reinstall"): Promise<string> {
  const env = "DEBIAN_FRONTEND=noninteractive";
  return await debian.run(`${env} apt-get install -y --no-install-recommends ${option} /shared/${name}`);
}

async function observes(debian: BootedDebian, status: string): Promise<void> {
  await eventually(`the member is ${status} for others`, PATIENCE_MS, async () => {
    const { stdout } = await debian.try(`/shared/hashicorp-serf members ${OBSERVER} -name=debian`);
    return new RegExp(`^debian .* ${status}\\b`).test(stdout);
  });
}

/** Restarts are invisible to other members. */
async function observesNoEnd(debian: BootedDebian): Promise<void> {
  // The observer would have reported a leave before this later change.
  await debian.run("serf join 10.0.0.2:7947 && serf tags -set later=yes");
  await debian.untilSucceeds(`/shared/hashicorp-serf members ${OBSERVER} -name=debian | grep later=yes`);
  equal(await debian.run("journalctl -u observer -o cat | grep -E 'EventMember(Leave|Failed)' || true"), "");
}
