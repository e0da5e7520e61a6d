/** Tests the promise of docs/reference/event-rules.md with seven agents: through cuts, bursts, partitions and restarts. */
import { deepEqual, equal } from "../support/assert.ts";
import { EventTap } from "../support/event_tap.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { AGREE_MS, type FaultCluster, SPREAD_MS, testFaults } from "../lab/faults/fault_cluster.ts";

const MEMBERS = ["o01", "o02", "o03", "o04", "o05", "o06", "o07"];
/** The member that is cut off, paused and restarted. */
const VICTIM = "o07";
/** The gossip about an event ends within this time. */
const CUT_MS = 1_500;

const series = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}.${i}`);

async function sendAtOnce(cluster: FaultCluster, sender: string, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => cluster.agent(sender).event(name)));
}

/** Waits until all running agents have each event once. @returns each agent's events, in the order of their arrival. */
async function arrivals(cluster: FaultCluster, names: readonly string[]): Promise<string[][]> {
  const wanted = new Set(names);
  const agents = [...cluster.agents.values()];
  const lists = () => agents.map(({ received }) => [...received.keys()].filter((name) => wanted.has(name)));
  await eventually(
    "all events at all",
    SPREAD_MS,
    () => lists().every(({ length }) => length === names.length),
  )
    .catch((error) => {
      throw new Error(
        `${error.message}: of ${names.length}, they have ${lists().map(({ length }) => length)}`,
      );
    });
  for (const { received } of agents) deepEqual(names.filter((name) => received.get(name) !== 1), []);
  return lists();
}

async function arriveInOrder(cluster: FaultCluster, names: readonly string[]): Promise<void> {
  for (const list of await arrivals(cluster, names)) deepEqual(list, names);
}

/** Starts a member, which joins by `retry_join` or by `-join`. */
async function launch(cluster: FaultCluster, name: string, way = "retry-join", config = {}): Promise<void> {
  const args = name === "o01" ? [] : [`-${way}=${cluster.lab.addressOf(cluster.hostOf("o01"))}`];
  await cluster.launch(name, { args, config: { reconnect_interval: "2s", retry_interval: "1s", ...config } });
}

async function newestWins(cluster: FaultCluster): Promise<void> {
  const tap = await EventTap.open(cluster.agent(VICTIM).rpc, "user:deploy,user:end");
  const send = (sender: string, name: string, payload: string) =>
    cluster.agent(sender).client.event({ name, payload: new TextEncoder().encode(payload), coalesce: true });
  try {
    cluster.lab.setAll({ lossRatio: 1 }, (_, to) => to === cluster.hostOf(VICTIM));
    await send("o01", "deploy", "v1");
    await cluster.agent("o01").event("after-v1");
    await sleep(CUT_MS);
    cluster.lab.setAll({});
    await send("o02", "deploy", "v2");
    await eventually("v2", SPREAD_MS, () => tap.received.some(({ payload }) => payload === "v2"));
    await eventually("v1", SPREAD_MS, () => cluster.agent(VICTIM).received.has("after-v1"));
    // When this event has left the coalescer, v1 does not wait there.
    await send(VICTIM, "end", "");
    await eventually("the end", SPREAD_MS, () => tap.received.some(({ name }) => name === "end"));
    equal(tap.received.findLast(({ name }) => name === "deploy")?.payload, "v2");
  } finally {
    tap.close();
  }
}

async function partition(cluster: FaultCluster): Promise<void> {
  const left = MEMBERS.slice(0, 4);
  const many = series("left", 700);
  const few = series("right", 5);
  cluster.lab.setAll({ lossRatio: 1 }, (from, to) => from <= left.length !== to <= left.length);
  await sendAtOnce(cluster, "o01", many);
  await sendAtOnce(cluster, VICTIM, few);
  await cluster.agree(AGREE_MS, left, (name) => left.includes(name) ? "alive" : "failed");
  cluster.lab.setAll({});
  await cluster.agree();
  await arriveInOrder(cluster, few);
  await arriveInOrder(cluster, many);
}

/** A handler observes the events, because a stream begins too late for those that an agent fetches at its start. */
async function restarts(cluster: FaultCluster): Promise<void> {
  const config = { snapshot_path: "snapshot", event_handlers: ["user:step=cat >> steps"] };
  const handled = async () =>
    (await Deno.readTextFile(`${cluster.directory}/steps`).catch(() => "")).split("\n").slice(0, -1);
  const sent: string[] = [];
  const send = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const payload = new TextEncoder().encode(`${sent.length}`);
      sent.push(`${sent.length}`);
      await cluster.agent("o02").client.event({ name: "step", payload, coalesce: false });
      await sleep(100);
    }
  };
  await cluster.agent(VICTIM).stop("SIGTERM");
  await launch(cluster, VICTIM, "join", config);
  await cluster.agree();
  for (const way of ["retry-join", "join", "retry-join"]) {
    await send(8);
    await cluster.agent(VICTIM).stop("SIGTERM");
    await send(16);
    await Promise.all([launch(cluster, VICTIM, way, config), send(12)]);
  }
  await send(4);
  await eventually("the last run", SPREAD_MS, async () => (await handled()).includes(sent.at(-1)!));
  deepEqual(await handled(), sent);
}

testFaults(
  "faults: every event arrives once and in order",
  35,
  async (cluster, step) => {
    const { lab } = cluster;
    await launch(cluster, "o01");
    await Promise.all(MEMBERS.slice(1).map((name) => launch(cluster, name, "join")));
    await cluster.agree();

    await step(
      "an event that was sent during a partition does not arrive after a newer one",
      () => newestWins(cluster),
    );

    await step("events arrive in order in bursts of 100 and 2000, and at 200 a second", async () => {
      const few = series("few", 100);
      const many = series("many", 2_000);
      const steady = series("steady", 600);
      await sendAtOnce(cluster, "o01", few);
      await arriveInOrder(cluster, few);
      await sendAtOnce(cluster, "o02", many);
      await arriveInOrder(cluster, many);
      for (const name of steady) await Promise.all([cluster.agent("o03").event(name), sleep(5)]);
      await arriveInOrder(cluster, steady);
    });

    await step("a member that is paused during 1000 events gets them all in order", async () => {
      const names = series("paused", 1_000);
      cluster.agent(VICTIM).signal("SIGSTOP");
      await sendAtOnce(cluster, "o04", names).then(() => sleep(CUT_MS))
        .finally(() => cluster.agent(VICTIM).signal("SIGCONT"));
      await arriveInOrder(cluster, names);
    });

    await step("all events arrive when all members send at once with 10 % packet loss", async () => {
      lab.setAll({ lossRatio: 0.1 });
      await Promise.all(MEMBERS.map((sender) => sendAtOnce(cluster, sender, series(sender, 150))));
      await arrivals(cluster, MEMBERS.flatMap((sender) => series(sender, 150)));
    });

    await step(
      "events from both sides of a partition arrive in order after it heals",
      () => partition(cluster),
    );

    await step(
      "a member with a snapshot handles each event once across three restarts",
      () => restarts(cluster),
    );

    await step("identical events from two members both arrive, even with the same Lamport time", async () => {
      await cluster.spread(["o01"], MEMBERS);
      lab.setAll({ delayMs: 200 });
      await Promise.all(["o01", "o02"].map((sender) => cluster.agent(sender).event("twin")));
      for (const { name, received } of cluster.agents.values()) {
        await eventually(`both at ${name}`, SPREAD_MS, () => received.get("twin") === 2);
      }
    });

    await step(
      "acknowledged events arrive even if their sender is killed or stopped right away",
      async () => {
        const killed = series("killed", 8);
        const stopped = series("stopped", 500);
        for (const name of killed) await cluster.agent("o06").event(name);
        await cluster.kill("o06");
        await sendAtOnce(cluster, "o05", stopped);
        await cluster.agent("o05").stop("SIGTERM");
        cluster.agents.delete("o05");
        await arrivals(cluster, killed);
        await arriveInOrder(cluster, stopped);
      },
    );
  },
  true,
  MEMBERS,
);
