/**
 * Two agents with one name, in a cluster of three HashiCorp agents and three of ours: the members vote, and the newer
 * agent exits. Both agents can be of either program.
 */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, type RunningAgent } from "../lab/agents.ts";
import {
  ALIVE,
  type Implementation,
  type MixedCluster,
  NAMES,
  SPREAD_MS,
  testMixed,
} from "../support/mixed_cluster.ts";

/** Writes a line `EVENT NAME` for each member of each event. */
function writesMembersTo(file: string): string {
  return `-event-handler=member-join,member-leave,member-failed,member-reap=` +
    `while read -r name rest; do echo "$SERF_EVENT $name"; done >> ${file}`;
}

/** Starts an agent with the name of another agent, and joins it to the agent `door`. The new agent must exit. */
async function losesVote(
  cluster: MixedCluster,
  directory: string,
  program: Implementation,
  name: string,
  [host, door]: readonly [number, string],
): Promise<void> {
  const file = `${directory}/claimant-${host}`;
  const holder = cluster.agent(name);
  const linesBefore = holder.output.length;
  const claimant = await cluster.start(program, name, `127.0.58.${host}`, writesMembersTo(file));
  // The agent can exit before it responds.
  const joined = await runCommand(cluster.theirs, [
    "join",
    `-rpc-addr=${claimant.rpc}`,
    cluster.hostOf(door),
  ]);
  match(
    joined.stdout,
    /^Successfully joined cluster by contacting 1 nodes\.\n$|^Error joining the cluster: /,
  );
  equal(await claimant.ended(), 0, claimant.output);
  checkConflictLog(claimant, program, cluster.hostOf(name));
  const lines = (await Deno.readTextFile(file).catch(() => "")).trim().split("\n");
  ok(!lines.includes(`member-leave ${name}`) && !lines.includes(`member-failed ${name}`), lines.join());
  // If the new agent contacts the holder of the name, the holder starts a vote too, and wins it.
  if (door !== name) return;
  await eventually(`${name} knows of the conflict`, PATIENCE_MS, () => {
    const lines = holder.output.slice(linesBefore);
    return lines.includes(
      `Node name conflicts with another node at 127.0.58.${host}:7946. Names must be unique!`,
    ) &&
      /\[INFO\] serf: majority in name conflict resolution \[[1-9] \/ [1-9]\]\n/.test(lines);
  });
}

function checkConflictLog({ output }: RunningAgent, program: Implementation, holder: string): void {
  ok(
    output.includes(
      `[ERR] serf: Node name conflicts with another node at ${holder}:7946. Names must be unique! ` +
        "(Resolution enabled: true)\n",
    ),
    output,
  );
  // Debian's package corrects a spelling in HashiCorp's text.
  const word = program === "ours" ? "quiting" : "quit+ing";
  match(
    output,
    new RegExp(`\\[WARN\\] serf: minority in name conflict resolution, ${word} \\[[0-2] / [0-9]\\]\\n`),
  );
  match(output, /\[WARN\] agent: Serf shutdown detected, quitting\n/);
  match(output, /\[INFO\] agent: requesting serf shutdown\n/);
  match(output, /\[INFO\] agent: shutdown complete\n/);
  ok(!output.includes("requesting graceful leave"), output);
}

testMixed(
  "interop: of two agents with the same name, the newer one exits, whichever programs they run",
  // An agent that gets no vote in time exits. With this profile, the members have 8 s.
  { network: "127.0.58", args: ["-profile=wan"] },
  async (cluster, directory) => {
    await cluster.form(NAMES, (name) => [writesMembersTo(`${directory}/${name}`)]);
    await Promise.all([
      losesVote(cluster, directory, "ours", "h1", [31, "h1"]),
      losesVote(cluster, directory, "theirs", "o1", [32, "o1"]),
      losesVote(cluster, directory, "ours", "o2", [33, "h3"]),
      losesVote(cluster, directory, "theirs", "h2", [34, "o3"]),
    ]);
    await cluster.agree(ALIVE, SPREAD_MS);
    for (const name of NAMES) {
      const lines = (await Deno.readTextFile(`${directory}/${name}`)).trim().split("\n");
      deepEqual(lines.filter((line) => !line.startsWith("member-join ")), [], `${name} reports no failure`);
    }
  },
);
