/** A rollout to many whole agents, in virtual time. With `DEPLOY_MEMBERS=1000`, it takes six minutes. */
import { deepEqual, match, ok } from "../../support/assert.ts";
import { Fleet } from "./fleet.ts";
import { deployedLines } from "../../../lib/cli/deploy/deployed_text.ts";

/** @returns the time of a rollout with ten hosts at a time, and the bytes of the leader's calls in both directions. */
async function measure(size: number): Promise<{ seconds: number; bytes: number }> {
  const fleet = new Fleet(size);
  const leader = fleet.hosts[0]!;
  for (const host of fleet.hosts) {
    host.config = { eventHandlers: [{ command: "deploy", events: ["user:deploy"] }] };
  }
  await fleet.start();
  while (leader.agent.serf.memberlist.aliveCount < size) await fleet.pass(1_000);
  const { extension } = leader.agent.serf;
  const ask = extension.ask.bind(extension);
  const beganMs = leader.clock.nowMs();
  let bytes = 0;
  extension.ask = (member, request, done) =>
    ask(member, request, (reply) => (bytes += request.length + (reply?.length ?? 0), done(reply)));
  const { onRequest } = extension;
  extension.onRequest = (request) => {
    const reply = onRequest(request);
    bytes += request.length + (reply?.length ?? 0);
    return reply;
  };
  const results = await fleet.finish(await fleet.plan(leader, "v1", { batch: "10", retain: true }));
  const seconds = (leader.clock.nowMs() - beganMs) / 1_000;
  const measured = { seconds, bytes };
  await fleet.pass(20_000);
  deepEqual([results.length, results.filter((result) => !result.endsWith(" ok"))], [size, []]);
  ok(
    fleet.hosts.every(({ payloads, agent }) =>
      `${payloads}` === "v1" && agent.deployments.retained.list().length === 1
    ),
  );
  const askedMs = leader.clock.nowMs();
  const lines = deployedLines(await fleet.deployed(leader)).join("\n");
  match(lines, new RegExp(`^deploy +v1 .{1,20} and ${size - 3} others .{1,40}$`));
  for (const { agent } of fleet.hosts) agent.shutdown();
  console.log(
    `${size} members: ${seconds} s, ${measured.bytes} bytes; serf deployed: ${
      leader.clock.nowMs() - askedMs
    } ms`,
  );
  return measured;
}

Deno.test("a rollout's duration and traffic grow at most linearly with the number of hosts", async () => {
  const size = Number(Deno.env.get("DEPLOY_MEMBERS") ?? 300);
  const small = await measure(size / 10);
  const large = await measure(size);
  ok(large.seconds < 11 * small.seconds && large.bytes < 11 * small.bytes);
});
