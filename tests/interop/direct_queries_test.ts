/** Direct queries, long queries and long responses, beside HashiCorp's agent. */
import { deepEqual, equal, match } from "../support/assert.ts";
import { withPeers } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { Client } from "../../mod.ts";
import { checkMarkBesideStandard } from "../support/mark_beside_standard.ts";
import { testMixed } from "../support/mixed_cluster.ts";

testBoth(
  "interop: members detect who supports direct queries via HashiCorp's agent, even after a downgrade and an upgrade",
  (ours, theirs) => withPeers((start) => checkMarkBesideStandard(ours, theirs, start)),
);

testMixed(
  "interop: long queries and responses arrive, or their loss is reported to the sender of the query",
  { network: "127.0.84" },
  async (cluster, directory) => {
    await Deno.writeTextFile(`${directory}/limits.json`, JSON.stringify({ query_size_limit: 8_192 }));
    await cluster.form(["o1", "o2", "h1"], (name) => [
      `-config-file=${directory}/limits.json`,
      "-event-handler=query:count=wc -c",
      ...name === "o2" ? ["-event-handler=query:huge=head -c 70000 /dev/zero"] : [],
      ...name === "o1" ? ["-http-addr=127.0.84.11:7380"] : [],
    ]);
    const query = (...args: string[]) => cluster.by("ours", "o1", "query", "-timeout=1m", ...args);

    const long = await query("-all", "count", "x".repeat(5_000));
    equal(long.stdout.match(/Response from '..': 5001/g)?.length, 3, long.stdout);
    match((await cluster.by("theirs", "h1", "info")).stdout, /query_queue = 0\n/);

    const huge = await query("-node=o2", "huge");
    deepEqual([huge.code, huge.stderr], [
      0,
      "The response from 'o2' was lost: its handler printed more than 61440 bytes\n",
    ]);

    const events = await fetch("http://127.0.84.11:7380/v1/queries", {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ name: "huge", nodes: ["o2"], timeoutMs: 60_000 }),
    });
    match(await events.text(), /event: done\ndata: \{"lost":\{"o2":"its handler printed more/);

    const filtered = await query(`-tag=role=${"a|".repeat(300)}`, "count");
    equal(filtered.code, 1);
    match(
      filtered.stderr + filtered.stdout,
      /the filter for the tag 'role' has 600 characters; shorten it to 512\n$/,
    );

    const logged: string[] = [];
    const log = (_level: string, text: string) => void logged.push(text);
    const [asker, answerer] = await Promise.all(
      ["o1", "o2"].map((name) => Client.connect({ address: cluster.agent(name).rpc, log })),
    );
    try {
      await Array.fromAsync(asker!.query("huge", "", { nodes: ["o2"], timeoutMs: 60_000 }));
      match(logged.join(), /Lost the response from o2 for query huge/);
      const reply = crypto.getRandomValues(new Uint8Array(20_000));
      answerer!.answer("dump", () => reply);
      // The agent handles the requests of a client in order, so it has the subscription after this one.
      await answerer!.members();
      const ask = () => Array.fromAsync(asker!.query("dump", "", { nodes: ["o2"], timeoutMs: 60_000 }));
      const answers = (await Promise.all(Array.from({ length: 100 }, ask))).flat();
      deepEqual(answers.map(({ payload }) => payload.length), new Array(100).fill(reply.length));
    } finally {
      asker!.close();
      answerer!.close();
    }
    // On a busy machine, the failure detector can complain too. Only complaints about Serf's messages count.
    equal(cluster.agent("h1").output.match(/\[(WARN|ERR)\] (serf:|.*user message).*/)?.[0], undefined);
  },
);
