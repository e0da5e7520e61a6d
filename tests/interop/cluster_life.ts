/**
 * A cluster of three HashiCorp agents and three of ours: all agents report the same joins, leaves, failures and tags.
 */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import {
  eventually,
  type MemberRow,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
} from "../lab/agents.ts";
import { ALIVE, type MixedCluster, programOf, SPREAD_MS } from "../support/mixed_cluster.ts";

/** Joins in both directions, by flag and by command. */
async function form(cluster: MixedCluster): Promise<void> {
  await cluster.run("h1");
  await cluster.run("o1", `-join=${cluster.hostOf("h1")}`);
  await cluster.run("h2", `-join=${cluster.hostOf("o1")}`);
  await cluster.run("o2");
  await cluster.run("h3");
  await cluster.run("o3", `-retry-join=${cluster.hostOf("h2")}`);
  for (const [binary, from, to] of [[cluster.ours, "h3", "o2"], [cluster.theirs, "o2", "h1"]] as const) {
    const result = await runCommand(binary, [
      "join",
      `-rpc-addr=${cluster.agent(from).rpc}`,
      cluster.hostOf(to),
    ]);
    equal(result.stdout, "Successfully joined cluster by contacting 1 nodes.\n");
  }
  await cluster.agree(ALIVE, SPREAD_MS);
}

async function tagsTravel(cluster: MixedCluster): Promise<void> {
  const set = [["h1", cluster.ours, "web"], ["o1", cluster.theirs, "db"], [
    "o2",
    cluster.ours,
    "cache",
  ]] as const;
  for (const [name, binary, role] of set) {
    const rpc = `-rpc-addr=${cluster.agent(name).rpc}`;
    const result = await runCommand(binary, ["tags", rpc, "-set", `role=${role}`, "-set", "dc=a,b"]);
    equal(result.stdout, "Successfully updated agent tags\n");
  }
  const tagsOf = (rows: MemberRow[], name: string) => rows.find((row) => row.name === name)?.tags["role"];
  for (const agent of cluster.agents.values()) {
    await eventually(`${agent.name} sees the tags`, SPREAD_MS, async () => {
      const rows = await membersOf(cluster.ours, agent.rpc);
      return set.every(([name, , role]) => tagsOf(rows, name) === role);
    });
  }
  await cluster.agree(ALIVE, SPREAD_MS);
  const filtered = await cluster.ask("o1", "members", "-tag=role=ca.*", "-format=json");
  deepEqual(JSON.parse(filtered).members.map((row: MemberRow) => row.name), ["o2"]);
  await runCommand(cluster.theirs, ["tags", `-rpc-addr=${cluster.agent("o1").rpc}`, "-delete", "dc"]);
  await eventually("h2 sees the deleted tag", SPREAD_MS, async () => {
    const rows = await membersOf(cluster.theirs, cluster.agent("h2").rpc);
    return rows.find((row) => row.name === "o1")?.tags["dc"] === undefined;
  });
}

/** Kills an agent, waits until all others report the failure, and restarts the agent. */
async function killedIsFailedAndComesBack(cluster: MixedCluster, name: string): Promise<void> {
  await cluster.kill(name);
  await cluster.agree({ ...ALIVE, [name]: "failed" }, SPREAD_MS);
  await cluster.run(name, `-join=${cluster.hostOf("o1")}`);
  await cluster.agree(ALIVE, SPREAD_MS);
}

async function leaverIsLeft(cluster: MixedCluster, name: string, leave: () => Promise<void>): Promise<void> {
  const agent = cluster.agent(name);
  await leave();
  equal(await agent.ended(), 0, `${name} ends with 0 after leaving`);
  cluster.agents.delete(name);
  await cluster.agree({ ...ALIVE, [name]: "left" }, SPREAD_MS);
  await cluster.run(name, `-join=${cluster.hostOf("h1")}`);
  await cluster.agree(ALIVE, SPREAD_MS);
}

/** Runs `force-leave` against the agent `at`, with the command of that agent's implementation. */
async function forceLeave(cluster: MixedCluster, at: string, ...args: string[]): Promise<void> {
  const result = await cluster.by(programOf(at), at, "force-leave", ...args);
  deepEqual([result.code, result.stdout], [0, ""]);
}

/** @returns the status of `member` on each running agent that lists it. */
async function statusesOf(cluster: MixedCluster, member: string): Promise<string[]> {
  const lists = await Promise.all(
    [...cluster.agents.values()].map(({ rpc }) => membersOf(cluster.theirs, rpc)),
  );
  return lists.flat().filter(({ name }) => name === member).map(({ status }) => status);
}

/**
 * Forces out a member that has left and rejoined before, then prunes and restarts it. If gossip misses one of our
 * agents, push/pulls do not repair this leave, and the user must repeat the command (protocol.md D.2).
 */
async function rejoinedIsForcedOut(cluster: MixedCluster, member: string, at: string): Promise<void> {
  await cluster.kill(member);
  await cluster.agree({ ...ALIVE, [member]: "failed" }, SPREAD_MS);
  await forceLeave(cluster, at, member);
  const theirs = [...cluster.agents.keys()].filter((name) => programOf(name) === "theirs");
  await cluster.agree({ ...ALIVE, [member]: "left" }, SPREAD_MS, [at, ...theirs]);
  await eventually(`no agent lists ${member} as failed`, SPREAD_MS, async () => {
    if (!(await statusesOf(cluster, member)).includes("failed")) return true;
    await forceLeave(cluster, at, member);
    return false;
  }, 1_000);
  await cluster.agree({ ...ALIVE, [member]: "left" }, SPREAD_MS);
  const rest: Record<string, string> = { ...ALIVE };
  delete rest[member];
  // Push/pulls do not repeat a prune. If gossip misses a member, the user must repeat the command.
  await eventually(`no agent lists ${member}`, SPREAD_MS, async () => {
    await forceLeave(cluster, at, "-prune", member);
    return (await statusesOf(cluster, member)).length === 0;
  }, 1_000);
  await cluster.agree(rest, SPREAD_MS);
  await cluster.run(member, `-join=${cluster.hostOf("h1")}`);
  await cluster.agree(ALIVE, SPREAD_MS);
}

/** For a member that has never left before, a single `force-leave` must reach every agent. */
async function oneForceLeaveIsEnough(cluster: MixedCluster): Promise<void> {
  await Promise.all([cluster.kill("o2"), cluster.kill("h2")]);
  await cluster.agree({ ...ALIVE, o2: "failed", h2: "failed" }, SPREAD_MS);
  await forceLeave(cluster, "h1", "o2");
  await forceLeave(cluster, "o1", "h2");
  await cluster.agree({ ...ALIVE, o2: "left", h2: "left" }, SPREAD_MS);
}

/** Runs the read-only commands of both programs with agents of both programs. */
async function commandsWork(cluster: MixedCluster, encrypted: boolean): Promise<void> {
  for (const agent of ["o1", "h1"]) {
    const info = await cluster.ask(agent, "info");
    match(info, new RegExp(`\\tname = ${agent}\n`));
    match(info, /\tmembers = 6\n/);
    match(info, new RegExp(`\\tencrypted = ${encrypted}\n`));
    await estimatesRtt(cluster.ours, cluster.agent(agent).rpc);
    await estimatesRtt(cluster.theirs, cluster.agent(agent).rpc);
    equal(await cluster.ask(agent, "rtt", "o1", "nobody"), 'Could not find a coordinate for node "nobody"\n');
    match(
      await cluster.ask(agent, "members", "-detailed"),
      /Protocol Version: 5 {2}Available Protocol Range: \[2, 5\]/,
    );
    for (const binary of [cluster.ours, cluster.theirs]) {
      await monitorShowsLogs(binary, cluster.agent(agent).rpc);
    }
  }
  for (const binary of [cluster.ours, cluster.theirs]) {
    match((await runCommand(binary, ["keygen"])).stdout, /^[A-Za-z0-9+/]{43}=\n$/);
    match(
      (await runCommand(binary, ["version"])).stdout,
      /\nAgent Protocol: 5 \(Understands back to: 2\)\n/,
    );
  }
}

/** A coordinate exists after the agent has probed both members, at one probe per second. */
async function estimatesRtt(binary: string, rpc: string): Promise<void> {
  await eventually(`rtt at ${rpc}`, PATIENCE_MS, async () => {
    const result = await runCommand(binary, ["rtt", `-rpc-addr=${rpc}`, "o1", "h2"]);
    return result.code === 0 && /^Estimated o1 <-> h2 rtt: [0-9]+\.[0-9]{3} ms\n$/.test(result.stdout);
  });
}

async function monitorShowsLogs(binary: string, rpc: string): Promise<void> {
  const child = new Deno.Command(binary, {
    args: ["monitor", "-log-level=debug", `-rpc-addr=${rpc}`],
    clearEnv: true,
    stdout: "piped",
    stderr: "null",
  }).spawn();
  let text = "";
  const reading = (async () => {
    const decoder = new TextDecoder();
    for await (const chunk of child.stdout) text += decoder.decode(chunk, { stream: true });
  })();
  try {
    await eventually("monitor prints the agent's log", PATIENCE_MS, () => text.includes("EventMemberJoin"));
  } finally {
    child.kill("SIGINT");
    await reading;
  }
  equal((await child.status).code, 0);
}

export async function lifeOfACluster(cluster: MixedCluster, encrypted: boolean): Promise<void> {
  await form(cluster);
  for (const agent of cluster.agents.values()) {
    ok(agent.output.includes(`Encrypted: ${encrypted}`), `${agent.name} says Encrypted: ${encrypted}`);
  }
  await commandsWork(cluster, encrypted);
  await tagsTravel(cluster);
  await killedIsFailedAndComesBack(cluster, "o3");
  await killedIsFailedAndComesBack(cluster, "h3");
  await leaverIsLeft(cluster, "o3", async () => void (await cluster.agent("o3").signal("SIGINT")));

  await leaverIsLeft(cluster, "o3", () => rpcLeave(cluster.theirs, cluster.agent("o3")));
  await leaverIsLeft(cluster, "h3", () => rpcLeave(cluster.ours, cluster.agent("h3")));
  await rejoinedIsForcedOut(cluster, "o3", "h1");
  await rejoinedIsForcedOut(cluster, "h3", "o1");
  await oneForceLeaveIsEnough(cluster);
}

async function rpcLeave(binary: string, agent: RunningAgent): Promise<void> {
  const result = await runCommand(binary, ["leave", `-rpc-addr=${agent.rpc}`]);
  equal(result.stdout, "Graceful leave complete\n");
}
