/** HashiCorp's agent misses the return of a member, and goes on listing its old leave, with a later and later time. */
import { equal } from "../support/assert.ts";
import { eventually, membersOf, sleep } from "../lab/agents.ts";
import { SPREAD_MS, testMixed } from "../support/mixed_cluster.ts";

testMixed(
  "mixed: a member that left, returned and crashed stays failed, although HashiCorp's agent lists it as left",
  { network: "127.0.93", args: ["-profile=local"] },
  async (cluster) => {
    const statusAt = async (agent: string, member: string) =>
      (await membersOf(cluster.theirs, cluster.agent(agent).rpc)).find(({ name }) => name === member)?.status;
    const until = (agent: string, member: string, status: string) =>
      eventually(`${agent} lists ${member} as ${status}`, SPREAD_MS, async () => {
        return await statusAt(agent, member) === status;
      });
    await cluster.form(["o1", "o2", "h1"]);
    await cluster.by("theirs", "o2", "leave");
    await cluster.agent("o2").ended();
    await until("h1", "o2", "left");

    Deno.kill(cluster.agent("h1").pid, "SIGSTOP");
    await until("o1", "h1", "failed");
    await cluster.run("o2", `-join=${cluster.hostOf("o1")}`);
    await until("o1", "o2", "alive");
    await cluster.kill("o2");
    await until("o1", "o2", "failed");
    Deno.kill(cluster.agent("h1").pid, "SIGCONT");
    await until("o1", "h1", "alive");

    // In the first push/pull, h1 takes over the time of the join message. In the second, it lists the leave with it.
    await cluster.meet(["o1", "h1"]);
    equal(await statusAt("h1", "o2"), "left");
    // Longer than a leave message is held.
    await sleep(3_500);
    equal(await statusAt("o1", "o2"), "failed");
  },
);
