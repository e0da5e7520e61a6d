/** Whole agents search for the members in their snapshots after a restart. See joining.md. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { ownStateOf } from "../../lib/doctor/own_state.ts";
import type { Machine } from "../lab/doctor/machine.ts";
import { SNAPSHOT_PATH } from "../lab/doctor/world.ts";
import { Site } from "../lab/reboots/site.ts";

const MINUTE = 60_000;

/** A cluster whose hosts have only their snapshots from their next boot on. */
async function formed(size: number, options = {}) {
  const site = new Site(1, size);
  await site.init();
  site.configureAll({ retry_join: [], ...options });
  const run = (ms: number) => site.run(ms, 1_000);
  const shutDown = async (...hosts: Machine[]) => {
    for (const host of hosts) {
      site.shutDown(host);
      await run(5_000);
    }
  };
  const boot = (host: Machine, forMs = 40_000) => (site.boot(host), run(forMs));
  return { site, run, shutDown, boot, hosts: site.members };
}

const statusOf = ({ agent }: Machine) => ownStateOf(agent.reporter.report());

Deno.test("reassembly: the first host rejoins when its network comes up late, and warns until then", async () => {
  const { site, run, shutDown, hosts: [a, b] } = await formed(3);
  await shutDown(a);
  b.agent.userEvent("notify", new TextEncoder().encode("missed"), false);
  site.start(a);
  await run(20_000);
  equal(statusOf(a), "n0 cannot reach any previously known member: run 'serf doctor'.");
  const { findings } = await site.until(a.agent.diagnose(false));
  deepEqual(findings.map(({ code }) => code), ["rejoin-failed"]);
  match(findings[0].advice, /`serf force-leave n2; serf force-leave n1`/);
  site.plugIn(a);
  await run(40_000);
  deepEqual([site.aliveAt(b), statusOf(a), [...a.notified]], ["n0 n1 n2", "n0 is healthy.", ["missed"]]);
});

for (const retry_interval of ["30s", "1s"]) {
  Deno.test(`reassembly: hosts start in the order in which they stopped (retry_interval ${retry_interval})`, async () => {
    const { site, run, shutDown, boot, hosts } = await formed(3, { retry_interval });
    await shutDown(...hosts);
    for (const host of hosts) await boot(host);
    await run(MINUTE);
    for (const host of hosts) equal(site.aliveAt(host), "n0 n1 n2");
  });
}

Deno.test("reassembly: hosts that lost the network before they lost power find each other", async () => {
  const { site, run, boot, hosts } = await formed(3);
  for (const host of hosts) site.unplug(host);
  await run(2 * MINUTE);
  equal(site.aliveAt(hosts[0]), "n0");
  for (const host of hosts) site.cutPower(host);
  for (const host of hosts) await boot(host);
  equal(site.aliveAt(hosts[0]), "n0 n1 n2");
});

Deno.test("reassembly: a host that saw the others leave neither warns nor contacts them", async () => {
  const { site, shutDown, boot, hosts: [a, b] } = await formed(2);
  await shutDown(b, a);
  const before = site.network.counters.exchangesOpened;
  await boot(a);
  deepEqual([statusOf(a), site.network.counters.exchangesOpened], ["n0 is healthy.", before]);
});

for (const removal of ["left", "left and was pruned", "is pruned during the search"]) {
  Deno.test(`reassembly: a returning host does not contact a member that ${removal}`, async () => {
    const { site, run, shutDown, boot, hosts: [a, b, c] } = await formed(3);
    const prune = () => b.agent.serf.forceLeave("n2", true, () => {});
    await shutDown(a);
    if (removal.startsWith("left")) await shutDown(c);
    else site.cutPower(c);
    if (removal === "left and was pruned") prune();
    await run(MINUTE);
    await boot(a);
    if (removal === "is pruned during the search") prune();
    await run(20_000);
    c.disks.clear();
    await boot(c, 2 * MINUTE);
    await shutDown(a);
    await boot(a);
    deepEqual([site.aliveAt(a), site.aliveAt(c)], ["n0 n1", "n2"]);
  });
}

Deno.test("reassembly: an agent with another name at a remembered address is not joined", async () => {
  const { site, shutDown, boot, hosts: [a, b] } = await formed(2);
  await shutDown(a, b);
  await boot(a);
  const [stranger] = site.spares;
  stranger.address = b.address;
  stranger.configure({ retry_join: [] });
  await boot(stranger, 2 * MINUTE);
  deepEqual([site.aliveAt(a), site.aliveAt(stranger)], ["n0", stranger.name]);
});

for (
  const options of [{ keep_joining: false }, { rejoin_after_leave: false }]
) {
  Deno.test(`reassembly: a host neither searches nor warns after 40 s with ${JSON.stringify(options)}`, async () => {
    const { site, shutDown, boot, hosts: [a, b] } = await formed(2, options);
    await shutDown(a, b);
    await boot(a);
    await boot(b, 2 * MINUTE);
    deepEqual([site.aliveAt(a), statusOf(a)], ["n0", "n0 is healthy."]);
  });
}

Deno.test("reassembly: after reconnect_timeout, a lone host no longer warns, but still searches", async () => {
  const { site, shutDown, boot, hosts: [a, b] } = await formed(2, { reconnect_timeout: "20s" });
  await shutDown(a, b);
  await boot(a);
  equal(statusOf(a), "n0 is healthy.");
  await boot(b, 2 * MINUTE);
  equal(site.aliveAt(a), "n0 n1");
});

Deno.test("reassembly: force-leave dismisses the warning for good", async () => {
  const { shutDown, boot, hosts: [a, b] } = await formed(2);
  await shutDown(a, b);
  await boot(a);
  match(statusOf(a), /cannot reach/);
  a.agent.serf.forceLeave("n1", false, () => {});
  equal(statusOf(a), "n0 is healthy.");
  await shutDown(a);
  await boot(a);
  equal(statusOf(a), "n0 is healthy.");
});

for (const [minutes, members] of [[13, "n0 n1 n2"], [17, "n0 n1"]] as const) {
  Deno.test(`reassembly: if the third host returns ${minutes} minutes after the second, the first lists ${members} as alive`, async () => {
    const { site, shutDown, boot, hosts: [a, b, c] } = await formed(3);
    await shutDown(a, b, c);
    await boot(a, 20 * MINUTE);
    await boot(b, minutes * MINUTE);
    equal(statusOf(a), "n0 is healthy.");
    await boot(c, 2 * MINUTE);
    equal(site.aliveAt(a), members);
    site.restart(a);
    await site.run(10_000);
    equal(site.aliveAt(a), "n0 n1 n2");
  });
}

Deno.test("reassembly: a host from a machine image does not search, even after another reboot", async () => {
  const { site, shutDown, boot, hosts: [a, b] } = await formed(2);
  const [clone] = site.spares;
  await shutDown(a);
  a.files.set("/etc/machine-id", "a".repeat(32));
  await boot(a);
  await shutDown(a, b);
  for (const [path, disk] of a.disks) clone.disks.set(path, disk);
  clone.files.set("/etc/machine-id", "c".repeat(32));
  clone.configure({ retry_join: [] });
  await boot(clone);
  equal(statusOf(clone), "n2 is healthy.");
  await shutDown(clone);
  await boot(clone);
  await boot(b, 2 * MINUTE);
  deepEqual([site.aliveAt(clone), statusOf(clone)], ["n2", "n2 is healthy."]);
});

Deno.test("reassembly: a snapshot with 500 failed members costs few connections, and hides no live one", async () => {
  const { site, shutDown, boot, hosts: [a, b] } = await formed(2);
  await shutDown(a, b);
  const lines = Array.from({ length: 500 }, (_, i) => `# failed: old${i} ${site.address(100 + i)}\n`);
  a.disks.get(SNAPSHOT_PATH).write(new TextEncoder().encode(lines.join("")));
  const before = site.network.counters.exchangesOpened;
  await boot(a, 10 * MINUTE);
  const count = site.network.counters.exchangesOpened - before;
  ok(count > 100 && count < 220, `${count} connections`);
  await boot(b);
  equal(site.aliveAt(a), "n0 n1");
});

Deno.test("reassembly: a failed member that was pruned while a host was down stays out", async () => {
  const { site, run, shutDown, boot, hosts: [a, b, c] } = await formed(3);
  site.cutPower(c);
  await run(MINUTE);
  await shutDown(a);
  b.agent.serf.forceLeave("n2", true, () => {});
  await run(MINUTE);
  c.disks.clear();
  await boot(c);
  await boot(a, 2 * MINUTE);
  equal(site.aliveAt(a), "n0 n1");
});

Deno.test("reassembly: a host does not warn after the peer that it found has left", async () => {
  const { shutDown, boot, hosts: [a, b, c] } = await formed(3);
  await shutDown(a, b, c);
  await boot(a);
  await boot(b);
  await shutDown(b);
  equal(statusOf(a), "n0 is healthy.");
});

Deno.test("reassembly: the search reaches a member even if the snapshot has 20 newer entries", async () => {
  const { site, shutDown, boot, hosts: [a, b] } = await formed(2);
  await shutDown(a, b);
  const lines = Array.from({ length: 20 }, (_, i) => `alive: gone${i} ${site.address(100 + i)}\n`);
  a.disks.get(SNAPSHOT_PATH).write(new TextEncoder().encode(lines.join("")));
  await boot(a, 5 * MINUTE);
  await boot(b, 4 * MINUTE);
  equal(site.aliveAt(a), "n0 n1");
});

Deno.test("reassembly: a host that was isolated, pruned and restarted returns with the network", async () => {
  const { site, run, hosts: [a, , c] } = await formed(3);
  site.unplug(c);
  await run(MINUTE);
  await site.until(a.agent.forceLeave("n2", true));
  site.restart(c);
  await run(MINUTE);
  site.plugIn(c);
  await run(MINUTE);
  equal(site.aliveAt(a), "n0 n1 n2");
});
