/** Like HashiCorp's agent, ours retries the address in `-join` if the member there failed, but not if it left. */
import { deepEqual } from "../support/assert.ts";
import { eventually, membersOf, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

/** Listens at an agent's former address, and counts what arrives. */
function listenAt(hostname: string) {
  const traffic = { packets: 0, connections: 0 };
  const tcp = Deno.listen({ hostname, port: 7946 });
  const udp = Deno.listenDatagram({ transport: "udp", hostname, port: 7946 });
  const counting = Promise.all([
    Array.fromAsync(tcp, (connection) => (connection.close(), traffic.connections++)),
    Array.fromAsync(udp, () => traffic.packets++),
  ]);
  return { traffic, [Symbol.asyncDispose]: () => (tcp.close(), udp.close(), counting) };
}

/** @param block the digit after `127.0.162.` in the addresses of this test. */
async function retriesOnlyFailed(joiner: string, seeds: string, block: number) {
  const host = (index: number) => `127.0.162.${block}${index}`;
  const config = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(config, '{"reconnect_interval": "1s", "retry_interval": "1s"}');
  await withAgents(async (start) => {
    const [leaves, crashes] = await Promise.all(
      ["leaves", "crashes"].map((name, index) => start({ binary: seeds, name, host: host(index + 1) })),
    );
    const args = [`-config-file=${config}`, `-join=${host(1)}`, `-join=${host(2)}`];
    const worker = await start({ binary: joiner, name: "worker", host: host(3), args });
    const lists = (text: string) =>
      eventually(
        text,
        PATIENCE_MS,
        async () =>
          (await membersOf(joiner, worker.rpc)).map(({ name, status }) => `${name} ${status}`).includes(text),
      );
    await leaves.signal("SIGINT");
    await lists("leaves left");
    await crashes.kill();
    await lists("crashes failed");
    await using left = listenAt(host(1));
    await using failed = listenAt(host(2));
    await eventually("the failed member is retried", PATIENCE_MS, () => failed.traffic.connections >= 5);
    deepEqual(left.traffic, { packets: 0, connections: 0 });
  }).finally(() => Deno.remove(config));
}

testBoth(
  "-join: a seed is retried only if it failed, in every combination of the two programs",
  async (ours, theirs) => {
    const pairs = [[ours, ours], [ours, theirs], [theirs, ours], [theirs, theirs]];
    await Promise.all(pairs.map(([joiner, seeds], index) => retriesOnlyFailed(joiner, seeds, index + 1)));
  },
);
