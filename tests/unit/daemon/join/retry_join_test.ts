/** The first join of `-retry-join`: its log, its interval and its limit. In a simulated world. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { Site } from "./site.ts";

const FAILED = "Join failed: Failed to resolve x: lookup x: no such host";
const JOINING = "[INFO] agent: Joining cluster...(replay: false)";

/** Starts an agent that joins the name `x`, which does not resolve yet. */
async function retrying(retryMaxAttempts: number) {
  const site = new Site();
  const flags = { retryJoin: ["x"], retryIntervalMs: 20_000, retryMaxAttempts, keepJoining: false };
  const { host, agent } = await site.agent("a", "10.1.0.1", flags);
  return { site, host, agent, lines: () => host.output.match(/\[\w+\] agent: Join.*/g) ?? [] };
}

Deno.test("retry_join tries at once, then at every interval until it succeeds, even if others have joined the agent", async () => {
  const { site, lines } = await retrying(0);
  await site.agent("b", "10.1.0.2", { startJoin: ["10.1.0.1"] });
  await site.run(19);
  equal(lines().length, 2);
  await site.run(1);
  equal(lines().length, 4);
  site.dns["x"] = ["10.1.0.1", "10.1.0.2"];
  await site.run(60);
  const failure = [JOINING, `[WARN] agent: ${FAILED}, retrying in 20s`];
  deepEqual(lines(), [
    ...failure,
    ...failure,
    JOINING,
    "[INFO] agent: Join completed. Synced with 2 initial agents",
  ]);
  equal(site.questions.length, 3);
});

Deno.test("retry_join completes as soon as an extra attempt between two intervals succeeds", async () => {
  const { site, lines, agent } = await retrying(1);
  site.dns["x"] = ["10.1.0.1"];
  await site.run(2);
  equal(agent.reporter.hasJoined, true);
  await site.run(60);
  deepEqual(lines().slice(2), ["[INFO] agent: Join completed. Synced with 1 initial agents"]);
});

Deno.test("retry_join shuts the agent down after retry_max_attempts intervals, not counting the attempts in between", async () => {
  const { site, lines, agent } = await retrying(2);
  await site.run(39);
  equal(agent.serf.state, "alive");
  await site.run(5);
  equal(lines().at(-1), `[ERR] agent: ${FAILED}, maximum retry join attempts made, exiting`);
  deepEqual([lines().length, agent.serf.state, site.network.clock.armedCount], [6, "shutdown", 0]);
});

Deno.test("retry_join: a negative retry_max_attempts means no limit", async () => {
  const { site, lines } = await retrying(-1);
  await site.run(190);
  equal(lines().length, 20);
});

Deno.test("retry_join stops trying when the agent shuts down, even in the middle of an attempt", async () => {
  const site = new Site();
  site.silentNames.add("x");
  const { host } = await site.agent("a", "10.1.0.1", { retryJoin: ["x"] });
  host.signal("SIGTERM");
  await site.run(60);
  deepEqual([site.questions.length, host.output.endsWith("agent: shutdown complete\n")], [1, true]);
});
