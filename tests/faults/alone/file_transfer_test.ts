/**
 * Sends files through the system's own firewalls and queues. It runs alone, because its slow links leave a ping no time
 * to wait for a busy processor.
 */
import { existing, OURS } from "../../lab/binaries.ts";
import { TransferHosts } from "../../lab/transfer/transfer_hosts.ts";
import { CAN_MAKE_NETWORKS } from "../../lab/network/network_lab.ts";
import { equal, match, ok } from "../../support/assert.ts";

const MB = 1_000_000;
const SLOW_LINK = "rate 2mbit burst 16kb latency 2s";

/** @param binaries the executable of each host. */
function test(name: string, binaries, run) {
  const ignore = !CAN_MAKE_NETWORKS || !existing("/usr/sbin/nft") || binaries.includes(undefined);
  Deno.test(`files: ${name}`, { ignore }, async () => {
    await using hosts = await TransferHosts.create(binaries.length);
    await hosts.startAgents(binaries);
    const rollOut = async (megabytes: number) => {
      await hosts.run(0, `head -c ${megabytes * MB} /dev/urandom > app`);
      const command = `${binaries[0]} rollout -observe=0 -batch=100% -file=app deploy v1 2>&1`;
      return (await hosts.tryRun(0, command)).stdout;
    };
    await run(hosts, rollOut);
  });
}

const ours = (count: number) => Array(count).fill(OURS);

test(
  "ten targets get the files even if they can connect only to the leader",
  ours(11),
  async (hosts, rollOut) => {
    for (let host = 1; host <= 10; host++) {
      await hosts.filter(host, `ip saddr != ${hosts.addressOf(0)} iifname eth0 tcp dport 7946 drop`);
    }
    // With a limited link, the transfer lasts long enough for each target to try the others.
    await hosts.limit(0, "rate 100mbit burst 128kb latency 50ms");
    match(await rollOut(10), /to 10 hosts: done after[^]*^Done: 10 ok/m);
  },
);

test(
  "a target with a slow link and a long queue gets each byte once, and nobody is suspected",
  ours(4),
  async (hosts, rollOut) => {
    await hosts.limit(1, SLOW_LINK);
    // Unlike BBR, this algorithm and the usual CUBIC fill any queue.
    for (const host of [0, 2]) await hosts.run(host, "sysctl -qw net.ipv4.tcp_congestion_control=reno");
    const before = await hosts.linkBytes(1, "rx");
    match(await rollOut(8), /^Done: 3 ok/m);
    const share = (await hosts.linkBytes(1, "rx") - before) / (8 * MB);
    const suspicions = await hosts.suspicions();
    ok(share <= 1.15 && suspicions === 0, `${share} times the size, ${suspicions} suspicions`);
  },
);

test("a leader with a slow link is not suspected", ours(4), async (hosts, rollOut) => {
  await hosts.limit(0, SLOW_LINK);
  match(await rollOut(4), /^Done: 3 ok/m);
  equal(await hosts.suspicions(), 0);
});

test(
  "if the leader accepts no connections, the rollout prints its address and the error",
  ours(3),
  async (hosts, rollOut) => {
    const errors = { drop: "i/o timeout", "reject with tcp reset": "connect: connection refused" };
    for (const [action, error] of Object.entries(errors)) {
      await hosts.filter(0, `iifname eth0 tcp dport 7946 ${action}`);
      const output = await rollOut(1);
      ok(
        output.includes(
          `cannot fetch the files from h0: dial tcp ${hosts.addressOf(0)}:7946: ${error}. Allow`,
        ),
        output,
      );
    }
  },
);

test(
  "a target that cannot connect to the leader gets the files from another target",
  ours(3),
  async (hosts, rollOut) => {
    await hosts.filter(0, `ip saddr ${hosts.addressOf(1)} tcp dport 7946 drop`);
    match(await rollOut(2), /to 2 hosts: done after[^]*^Done: 2 ok/m);
    const command = `echo A=1 > .env && ${OURS} rollout -observe=0 -batch=100% -file=.env deploy v1 2>&1`;
    match((await hosts.tryRun(0, command)).stdout, /^Done: 2 ok/m);
    match(await rollOut(1), /^Done: 2 ok/m);
  },
);
