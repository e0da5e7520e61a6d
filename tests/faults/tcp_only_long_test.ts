/** A firewall drops all UDP packets, and an agent restarts. Twenty clusters run side by side, because they mostly wait. */
import { deepEqual } from "../support/assert.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { makeUrgent, Priority } from "../lab/faults/priority.ts";
import { CAN_FILTER, Firewall } from "../lab/network/firewall.ts";
import { LabAgent, type LabAgentSpec } from "../lab/network/lab_agent.ts";
import { CAN_MAKE_NETWORKS, NetworkLab } from "../lab/network/network_lab.ts";

const CLUSTERS = 20;
/** `o` stands for our agent, and `h` for HashiCorp's. The first one restarts. */
const MEMBERS = ["o1", "o2", "o3", "h1"];
/** The time between two clusters, so that their agents do not start at the same time. */
const GAP_MS = 3_000;
/** Longer than a suspicion without confirmations, which takes 24 s. */
const OBSERVE_MS = 40_000;
const FORM_MS = 90_000;

function specsOf(lab: NetworkLab, cluster: number, directory: string): LabAgentSpec[] {
  const hostOf = (index: number) => cluster * MEMBERS.length + index + 1;
  return MEMBERS.map((member, index) => ({
    binary: member.startsWith("o") ? OURS! : THEIRS!,
    name: `${member}-${cluster}`,
    host: hostOf(index),
    directory,
    logDirectory: directory,
    config: {},
    args: [1, 2].map((step) => `-retry-join=${lab.addressOf(hostOf((index + step) % MEMBERS.length))}`),
  }));
}

async function allAlive(agents: readonly LabAgent[]): Promise<boolean> {
  const lists = await Promise.all(agents.map((agent) => agent.statuses()));
  return lists.every((list) => agents.every(({ name }) => list.get(name) === "alive"));
}

/** @returns the log lines of all members of one cluster, from the block of UDP on. */
async function restartWithoutUdp(lab: NetworkLab, specs: readonly LabAgentSpec[]): Promise<string[]> {
  await using stack = new AsyncDisposableStack();
  const start = async (spec: LabAgentSpec) => stack.adopt(await LabAgent.start(lab, spec), (it) => it.kill());
  const agents = [];
  for (const spec of specs) agents.push(await start(spec));
  await eventually("the cluster forms", FORM_MS, () => allAlive(agents), 500);
  // The agents open their idle streams.
  await sleep(4_000);
  for (const { host } of specs) stack.use(await Firewall.drop(lab, host, { input: "udp dport 7946" }));
  await sleep(3_000);
  await agents[0].stop("SIGTERM");
  agents[0] = await start(specs[0]);
  await sleep(OBSERVE_MS);
  const logs = await Promise.all(agents.map((agent) => agent.log()));
  return logs.flatMap((log, index) => log.split("\n").map((line) => `${specs[index].name}: ${line.trim()}`));
}

Deno.test({
  name:
    "faults: only TCP passes, and an agent restarts: no member is declared failed, in 20 clusters of both programs",
  ignore: OURS === undefined || THEIRS === undefined || !CAN_MAKE_NETWORKS || !CAN_FILTER,
  async fn() {
    await using _priority = await makeUrgent(Deno.pid, Priority.urgent);
    await using lab = await NetworkLab.create(CLUSTERS * MEMBERS.length, 1);
    const directory = await Deno.makeTempDir({ prefix: "serf-faults-" });
    const runs = Array.from({ length: CLUSTERS }, async (_, cluster) => {
      await sleep(cluster * GAP_MS);
      return await restartWithoutUdp(lab, specsOf(lab, cluster, directory));
    });
    // After an error, the other clusters still need the network.
    await Promise.allSettled(runs);
    const logs = await Promise.all(runs);
    const having = (pattern: RegExp) =>
      logs.filter((lines) => lines.some((line) => pattern.test(line))).length;
    const suspected = having(/Suspect o1-\d+ has failed/);
    console.log(
      `${CLUSTERS} restarts: ${suspected} with a suspicion, ${having(/EventMemberFailed/)} with a failure`,
    );
    deepEqual(logs.flat().filter((line) => line.includes("EventMemberFailed")), [], `logs: ${directory}`);
    deepEqual(having(/over TCP but UDP probes failed/), CLUSTERS);
    await Deno.remove(directory, { recursive: true });
  },
});
