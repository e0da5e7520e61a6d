/**
 * User events in a cluster of three HashiCorp agents and three of ours: commands, long events, and the
 * replay of events to agents that join later.
 */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import {
  type Implementation,
  type MixedCluster,
  NAMES,
  programOf,
  SPREAD_MS,
  testMixed,
} from "../support/mixed_cluster.ts";
import { RunningChild } from "../support/running_child.ts";
import { linesOf, writesEventsTo } from "./event_files.ts";

const OTHER: Readonly<Record<Implementation, Implementation>> = { ours: "theirs", theirs: "ours" };

/** Checks that the commands `event` and `monitor` work with agents of the other program. */
async function commandsTell(cluster: MixedCluster, from: string, to: string): Promise<void> {
  const program = OTHER[programOf(from)];
  const monitor = new RunningChild(
    cluster[OTHER[programOf(to)]],
    ["monitor", `-rpc-addr=${cluster.agent(to).rpc}`],
    "/tmp",
  );
  try {
    ok(await monitor.until("Received event: member-join"), monitor.stderr);
    for (const coalesce of [true, false]) {
      const name = `by-command-${coalesce}`;
      const { stdout } = await cluster.by(program, from, "event", `-coalesce=${coalesce}`, name, from);
      equal(stdout, `Event '${name}' dispatched! Coalescing enabled: ${coalesce}\n`);
      ok(await monitor.until(`\tName: "${name}"\n`, SPREAD_MS), monitor.stderr);
    }
    match(monitor.stdout, /^Event Info:$/m);
    match(monitor.stdout, /^\tCoalesce: false$/m);
  } finally {
    await monitor.kill();
  }
}

testMixed(
  "interop: each program's event and monitor commands work with the agents of the other",
  { network: "127.0.52" },
  async (cluster) => {
    await cluster.form(["h2", "h3", "o2", "o3"]);
    await Promise.all([commandsTell(cluster, "o2", "h2"), commandsTell(cluster, "h3", "o3")]);
  },
);

/** Sends an event and waits until these agents have received it. */
async function send(
  cluster: MixedCluster,
  from: string,
  event: string,
  to: readonly string[],
  directory: string,
) {
  await cluster.by(OTHER[programOf(from)], from, "event", "-coalesce=false", event, from);
  for (const name of to) {
    await eventually(`${name} receives ${event}`, SPREAD_MS, async () => {
      return (await linesOf(`${directory}/${name}`)).includes(`${event} ${from}`);
    });
  }
}

/**
 * Waits until these agents gossip no event any more. An agent that joins earlier can receive old events by gossip,
 * before it has the push/pull that tells it which events are old.
 */
async function gossipEnds(cluster: MixedCluster, names: readonly string[]) {
  for (const name of names) {
    await eventually(`${name} has sent its events`, SPREAD_MS, async () => {
      return /\bevent_queue = 0$/m.test((await cluster.by("ours", name, "info")).stdout);
    });
  }
}

testMixed(
  "interop: an agent receives earlier events only if it joins with -replay",
  { network: "127.0.53" },
  async (cluster, directory) => {
    const argsOf = (name: string) => [writesEventsTo(`${directory}/${name}`)];
    const old = ["h1", "h2", "o1", "o2"];
    const late = ["h3", "o3"];
    await cluster.form(old, argsOf);
    await send(cluster, "o1", "past-of-ours", old, directory);
    await send(cluster, "h1", "past-of-theirs", old, directory);
    await gossipEnds(cluster, old);
    const joins = [["h3", "o1"], ["o3", "h1"]] as const;

    for (const [name, host] of joins) {
      await cluster.run(name, ...argsOf(name), `-join=${cluster.hostOf(host)}`);
    }
    await send(cluster, "o2", "present", late, directory);
    for (const name of late) deepEqual(await linesOf(`${directory}/${name}`), ["present o2"], name);
    // They leave. If they only ended, the others would still ping them, and then they would join before the command.
    for (const name of late) await cluster.agent(name).signal("SIGINT");

    for (const [name, host] of joins) {
      await Deno.remove(`${directory}/${name}`);
      await cluster.run(name, ...argsOf(name));
      const { stdout } = await cluster.by(
        OTHER[programOf(name)],
        name,
        "join",
        "-replay",
        cluster.hostOf(host),
      );
      equal(stdout, "Successfully joined cluster by contacting 1 nodes.\n");
    }
    const all = ["past-of-ours o1", "past-of-theirs h1", "present o2"];
    for (const name of late) {
      await eventually(`${name} receives ${all}`, PATIENCE_MS, async () => {
        const lines = await linesOf(`${directory}/${name}`);
        return all.every((line) => lines.includes(line));
      });
      deepEqual((await linesOf(`${directory}/${name}`)).toSorted(), all, `${name} receives each once`);
    }
    for (const name of old) {
      const lines = await linesOf(`${directory}/${name}`);
      equal(new Set(lines).size, lines.length, `${name} receives none twice: ${lines}`);
    }
  },
);

testMixed(
  "interop: events and queries of 5000 bytes reach the agents of both programs",
  { network: "127.0.60" },
  async (cluster, directory) => {
    const config = `${directory}/limits.json`;
    await Deno.writeTextFile(config, '{"user_event_size_limit": 9216, "query_size_limit": 9216}');
    await cluster.form(NAMES, (name) => [
      `-config-file=${config}`,
      `-event-handler=user=wc -c >> ${directory}/${name}`,
      "-event-handler=query=wc -c",
    ]);
    const payload = "x".repeat(5_000);
    await cluster.by("ours", "o1", "event", "long", payload);
    for (const name of NAMES) {
      await eventually(`${name} receives the event`, SPREAD_MS, async () => {
        return (await linesOf(`${directory}/${name}`)).join() === "5001";
      });
    }
    // No push/pull delivers a query.
    const { stdout } = await cluster.by("ours", "o1", "query", "-timeout=1m", "long", payload);
    for (const name of NAMES) match(stdout, new RegExp(`^Response from '${name}': 5001$`, "m"));
  },
);
