/** Clusters that have formed separately become one. In a simulated world. */
import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import type { CommandLine } from "../../../../lib/agent/config/agent_config.ts";
import { Host, Site } from "./site.ts";

type SiteAgent = Awaited<ReturnType<Site["agent"]>>;

const RACKS = [["10.1.0.1", "10.1.0.2"], ["10.1.0.3", "10.1.0.4"]];
const SEEDS = ["10.1.0.1", "10.1.0.3"];

/** Boots `a` and `b` in one rack, and `c` and `d` in the other, while the link between the racks is down. */
async function twoRacks(flags: CommandLine, downS: number) {
  const site = new Site();
  const agents: SiteAgent[] = [];
  site.dns["seeds"] = SEEDS;
  site.split(...RACKS);
  for (const [i, ip] of RACKS.flat().entries()) agents.push(await site.agent("abcd"[i]!, ip, flags));
  await site.run(downS);
  const lists = () => agents.map(({ names }) => names());
  deepEqual(lists(), ["a b", "a b", "c d", "c d"]);
  site.network.faults.heal();
  await site.run(120);
  return { site, agents, lists };
}

async function findingsOf(site: Site, { agent }: SiteAgent) {
  let hasEnded = false;
  const diagnosis = agent.diagnose(false).finally(() => hasEnded = true);
  while (!hasEnded) {
    // The agent first loads a module, which needs turns of the real event loop.
    await new Promise((resolve) => setTimeout(resolve));
    await site.run(0.2);
  }
  return (await diagnosis).findings;
}

for (const flags of [{ retryJoin: SEEDS }, { retryJoin: ["seeds"] }, { joinCommand: "seeds" }]) {
  Deno.test(`two racks with ${JSON.stringify(flags)} that boot while their link is down merge in two minutes`, async () => {
    const { agents, lists } = await twoRacks(flags, 200);
    deepEqual(lists(), Array(4).fill("a b c d"));
    ok(agents.some(({ host }) => /agent: Found more members at 10\.1\.0\.[13]:7946\n/.test(host.output)));
  });
}

Deno.test("an agent stops retrying IP addresses after 15 minutes, and the doctor reports a separate cluster at one of them", async () => {
  const { site, agents, lists } = await twoRacks({ retryJoin: [...SEEDS, "10.1.0.9"] }, 920);
  deepEqual(await findingsOf(site, agents[1]!), [{
    code: "clusters-separate",
    severity: "warning",
    text: "An agent outside this cluster answers at 10.1.0.3:7946, listed in retry_join on b.",
    evidence: ["c is running at 10.1.0.3:7946, in a cluster of 2."],
    advice: "If they belong together, run `serf join 10.1.0.3:7946`. If not, correct retry_join.",
    members: ["10.1.0.3:7946"],
  }]);
  deepEqual(lists(), ["a b", "a b", "c d", "c d"], "the doctor joins nobody");
});

Deno.test("with keep_joining off, two racks stay separate clusters, and the doctor reports the other one", async () => {
  const { site, agents, lists } = await twoRacks({ retryJoin: ["seeds", ...SEEDS], keepJoining: false }, 20);
  deepEqual(lists(), ["a b", "a b", "c d", "c d"]);
  equal(site.questions.splice(0).length <= 12, true, "names are asked only while an agent is alone");
  deepEqual((await findingsOf(site, agents[3]!)).map(({ members }) => members), [["10.1.0.1:7946"]]);
});

Deno.test("the doctor reports a library member outside the cluster at a retry_join address, but not an agent with another label", async () => {
  const site = new Site();
  const retryJoin = ["10.1.0.1", "10.1.0.3", "10.1.0.4"];
  const a = await site.agent("a", "10.1.0.1", { retryJoin, keepJoining: false });
  await site.agent("b", "10.1.0.2", { retryJoin, keepJoining: false });
  await site.run(15);
  await site.member("program", "10.1.0.3");
  await site.agent("staging", "10.1.0.4", { label: "staging" });
  deepEqual((await findingsOf(site, a)).map(({ evidence }) => evidence), [[
    "The agent at 10.1.0.3:7946 does not report its name.",
  ]]);
});

Deno.test("pods that formed separate clusters from partial DNS answers merge later, without losing events", async () => {
  const site = new Site();
  const pods = [];
  for (let i = 0; i < 6; i++) {
    site.dns["pods"] = [`10.1.0.${i - i % 2 + 1}`];
    pods.push(await site.agent(`pod-${i}`, `10.1.0.${i + 1}`, { retryJoin: ["pods"] }));
  }
  equal(pods[5]!.names(), "pod-4 pod-5");
  site.dns["pods"] = pods.map((_, i) => `10.1.0.${i + 1}`);
  const received: string[] = [];
  pods[0]!.agent.onEvent((event) => event.type === "user" && received.push(event.name));
  const sent = Array.from({ length: 60 }, (_, i) => `event-${i}`);
  for (const name of sent) {
    pods[1]!.agent.userEvent(name, null, false);
    await site.run(0.4);
  }
  await site.run(10);
  for (const pod of pods) equal(pod.names(), "pod-0 pod-1 pod-2 pod-3 pod-4 pod-5");
  deepEqual(received, sent);
});

Deno.test("two workers find their server by name, after it has returned at a new address without a snapshot", async () => {
  const site = new Site();
  site.dns["server"] = ["10.1.0.1"];
  const server = await site.agent("server", "10.1.0.1");
  for (const i of [2, 3]) await site.agent(`worker${i}`, `10.1.0.${i}`, { retryJoin: ["server"] });
  await site.run(10);
  server.host.signal("SIGTERM");
  await site.run(1_000);
  site.dns["server"] = ["10.1.0.9"];
  const returned = await site.agent("server", "10.1.0.9");
  await site.run(120);
  equal(returned.names(), "server worker2 worker3");
});

Deno.test("members with the same join_command share the work of running it, and the search continues when one stops", async () => {
  const site = new Site();
  const agents = [];
  site.dns["cloud"] = site.dns["other"] = ["10.1.0.1"];
  // Every other member has another command, which its neighbours by name cannot run for it.
  for (let i = 1; i <= 12; i++) {
    const joinCommand = i % 2 === 0 ? "cloud" : "other";
    agents.push(await site.agent(`host${10 + i}`, `10.1.0.${i}`, { joinCommand }));
  }
  await site.run(140);
  site.questions.length = 0;
  await site.run(180);
  // Each minute: one run of each command, and one more on average. Without sharing, there would be 36.
  ok(site.questions.length >= 6 && site.questions.length <= 16, `${site.questions}`);

  agents[1]!.host.signal("SIGTERM");
  const late = await site.agent("late", "10.1.0.99");
  site.dns["cloud"] = ["10.1.0.99"];
  await site.run(120);
  equal(late.names().split(" ").length, 12);
});

Deno.test("clusters merge even if DNS fails on the member that searches on behalf of the others", async () => {
  const site = new Site();
  site.dns["seeds"] = ["10.1.0.1"];
  const first = await site.agent("a", "10.1.0.1", { retryJoin: ["seeds"] });
  await site.agent("b", "10.1.0.2", { retryJoin: ["seeds"] });
  first.host.ownDns = {};
  await site.agent("c", "10.1.0.3");
  site.dns["seeds"] = ["10.1.0.3"];
  await site.run(600);
  equal(first.names(), "a b c");
});

Deno.test("keep_joining does not rejoin current members, or join a stranger at an IP address that it has already reached", async () => {
  const site = new Site();
  const flags = { retryJoin: ["seeds", "10.1.0.3"] };
  site.dns["seeds"] = ["10.1.0.1", "10.1.0.2"];
  const seed = await site.agent("seed", "10.1.0.3");
  const a = await site.agent("a", "10.1.0.1", flags);
  await site.agent("b", "10.1.0.2", flags);
  await site.run(3);
  seed.host.signal("SIGINT");
  await site.run(20);
  const { member } = a.agent.serf.lamportTimes;
  const stranger = await site.agent("stranger", "10.1.0.3");
  await site.run(130);
  equal(stranger.names(), "stranger");
  equal(a.agent.serf.lamportTimes.member, member, "each join would be announced");
});

Deno.test("keep_joining does not join a stranger at a former member's IP address, even while another address is unreachable", async () => {
  const site = new Site();
  await site.agent("a", "10.1.0.1");
  await site.agent("b", "10.1.0.2", { retryJoin: ["10.1.0.1", "10.1.0.3", "10.1.0.9"] });
  const late = await site.agent("late", "10.1.0.3", { startJoin: ["10.1.0.1"] });
  await site.run(30);
  late.host.signal("SIGINT");
  await site.run(10);
  const stranger = await site.agent("stranger", "10.1.0.3");
  await site.run(70);
  equal(stranger.names(), "stranger");
});

Deno.test("keep_joining finds a replacement host at an address where it found a member before", async () => {
  const site = new Site();
  const ips = Array.from({ length: 10 }, (_, i) => `10.1.0.${i + 2}`);
  site.dns["all"] = ["10.1.0.1"];
  const first = await site.agent("a", "10.1.0.1", { retryJoin: ["all"] });
  await site.agent("b", "10.1.0.99", { startJoin: ["10.1.0.1"] });
  // The pauses between searches grow to their maximum.
  await site.run(90);
  const others = [];
  for (const ip of ips) others.push(await site.agent(`at-${ip}`, ip));
  site.dns["all"] = ips;
  await site.run(65);
  equal(first.names().split(" ").length, 12);

  others.at(-1)!.host.signal("SIGTERM");
  await site.run(30);
  const successor = await site.agent("successor", ips.at(-1)!);
  await site.run(65);
  equal(successor.names().split(" ").length, 12);
});

for (const keepJoining of [undefined, false]) {
  Deno.test(`library members in two racks merge after a partition unless keepJoining is false: it is ${keepJoining}`, async () => {
    const site = new Site();
    const members = [];
    site.dns["far"] = ["10.1.0.3"];
    site.split(...RACKS);
    for (const [i, ip] of RACKS.flat().entries()) {
      members.push((await site.member("abcd"[i]!, ip, { join: ["10.1.0.1", "far"], keepJoining })).member);
    }
    await site.run(60);
    site.network.faults.heal();
    await site.run(120);
    for (const member of members) equal((await member.members()).length, keepJoining === false ? 2 : 4);
  });
}

const BESIDE_SILENT_DNS: readonly CommandLine[] = [
  { retryJoin: ["silent", "10.1.0.1"] },
  { retryJoin: ["silent", "server"] },
  { retryJoin: ["_serf._tcp.example.com"] },
  { startJoin: ["silent", "10.1.0.1"] },
  { joinCommand: "list" },
];

function siteWithSilentName(): Site {
  const site = new Site();
  site.silentNames.add("silent");
  site.dns["server"] = ["10.1.0.1"];
  site.dns["list"] = site.dns["_serf._tcp.example.com"] = ["silent", "server"];
  return site;
}

for (const flags of BESIDE_SILENT_DNS) {
  Deno.test(`an IP address is joined without waiting for an unresponsive DNS server: ${JSON.stringify(flags)}`, async () => {
    const site = siteWithSilentName();
    await site.agent("server", "10.1.0.1");
    const worker = await site.agent("worker", "10.1.0.2", flags);
    await site.run(1);
    equal(worker.names(), "server worker");
  });
}

Deno.test("an IP address is retried while a DNS lookup hangs, and the lookup is not repeated", async () => {
  const site = siteWithSilentName();
  const worker = await site.agent("worker", "10.1.0.2", { retryJoin: ["silent", "10.1.0.1"] });
  await site.run(2);
  await site.agent("server", "10.1.0.1");
  await site.run(3);
  deepEqual([worker.names(), site.questions.length], ["server worker", 1]);
  await site.run(16);
  match(worker.host.output, /Join completed\. Synced with 1 initial agents/);
});

Deno.test("an unresponsive DNS server delays neither the ready notification to systemd nor the start of a library member", async () => {
  const site = siteWithSilentName();
  const host = new Host(site, "10.1.0.2");
  const told: string[] = [];
  await site.agent("server", "10.1.0.1");
  host.environment["NOTIFY_SOCKET"] = "/run/notify";
  host.datagrams.set("/run/notify", told);
  await site.agent("worker", "10.1.0.2", { retryJoin: ["silent", "10.1.0.1"] }, host);
  const { member } = await site.member("program", "10.1.0.3", { join: ["silent", "10.1.0.1"] });
  match(told.join("\n"), /READY=1/);
  equal((await member.members()).length, 3);
});
