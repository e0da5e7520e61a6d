/** Tests each row of "Whom an agent contacts" in joining.md by counting the traffic at a former member's address. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { startMember } from "../../lib/library/member.ts";
import { SIM_EPOCH_MS } from "../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { SimWorld } from "../../lib/sim/sim_world.ts";
import { Machine } from "../../lib/testing/machine.ts";
import { VirtualTime } from "../../lib/testing/virtual_time.ts";
import { Mdns } from "../../lib/daemon/join/mdns.ts";
import { EXPLAIN } from "../lab/doctor/process_platform.ts";
import { SNAPSHOT_PATH } from "../lab/doctor/world.ts";
import { MINUTE, SeededCluster, SILENCE, trafficAt } from "../support/old_address.ts";

const SHORT = { reconnect_timeout: "5m", tombstone_timeout: "1m" };
const GUARDS = { key: { encrypt_key: btoa("0123456789abcdef") }, label: { label: "blue" } };
const START_JOINS = {
  "an IP address in start_join": ({ host }) => ({ start_join: [host] }),
  "a host name in start_join": () => ({ start_join: ["seed"] }),
};

function testSizes(name, run) {
  for (const size of [2, 3]) Deno.test(`contacts among ${size}: ${name}`, () => run(size));
}

/** A cluster that was formed with `serf join`, and has no join addresses. */
async function joinedByHand(size, options = {}) {
  const site = await SeededCluster.form(size, () => ({}), { ...SHORT, ...options });
  for (const { agent } of site.others) await site.until(agent.join([site.seedHost.host], false));
  await site.pass(3_000);
  return site;
}

const leaveOneAlone = (site) => site.leave(...site.others.slice(1));
const prune = (site) => site.until(site.others[0].agent.forceLeave("n0", true));
const isContacted = async (site) => (await site.trafficAtSeed()).connections > 0;

testSizes("a failed member is contacted until reconnect_timeout", async (size) => {
  const site = await joinedByHand(size);
  await site.fail(site.seedHost);
  const { packets, connections } = await site.trafficAtSeed(5 * MINUTE);
  ok(packets > 0 && connections > 0);
  deepEqual(await site.trafficAtSeed(), SILENCE);
});

testSizes(
  "a member that left is not contacted, and a failed `serf join` to it is not retried",
  async (size) => {
    const site = await joinedByHand(size);
    await site.leave(site.seedHost);
    deepEqual(await site.trafficAtSeed(), SILENCE);
    const join = () => site.until(site.others[0].agent.join([site.seedHost.host], false).catch(() => {}));
    ok((await trafficAt(site.network, site.seedHost.address, join)).connections > 0);
    deepEqual(await site.trafficAtSeed(), SILENCE);
  },
);

const REMOVALS = {
  "left": (site) => site.leave(site.seedHost),
  "failed and was pruned": (site) => site.fail(site.seedHost).then(() => prune(site)),
  "was pruned before its failure was noticed": async (site) => {
    site.cutPower(site.seedHost);
    await prune(site);
    await site.pass(MINUTE);
    site.plugIn(site.seedHost);
  },
  "was pruned after reconnect_timeout": async (site) => {
    await site.fail(site.seedHost);
    await site.pass(5 * MINUTE);
    await prune(site);
  },
};

for (const [source, joining] of Object.entries(START_JOINS)) {
  for (const [removal, remove] of Object.entries(REMOVALS)) {
    testSizes(`${source} is skipped if its member ${removal}`, async (size) => {
      const site = await SeededCluster.form(size, joining, SHORT);
      await remove(site);
      await leaveOneAlone(site);
      deepEqual(await site.trafficAtSeed(), SILENCE);
      equal(site.others[0].agent.serf.member("n0"), undefined);
      equal(await site.rebuildSeed(), "n0");
      equal(site.others[0].log.match(/Not retrying .* because n0 (left|was removed)/g).length, 1);
    });
  }

  testSizes(`the doctor reports a host at ${source} that left and came back alone`, async (size) => {
    const site = await SeededCluster.form(size, joining, SHORT);
    await site.leave(site.seedHost);
    equal(await site.rebuildSeed(), "n0");
    for (const { agent } of site.others) {
      const { findings } = await site.until(agent.diagnose(false));
      match(findings.find(({ code }) => code === "clusters-separate").text, /listed in start_join on/);
    }
  });

  testSizes(`${source} is retried by a lone agent once its member has returned and failed`, async (size) => {
    const site = await SeededCluster.form(size, joining, SHORT);
    await site.leave(site.seedHost);
    await site.pass(10_000);
    site.start(site.seedHost);
    await site.pass(10_000);
    await site.fail(site.seedHost);
    await site.pass(5 * MINUTE);
    equal(await isContacted(site), size === 2);
    await leaveOneAlone(site);
    ok(await isContacted(site));
    equal(await site.rebuildSeed(), "n0 n1");
  });

  for (const [guard, options] of Object.entries(GUARDS)) {
    testSizes(`with a ${guard}, ${source} is skipped after its member left`, async (size) => {
      const site = await SeededCluster.form(size, joining, options);
      await site.leave(site.seedHost);
      await leaveOneAlone(site);
      deepEqual(await site.trafficAtSeed(), SILENCE);
    });

    testSizes(`with a ${guard}, ${source} is retried after its member was forced out`, async (size) => {
      const site = await SeededCluster.form(size, joining, options);
      await REMOVALS["failed and was pruned"](site);
      await leaveOneAlone(site);
      equal(await site.rebuildSeed(), "n0 n1");
    });
  }

  Deno.test(`contacts: ${source} is retried for a new member at that address, even if the old one is pruned later`, async () => {
    const site = await SeededCluster.form(2, joining, SHORT);
    const [successor] = site.spares;
    await site.fail(site.seedHost);
    successor.address = site.seedHost.address;
    site.start(successor, { retry_join: [site.others[0].host] });
    await site.pass(5_000);
    await prune(site);
    await site.fail(successor);
    await site.pass(5 * MINUTE);
    ok(await isContacted(site));
  });
}

Deno.test("contacts: the other addresses of a host name in start_join are still tried after one member left", async () => {
  const site = await SeededCluster.form(2, () => ({ start_join: ["seed"] }));
  await site.leave(site.seedHost);
  site.start(site.spares[0], { retry_join: [] });
  site.others[0].hosts.seed.push(site.spares[0].address.host);
  deepEqual(await site.trafficAtSeed(), SILENCE);
  equal(site.aliveAt(site.others[0]), "n1 n2");
});

for (
  const [source, joining, searchesWithPeers] of [
    ["an IP address in retry_join", ({ host }) => ({ retry_join: [host] }), false],
    ["a host name in retry_join", () => ({ retry_join: ["seed"] }), true],
    ["join_command", () => ({ join_command: EXPLAIN }), true],
  ]
) {
  testSizes(`${source} is retried after its member was forced out`, async (size) => {
    const site = await SeededCluster.form(size, joining, SHORT);
    await site.pass(10_000);
    await REMOVALS["failed and was pruned"](site);
    equal(await isContacted(site), size === 2 || searchesWithPeers);
    await leaveOneAlone(site);
    await site.pass(16 * MINUTE);
    ok(await isContacted(site));
    equal(await site.rebuildSeed(), "n0 n1");
  });

  testSizes(`${source} is skipped after its member left, until a restart`, async (size) => {
    const site = await SeededCluster.form(size, joining, SHORT);
    const [stayer] = site.others;
    await site.pass(10_000);
    await site.leave(site.seedHost);
    deepEqual(await site.trafficAtSeed(), SILENCE);
    await leaveOneAlone(site);
    deepEqual(await site.trafficAtSeed(), SILENCE);
    equal(await site.rebuildSeed(), "n0");
    equal(
      stayer.log.match(/Not retrying \S+, because n0 left the cluster\. .* run: serf join \S+\n/g).length,
      1,
    );
    const { findings } = await site.until(stayer.agent.diagnose(false));
    ok(findings.some(({ code }) => code === "clusters-separate"));
    site.restart(stayer);
    await site.pass(10_000);
    equal(site.aliveAt(stayer), "n0 n1");
  });

  Deno.test(`contacts: ${source} is retried once a member has been alive there again`, async () => {
    const site = await SeededCluster.form(2, joining, SHORT);
    await site.leave(site.seedHost);
    await site.rebuildSeed();
    await site.until(site.others[0].agent.join([site.seedHost.host], false));
    await REMOVALS["failed and was pruned"](site);
    ok(await isContacted(site));
  });
}

Deno.test("contacts: a partition heals, although each side forced the other out", async () => {
  const site = await SeededCluster.form(2, ({ host }) => ({ retry_join: [host] }));
  site.unplug(site.seedHost);
  await site.pass(MINUTE);
  await site.until(site.others[0].agent.forceLeave("n0", false));
  await site.until(site.seedHost.agent.forceLeave("n1", false));
  site.plugIn(site.seedHost);
  await site.pass(MINUTE);
  equal(site.aliveAt(site.seedHost), "n0 n1");
});

for (const [how, status, prunes] of [["force-leave", "failed", false], ["a prune", "alive", true]]) {
  Deno.test(`contacts: ${how} of a member that is ${status} releases the unadvertised address of one that left`, async () => {
    const site = await joinedByHand(4, { tombstone_timeout: "1h" });
    const [{ agent }, lost] = site.others;
    const { departures } = agent.serf;
    const balancer = site.spares[0].address;
    departures.onAnswered(balancer, "n0");
    if (status === "failed") await site.fail(lost);
    await site.leave(site.seedHost);
    await prune(site);
    equal(departures.at(balancer).name, "n0");
    if (status === "alive") site.cutPower(lost);
    await site.until(agent.forceLeave(lost.name, prunes));
    equal(departures.at(balancer), undefined);
  });
}

Deno.test("contacts: the first host finds a member that joined while it was leaving", async () => {
  const site = await SeededCluster.form(2, ({ host }) => ({ retry_join: [host] }));
  const [first, second] = site.members;
  await site.leave(second);
  const left = first.agent.leave();
  site.start(second);
  await site.until(left);
  first.shutdown();
  await site.pass(10_000);
  site.start(first);
  await site.pass(MINUTE);
  equal(site.aliveAt(first), "n0 n1");
});

testSizes("a lone library member skips its `join` address after the member there left", async (size) => {
  const world = new SimWorld(1, "ipv4", false);
  const time = new VirtualTime(world.clock);
  const settle = async (work) => (await time.run(10_000), work);
  const machines = Array.from({ length: size }, (_, i) => new Machine(world, `n${i}`, i));
  const { address } = machines[0];
  const members = [];
  for (const machine of machines) {
    members.push(await settle(startMember({ log: () => {}, join: [String(address)] }, machine.boot())));
  }
  const isReached = async () =>
    (await trafficAt(world.network, address, () => time.run(MINUTE))).connections > 0;
  await settle(members[0].leave());
  await settle(members[2]?.leave());
  equal(await isReached(), false);
});

/** Gives the hosts a multicast network. Their responders keep answering after a leave or a crash. */
async function startMdns(site) {
  const responders = [];
  const openMulticast = (_, { onPacket }) => {
    responders.push(onPacket);
    const query = (bytes, onAnswer) => (responders.forEach((each) => each(bytes, onAnswer)), () => {});
    return Promise.resolve({ query });
  };
  for (const { agent, platform } of site.members) {
    await Mdns.start(agent, agent.serf.memberlist.local, { ...platform, openMulticast });
  }
  await site.pass(5_000);
}

async function discovered(size, options = {}) {
  const site = await SeededCluster.form(size, () => ({}), { discover: "blue", ...options });
  await startMdns(site);
  equal(site.seedHost.agent.members().length, size);
  return site;
}

testSizes("mDNS does not contact a member that left, until it is no longer listed", async (size) => {
  const site = await discovered(size);
  await site.leave(site.seedHost);
  deepEqual(await site.trafficAtSeed(), SILENCE);
  await prune(site);
  ok(await isContacted(site));
});

testSizes(
  "mDNS skips a failed member until reconnect_timeout, and then joins it again",
  async (size) => {
    const site = await discovered(size, SHORT);
    site.unplug(site.seedHost);
    await site.pass(4 * MINUTE);
    equal(site.others[0].log.includes("agent.mdns: Failed"), false);
    await site.pass(4 * MINUTE);
    equal(site.seedHost.agent.members().length, 1);
    site.plugIn(site.seedHost);
    await site.pass(70_000);
    equal(site.aliveAt(site.seedHost), site.members.map(({ name }) => name).join(" "));
  },
);

testSizes("without keep_joining, mDNS retries an address only while the agent is alone", async (size) => {
  const site = await discovered(size, { ...SHORT, keep_joining: false });
  await site.fail(site.seedHost);
  await site.pass(6 * MINUTE);
  equal(await isContacted(site), size === 2);
});

for (const [guard, options] of Object.entries(GUARDS)) {
  Deno.test(`contacts: mDNS backs off from an agent with another ${guard}`, async () => {
    const site = await SeededCluster.form(2, () => options, { discover: "blue" });
    await startMdns(site);
    await site.pass(20 * MINUTE);
    for (const { agent } of site.members) equal(agent.serf.memberlist.counters.pushPullsFailed, 4);
  });
}

/** Switches off all hosts except the seed, and starts them again. */
async function outage(site, lengthMs, meanwhile = () => {}) {
  for (const host of site.others) host.shutdown();
  await meanwhile();
  site.clock.runFor(lengthMs);
  for (const host of site.others) site.start(host);
}

testSizes(
  "a member that the snapshot lists as alive is searched for after each restart, even if it has since left",
  async (size) => {
    const site = await joinedByHand(size);
    await outage(site, 60 * MINUTE, () => site.leave(site.seedHost));
    await site.pass(15 * MINUTE - 90_000);
    ok(await isContacted(site));
    if (size === 2) ok(await isContacted(site));
    else deepEqual(await site.trafficAtSeed(), SILENCE);
    await outage(site, 60 * MINUTE);
    ok(await isContacted(site));
  },
);

testSizes(
  "a first host that left returns, although its network is down past reconnect_timeout",
  async (size) => {
    const site = await SeededCluster.form(size, ({ host }) => ({ retry_join: [host] }), SHORT);
    await site.leave(site.seedHost);
    site.unplug(site.seedHost);
    site.start(site.seedHost);
    await site.pass(20 * MINUTE);
    site.plugIn(site.seedHost);
    await site.pass(MINUTE);
    equal(site.aliveAt(site.seedHost), site.members.map(({ name }) => name).join(" "));
  },
);

testSizes("a restarted agent does not contact a member that it saw leave", async (size) => {
  const site = await joinedByHand(size);
  await site.leave(site.seedHost);
  await outage(site, 0);
  deepEqual(await site.trafficAtSeed(), SILENCE);
});

/** The seed has failed, and only one of the others will start again. */
async function afterFailure(size, options) {
  const site = await joinedByHand(size, options);
  await site.fail(site.seedHost);
  for (const host of site.others.splice(1)) host.crash();
  return site;
}

testSizes("a failed member in the snapshot expires while the cluster is switched off", async (size) => {
  const site = await afterFailure(size);
  await outage(site, 5 * MINUTE);
  deepEqual(await site.trafficAtSeed(), SILENCE);
  equal(await site.rebuildSeed(), "n0");
  match(site.others[0].log, /failed more than reconnect_timeout ago: n0\. .*'serf join'/);
});

testSizes("a failed member in the snapshot expires during the search", async (size) => {
  const site = await afterFailure(size);
  await outage(site, 2.5 * MINUTE);
  ok(await isContacted(site));
  deepEqual(await site.trafficAtSeed(), SILENCE);
});

for (const [guard, options] of Object.entries(GUARDS)) {
  testSizes(
    `with a ${guard}, a failed member in the snapshot is still contacted after a long outage`,
    async (size) => {
      const site = await afterFailure(size, options);
      await outage(site, 60 * MINUTE);
      ok(await isContacted(site));
      equal(await site.rebuildSeed(), "n0 n1");
    },
  );
}

for (const line of ["", "# failed-at: n0 600000\n", "# failed-at: n0 yesterday\n"]) {
  Deno.test(`contacts: with the timestamp line ${JSON.stringify(line)}, a failed member's timeout counts from the first restart`, async () => {
    const site = await afterFailure(2);
    const lines = new TextEncoder().encode(`not-alive: n0\n# failed: n0 ${site.seedHost.host}\n${line}`);
    await outage(site, 60 * MINUTE, () => site.others[0].disks.get(SNAPSHOT_PATH).write(lines));
    ok(await isContacted(site));
    await outage(site, 3 * MINUTE);
    deepEqual(await site.trafficAtSeed(), SILENCE);
  });
}

Deno.test("contacts: a member whose failure is dated in the future is searched for until reconnect_timeout", async () => {
  const site = await afterFailure(2);
  const line = new TextEncoder().encode("# failed-at: n0 99999999999999\n");
  await outage(site, 60 * MINUTE, () => site.others[0].disks.get(SNAPSHOT_PATH).write(line));
  ok(await isContacted(site));
  await site.pass(3 * MINUTE);
  deepEqual(await site.trafficAtSeed(), SILENCE);
  await outage(site, 0);
  deepEqual(await site.trafficAtSeed(), SILENCE);
});

/** Restarts the first of the other hosts with its clock set back. */
async function bootBehind(site, behindMs) {
  await outage(site, 0);
  site.others[0].process.wallSkewMs = -behindMs;
  await site.pass(10_000);
}

for (const [when, behindMs] of [["in 1970", SIM_EPOCH_MS], ["a month behind", 30 * 24 * 60 * MINUTE]]) {
  Deno.test(`contacts: a boot with the clock ${when} does not change when a failed member expires`, async () => {
    const site = await afterFailure(2);
    await bootBehind(site, behindMs);
    await outage(site, 2.5 * MINUTE);
    ok(await isContacted(site));
    deepEqual(await site.trafficAtSeed(), SILENCE);
  });
}

Deno.test("contacts: a failed member in the snapshot expires even if the clock is never set", async () => {
  const site = await joinedByHand(2);
  site.others[0].process.wallSkewMs = -SIM_EPOCH_MS;
  await site.fail(site.seedHost);
  await site.pass(3 * MINUTE);
  await bootBehind(site, SIM_EPOCH_MS);
  ok(await isContacted(site));
  deepEqual(await site.trafficAtSeed(), SILENCE);
});

for (const [guard, options] of [["no key", {}], ["a key", GUARDS.key]]) {
  Deno.test(`contacts: with ${guard}, the search lasts for the longest reconnect_timeout_by_tag`, async () => {
    const byTag = { "role=pod": "10s", "role=db": "5m" };
    const timeouts = { reconnect_timeout: "20s", reconnect_timeout_by_tag: byTag, tags: { role: "db" } };
    const site = await afterFailure(2, { ...options, ...timeouts });
    await outage(site, 0);
    await site.pass(3 * MINUTE);
    ok(await isContacted(site));
    await site.pass(5_000);
    deepEqual(await site.trafficAtSeed(), SILENCE);
  });
}

Deno.test("contacts: a shorter reconnect_timeout_by_tag does not shorten the search", async () => {
  const site = await afterFailure(2, { reconnect_timeout_by_tag: { "role=pod": "10s" } });
  await outage(site, MINUTE);
  ok(await isContacted(site));
});

Deno.test("contacts: setting the clock after a boot does not expire a failed member", async () => {
  const site = await afterFailure(2);
  await outage(site, 0);
  await site.pass(1_000);
  site.others[0].process.wallSkewMs = 600 * MINUTE;
  await site.pass(MINUTE);
  ok(await isContacted(site));
});

Deno.test("contacts: a recreated container tries each former name once, and is healthy", async () => {
  const site = await SeededCluster.form(1, () => ({}));
  let previous = site.seedHost;
  for (const host of site.spares) {
    previous.shutdown();
    for (const [path, disk] of previous.disks) host.disks.set(path, disk);
    site.start(host, { retry_join: [] });
    deepEqual(await site.trafficAtSeed(), { packets: 0, connections: 1 });
    deepEqual(
      (await site.until(host.agent.diagnose(false))).findings.filter(({ severity }) => severity !== "note"),
      [],
    );
    previous = host;
  }
});

Deno.test("contacts: a clone joins its original, and searches for it after a later restart", async () => {
  const site = await SeededCluster.form(1, () => ({}));
  const [clone] = site.spares;
  const disk = new SimDisk();
  disk.write(site.seedHost.disks.get(SNAPSHOT_PATH).content);
  clone.disks.set(SNAPSHOT_PATH, disk);
  site.start(clone, { retry_join: [] });
  await site.pass(5_000);
  equal(site.aliveAt(clone), "n0 n1");
  site.restart(clone);
  site.seedHost.crash();
  await site.pass(MINUTE);
  ok(await isContacted(site));
});
