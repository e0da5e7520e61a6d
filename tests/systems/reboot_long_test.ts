/** The packaged service after `serf init`: a reboot with a late network, and an agent that was once run as root. */
import { equal, match } from "../support/assert.ts";
import { INSTALL, testServices } from "./service.ts";

testServices("the first host rejoins after a reboot in which its network comes up late", 3, async (hosts) => {
  const [two, one, three] = hosts;
  await two.connect([one, three]);
  for (const [name, host] of Object.entries({ one, two, three })) {
    await host.run(`hostname ${name}; hostname >/etc/hostname; ${INSTALL}`);
  }
  const secret = (await one.run("serf init && systemctl restart serf")).match(/^serf\d:\S+/m)[0];
  for (const host of [two, three]) {
    await host.run(`echo ${secret} | serf init -join=- && systemctl restart serf`);
  }
  const isWhole = 'test "$(serf members -status=alive | wc -l)" = 3';
  for (const host of hosts) await host.untilSucceeds(isWhole);

  await one.try("systemctl reboot");
  await one.untilRebooting();
  await two.run("ip link set port0 nomaster");
  await one.bootAgain();
  await one.untilSucceeds("journalctl -b -u serf | grep 'Failed to re-join any previously known node'");
  match((await one.try("serf status")).stdout, /one cannot reach any previously known member/);
  match(
    (await one.try("serf doctor")).stdout,
    /WARNING: one .* is alone: it cannot reach any previously known member/,
  );
  equal(await one.run("serf force-leave three"), "");
  await two.run("ip link set port0 master eth0");
  for (const host of hosts) await host.untilSucceeds(isWhole);
  await one.untilSucceeds("serf doctor | grep 'No problems found'");
});

testServices(
  "validate suggests a command that repairs the state files after the agent was run as root",
  1,
  async ([host]) => {
    await host.run(`${INSTALL} && systemctl stop serf && serf init`);
    await host.run("systemd-run --unit=by-hand serf agent -config-dir=/etc/serf");
    await host.untilSucceeds("serf leave");
    await host.untilSucceeds("! systemctl is-active by-hand");
    await host.try("systemctl start serf");
    await host.untilSucceeds(
      "journalctl -u serf | grep 'snapshot: permission denied. The file belongs to root'",
    );
    await host.run("chown _serf /var/lib/serf/snapshot && systemctl restart serf");
    await host.untilSucceeds("journalctl -u serf | grep 'snapshot.events: .* The file belongs to root'");
    const commands = [...(await host.run("serf validate /etc/serf")).matchAll(/, run: (.*)/g)];
    equal(commands.length, 1);
    await host.run(`${commands[0][1]} && systemctl restart serf`);
    equal(await host.run("find /var/lib/serf ! -user _serf"), "");
    equal(await host.run("serf validate /etc/serf"), "2 files read\nThe configuration is valid.\n");
  },
);
