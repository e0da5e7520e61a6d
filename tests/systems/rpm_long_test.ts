/** The RPM package, with the program rpm in a booted Debian. */
import { RELEASE } from "../../lib/version.ts";
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { installRpm, ourRpm } from "./rpm_hosts.ts";
import { testServices } from "./service.ts";

const AGENTS = "systemctl show -P InvocationID serf serf@cache | grep .";
const LEAVES = "journalctl --sync; journalctl -u 'serf*' | grep -c 'requesting graceful leave' || true";

testServices(
  "the RPM package is installed, upgraded by a handler, and removed",
  1,
  async ([debian], shared) => {
    const host = debian!;
    await installRpm(host, shared);
    for (const [name, version] of [["first", RELEASE], ["next", `${RELEASE}.1`]]) {
      await Deno.writeFile(`${shared}/${name}.rpm`, (await ourRpm(version!))[1]);
    }
    await host.run(
      "echo 127.0.1.1 $(hostname) >>/etc/hosts; rpm --upgrade /shared/first.rpm; rpm --verify serf",
    );
    match(
      await host.run("systemctl is-enabled serf && serf members"),
      /^enabled\n\S+ +10\.0\.0\.1:7946 +alive/,
    );
    await host.run(`set -e; serf init -cluster=cache -access=group
    echo '_serf ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/serf
    echo '{"event_handlers": ["user:upgrade=sudo rpm --upgrade /shared/next.rpm"]}' >/etc/serf@cache/upgrade.json
    systemctl enable --now serf@cache`);

    const before = await host.run(AGENTS);
    await host.run("serf rollout -cluster=cache -observe=0 upgrade");
    await host.untilSucceeds("! systemctl list-units 'serf-*' | grep Delayed");
    for (const id of (await host.run(AGENTS)).trim().split("\n")) ok(!before.includes(id));
    equal(
      await host.run("rpm -q serf; systemctl is-enabled serf serf@cache"),
      `serf-${RELEASE}.1-1.x86_64\nenabled\nenabled\n`,
    );
    match(await host.run("serf members -cluster=cache"), /alive/);
    equal(await host.run(LEAVES), "0\n");

    await keepsStateAtFirstBoot(host);

    await host.run("rpm --erase serf");
    equal(await host.run(LEAVES), "2\n");
    equal(await host.run("find /usr /etc/systemd -name 'serf*'; ps -o args= -C serf || true"), "");
    await host.run("test -s /var/lib/serf@cache/keyring.json");
  },
);

/** At a first boot, systemd applies the presets. Debian's enable all units, and Fedora's disable them. */
async function keepsStateAtFirstBoot(host: BootedDebian): Promise<void> {
  const states = "systemctl preset-all >/dev/null 2>&1; systemctl is-enabled serf serf@cache || true";
  equal(await host.run(`systemctl --quiet disable serf; ${states}`), "disabled\nenabled\n");
  await host.run("echo 'disable serf*' >/usr/lib/systemd/system-preset/99-default.preset");
  equal(await host.run(`systemctl --quiet enable serf; ${states}`), "enabled\nenabled\n");
}
