/** Agents of another cluster get the addresses of a member that failed and of one that left. Nobody has a key. */
import { deepEqual, ok } from "../support/assert.ts";
import {
  commandAt,
  eventually,
  membersOf,
  PATIENCE_MS,
  type RunningAgent,
  withPeers,
} from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

/** @param block the digit after `127.0.161.` in the addresses of this test. */
async function staysApart(ours: string, strangers: string, block: number): Promise<void> {
  const host = (index: number) => `127.0.161.${block}${index}`;
  const listOf = async ({ rpc }: RunningAgent) =>
    (await membersOf(ours, rpc)).map(({ name, status }) => `${name} ${status}`);
  const logs = (agent: RunningAgent, text: string) =>
    eventually(`${agent.name} logs "${text}"`, PATIENCE_MS, () => agent.output.includes(text));
  const directory = await Deno.makeTempDir({ prefix: "serf-strangers-" });
  const config = `${directory}/config.json`;
  const snapshot = `${directory}/snapshot`;
  await Deno.writeTextFile(config, '{"reconnect_interval": "500ms", "retry_interval": "1s"}');
  await withPeers(async (start) => {
    const [crashes, leaves] = await Promise.all([
      start({ binary: ours, name: "crashes", host: host(1) }),
      start({ binary: ours, name: "leaves", host: host(2) }),
    ]);
    const args = [`-config-file=${config}`, `-join=${host(1)}`, `-join=${host(2)}`];
    const worker = await start({ binary: ours, name: "worker", host: host(3), args });
    await eventually("all have met", PATIENCE_MS, async () => (await listOf(crashes)).length === 3);
    await leaves.signal("SIGINT");
    await crashes.kill();
    const gone = ["crashes failed", "leaves left", "worker alive"];
    await eventually("both are gone", PATIENCE_MS, async () => `${await listOf(worker)}` === `${gone}`);

    const one = await start({ binary: strangers, name: "one", host: host(1) });
    const two = await start({ binary: strangers, name: "two", host: host(2), args: [`-join=${host(1)}`] });
    await commandAt(ours, worker, "event", "-coalesce=false", "deploy");
    await commandAt(ours, worker, "tags", "-set", "role=web");
    await Deno.writeTextFile(snapshot, `alive: crashes ${host(1)}:7946\nalive: leaves ${host(2)}:7946\n`);
    const returns = await start({
      binary: ours,
      name: "returns",
      host: host(4),
      args: [`-snapshot=${snapshot}`],
    });

    // No list shows an attempt that has changed nothing.
    await logs(worker, `Not reconnecting to ${host(1)}:7946: the agent there does not answer as crashes`);
    // `returns` pings both addresses, and the worker keeps pinging the member that failed.
    await eventually(
      "the worker has asked",
      PATIENCE_MS,
      () =>
        one.output.split("unexpected node crashes").length > 2 &&
        two.output.includes("unexpected node leaves"),
    );
    await logs(returns, "Failed to re-join any previously known node");
    deepEqual(await listOf(worker), gone);
    deepEqual(await listOf(returns), ["returns alive"]);
    for (const stranger of [one, two]) {
      deepEqual(await listOf(stranger), ["one alive", "two alive"]);
      ok(!/deploy|\[ERR\]/.test(stranger.output), stranger.output);
    }

    await Promise.all([one.kill(), two.kill()]);
    await start({ binary: ours, name: "crashes", host: host(1) });
    await eventually(
      "it is found",
      PATIENCE_MS,
      async () => (await listOf(worker)).includes("crashes alive"),
    );
  }).finally(() => Deno.remove(directory, { recursive: true }));
}

testBoth("strangers: agents of this program at remembered addresses are not joined", (ours) => {
  return staysApart(ours, ours, 1);
});

testBoth("strangers: HashiCorp's agents at remembered addresses are not joined", (ours, theirs) => {
  return staysApart(ours, theirs, 2);
});
