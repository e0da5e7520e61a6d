/** Nothing from the network ends a program that uses the library. member_long_test.ts has the costly attacks. */
import { ok } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { testMembers } from "../support/attacked_members.ts";
import { close } from "../support/hostile_client.ts";
import { GOSSIP, resetCalls, sendLies, sendResets } from "../support/hostile_gossip.ts";
import { openFiles } from "../support/process_facts.ts";

testMembers("a member survives resets, false lengths, odd packets and a lack of descriptors", "127.0.94.1", {
  "resets": sendResets,
  async "resets before the accept"(host, program) {
    program.signal("SIGSTOP");
    await sendResets(host).finally(() => program.signal("SIGCONT"));
  },
  "false lengths": sendLies,
  async "packets of each type, from empty to the largest"(hostname) {
    const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
    for (let type = 0; type < 256; type++) {
      const packet = new Uint8Array([0, 1, 100, 65_507][type % 4]!).fill(type >> 2);
      await socket.send(packet, { transport: "udp", hostname, port: GOSSIP });
    }
    socket.close();
  },
  async "no descriptors"(hostname, { pid }) {
    const limit = async (count: number) =>
      ok((await runCommand("/usr/bin/prlimit", [`--pid=${pid}`, `--nofile=${count}:`])).code === 0);
    await limit(await openFiles(pid) + 5);
    const conns = await Promise.all(
      Array.from({ length: 50 }, () => Deno.connect({ hostname, port: GOSSIP })),
    );
    conns.forEach(close);
    await limit(1_024);
  },
  "a member that resets": resetCalls,
});
