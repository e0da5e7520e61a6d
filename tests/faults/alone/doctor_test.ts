/**
 * Injects faults. `serf doctor` must find each fault, on a healthy member and on the faulty member, and nothing else.
 * It runs alone, because the doctor also finds the pauses that other tests cause in its agents.
 */
import { deepEqual, match, ok } from "../../support/assert.ts";
import { eventually, runCommand, sleep } from "../../lab/agents.ts";
import { OURS } from "../../lab/binaries.ts";
import { CpuQuota } from "../../support/cpu_quota.ts";
import { CAN_FILTER, Firewall } from "../../lab/network/firewall.ts";
import type { LabAgent } from "../../lab/network/lab_agent.ts";
import { CAN_MOUNT, SmallDisk } from "../../support/namespaces.ts";
import type { Diagnosis, FindingCode } from "../../../lib/doctor/finding.ts";
import { type FaultCluster, type Step, testFaults } from "../../lab/faults/fault_cluster.ts";

const MEMBERS = ["o01", "o02", "o03", "o04", "o05", "o06", "o07", "o08", "o09", "h01"];
/** This member never has a fault. */
const HEALTHY = "o04";
const KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const NEW_KEY = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";
const OTHER_KEY = "kBHMhjkD3uFFRnfIOqAQXbCN1vXpJ2vWmMhYxQ6ggcA=";
/** No host has this number. */
const UNUSED_HOST = 222;

/** The number of events that fills a queue with 1000 messages, although gossip spreads about 50 events per second. */
const EVENTS = 1_500;

/** The packets that a member's firewall drops, and the expected findings. */
const BLOCKED: readonly [member: string, rules: Record<string, string>, codes: FindingCode[]][] = [
  ["o03", { input: "udp dport 7946" }, ["udp-inbound-blocked"]],
  ["o05", { output: "udp dport 7946" }, ["udp-outbound-blocked"]],
  ["o06", { input: "tcp dport 7946" }, ["tcp-inbound-blocked"]],
  ["o07", { output: "tcp dport 7946" }, ["tcp-outbound-blocked"]],
  ["o08", { input: "th dport 7946" }, ["inbound-blocked"]],
  ["o03", { output: "th dport 7946" }, ["udp-outbound-blocked", "tcp-outbound-blocked"]],
  ["o09", { input: "udp length > 1208" }, ["large-packets-dropped"]],
];

/** `CODE MEMBERS` of findings that remain in later steps, mostly because they cover the last ten minutes. */
const lasting = new Set<string>();

testFaults(
  "faults: the doctor diagnoses network, configuration and process faults",
  13,
  runSteps,
  CAN_FILTER && CAN_MOUNT,
  MEMBERS,
);

async function runSteps(cluster: FaultCluster, step: Step): Promise<void> {
  const { lab } = cluster;
  const restart = async (name: string, ...args: string[]) => {
    await cluster.agent(name).leave();
    await cluster.launch(name, { args });
  };
  await cluster.start(MEMBERS, { args: [`-encrypt=${KEY}`] });
  await cluster.agree();

  await step(
    "ten healthy members: nothing is found in ten runs, and HashiCorp's agent logs no warning",
    async () => {
      const warnings = await cluster.watch(/^.*\[(WARN|ERR)\].*$/gm);
      for (const name of [...MEMBERS.filter((name) => name !== "h01"), HEALTHY]) {
        await finds(cluster, "no fault", { [name]: [] });
      }
      // On a busy machine, the answer to one of its own probes can be late.
      const isLateProbe = (line: string) =>
        /Failed fallback ping: .* i\/o timeout|Was able to connect to/.test(line);
      deepEqual((await warnings()).filter(({ by, line }) => by === "h01" && !isLateProbe(line)), []);
    },
  );

  for (const [name, rules, codes] of BLOCKED) {
    const [[hook, match]] = Object.entries(rules) as [[string, string]];
    await step(`it finds that the firewall on ${name} drops ${hook} ${match}`, async () => {
      await using _firewall = await Firewall.drop(lab, cluster.hostOf(name), rules);
      const expected = codes.map((code) => `${code} ${name}`);
      await finds(cluster, `${hook} ${match}`, { [HEALTHY]: expected, [name]: expected });
    });
  }

  await step("on each side of a partition, it names the members of the other side", async () => {
    const left = ["o01", "o02", "o03", HEALTHY];
    const right = MEMBERS.filter((name) => !left.includes(name));
    const isLeft = (host: number) => left.includes(MEMBERS[host - 1]!);
    lab.setAll({ lossRatio: 1 }, (from, to) => isLeft(from) !== isLeft(to));
    await finds(cluster, "partition", {
      [HEALTHY]: [`partition ${right.sort()}`],
      o09: [`partition ${left.sort()}`],
    });
  });
  await cluster.agree();

  await step("it finds an isolated member, and then that the member missed a key rotation", async () => {
    const host = cluster.hostOf("o06");
    lab.setAll({ lossRatio: 1 }, (from, to) => from === host || to === host);
    await finds(cluster, "isolated", { [HEALTHY]: ["host-unreachable o06"], o06: ["isolated o06"] });
    await cluster.agree(undefined, [HEALTHY], (name) => name === "o06" ? "failed" : "alive");
    const { client } = cluster.agent(HEALTHY);
    await client.installKey(NEW_KEY);
    await client.useKey(NEW_KEY);
    await client.removeKey(KEY);
    lab.setAll({});
    await sleep(5_000);
    // The flags of the other agents still have the removed key.
    const outdated = MEMBERS.filter((name) => name.startsWith("o") && name !== "o06").map((name) =>
      `start-would-fail ${name}`
    );
    await finds(cluster, "key removed", {
      [HEALTHY]: ["key-wrong o06", ...outdated],
      o06: ["key-wrong o06"],
    });
    for (const finding of outdated) lasting.add(finding);
  });
  await restart("o06", `-encrypt=${NEW_KEY}`);

  await step("it finds a member with the wrong key, or with no key", async () => {
    await restart("o07", `-encrypt=${OTHER_KEY}`);
    await finds(cluster, "wrong key", { [HEALTHY]: ["key-wrong o07"], o07: ["key-wrong o07"] });
    await restart("o07");
    await finds(cluster, "no key", { [HEALTHY]: ["key-missing o07"], o07: ["key-missing o07"] });
  });
  await restart("o07", `-encrypt=${NEW_KEY}`);

  await step("it finds an advertised address that is unreachable or belongs to another member", async () => {
    const faults: [string, number, FindingCode][] = [
      ["o08", UNUSED_HOST, "address-unreachable"],
      ["o09", cluster.hostOf("o02"), "address-taken"],
    ];
    for (const [name, host, code] of faults) {
      await restart(name, `-encrypt=${NEW_KEY}`, `-advertise=${lab.addressOf(host)}`);
      await finds(cluster, code, { [HEALTHY]: [`${code} ${name}`], [name]: [`${code} ${name}`] });
      await cluster.agent(name).leave();
    }
  });

  await step("it finds a process that is paused repeatedly", async () => {
    // The agent measures each pause up to a second too short, because it measures from the next timer. The doctor
    // reports pauses of three seconds in total.
    for (let i = 0; i < 3; i++) {
      cluster.agent("o05").signal("SIGSTOP");
      await sleep(2_200);
      cluster.agent("o05").signal("SIGCONT");
      await sleep(500);
    }
    lasting.add("process-paused o05");
    await finds(cluster, "pauses", { [HEALTHY]: ["process-paused o05"], o05: ["process-paused o05"] });
  });

  await step("it finds a process that gets too little CPU time", async () => {
    await starve(cluster.agent("o06"));
    lasting.add("process-paused o06");
    await finds(cluster, "starved", { [HEALTHY]: ["process-paused o06"], o06: ["process-paused o06"] });
  });

  await step("it finds two hosts with the same name", async () => {
    await cluster.launch("o09", { args: [`-encrypt=${NEW_KEY}`, "-node=o03"] });
    lasting.add("name-conflict o03");
    await finds(cluster, "one name", { [HEALTHY]: ["name-conflict o03"], o03: ["name-conflict o03"] });
  });

  await step(
    "it finds a failing handler, a hanging handler and a full disk",
    () => troubleOnHost(cluster, "o07"),
  );

  await step("it finds an agent that cannot join any member at startup", async () => {
    const host = cluster.hostOf("o08");
    lab.setAll({ lossRatio: 1 }, (from, to) => from === host || to === host);
    await cluster.launch("o08", { args: [`-encrypt=${NEW_KEY}`] });
    await finds(cluster, "no join", { o08: ["join-failed o08"] });
  });

  await step("it names a sender of more events than gossip can spread", async () => {
    await Promise.all(Array.from({ length: EVENTS }, (_, i) => cluster.agent("o01").event(`burst-${i}`)));
    const { findings } = await diagnose(cluster, "o01");
    const long = findings.find(({ code, members }) => code === "queue-long" && members.includes("o01"));
    match(long?.text ?? JSON.stringify(findings), / o01 sent \d+ of them, such as "burst-\d+"/);
  });
}

/** Gives an agent almost no CPU time, until it has paused for four seconds in total. */
async function starve({ pid, client }: LabAgent): Promise<void> {
  const busyLoop = new Deno.Command("/bin/sh", { args: ["-c", "while :; do :; done"] }).spawn();
  const hasPaused = async () => {
    const { standstills } = await client.report();
    return standstills.reduce((sum, { lengthMs }) => sum + lengthMs, 0) >= 4_000;
  };
  using quota = new CpuQuota(`serf-doctor-${Deno.pid}`);
  quota.limit(0.005);
  quota.add(pid);
  quota.add(busyLoop.pid);
  await eventually("the agent has paused", 60_000, hasPaused).finally(() => busyLoop.kill("SIGKILL"));
  await busyLoop.status;
}

/** Restarts a member with a snapshot on a small disk and with event handlers. */
async function troubleOnHost(cluster: FaultCluster, name: string): Promise<void> {
  const directory = `${cluster.directory}/disk`;
  await Deno.mkdir(directory);
  await using disk = await SmallDisk.mount(directory);
  await cluster.agent(name).leave();
  await cluster.start([name], {
    binary: await disk.executable(`${cluster.directory}/agent`, OURS!),
    args: [
      `-encrypt=${NEW_KEY}`,
      `-snapshot=${directory}/snapshot`,
      "-event-handler=user:fail=exit 3",
      "-event-handler=user:hang=sleep 60",
    ],
  });
  const agent = cluster.agent(name);
  for (const event of ["fail", "hang"]) await agent.event(event);
  // After its join, the agent replaces its files. That can free space again.
  await eventually("the snapshot cannot be written", 30_000, async () => {
    if ((await agent.client.report()).snapshot?.error) return true;
    await disk.fill();
    await disk.fillPage("snapshot");
    await agent.event("write");
    return false;
  }, 2_000);
  await sleep(3_000);
  const expected = [`snapshot-failed ${name}`, `handler-failed ${name}`, `handler-slow ${name}`];
  await finds(cluster, "disk and handlers", { [HEALTHY]: expected, [name]: expected });
}

/**
 * Runs a diagnosis on several members at the same time, and prints the duration of each.
 * @param expected `CODE MEMBERS` of all findings, by the name of the asked member.
 */
async function finds(
  cluster: FaultCluster,
  fault: string,
  expected: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const results = await Promise.all(Object.keys(expected).map((asker) => diagnose(cluster, asker)));
  for (const result of results) {
    const { asker, findings, seconds } = result;
    const found = findings.map(({ code, members }) => `${code} ${[...members].sort()}`);
    console.log(`${fault}, asked at ${asker}: ${seconds} s: ${found}`);
    const wanted = expected[asker]!;
    const news = found.filter((one) => wanted.includes(one) || !lasting.has(one));
    deepEqual(news.sort(), wanted.toSorted(), JSON.stringify(result));
  }
}

/** A diagnosis with its duration, and the member on which it ran. */
interface TimedDiagnosis extends Diagnosis {
  readonly asker: string;
  readonly seconds: string;
}

async function diagnose(cluster: FaultCluster, asker: string): Promise<TimedDiagnosis> {
  const startMs = performance.now();
  const args = ["doctor", "-format=json", `-rpc-addr=${cluster.agent(asker).rpc}`];
  const { stdout, stderr, code } = await runCommand(OURS!, args);
  ok(code < 3, `doctor at ${asker}: ${stdout}${stderr}`);
  return { ...JSON.parse(stdout), asker, seconds: ((performance.now() - startMs) / 1_000).toFixed(1) };
}
