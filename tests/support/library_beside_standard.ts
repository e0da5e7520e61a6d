/** A member beside an agent that knows no requests, and a client of that agent. */
import { eventually, PATIENCE_MS, withPeers } from "../lab/agents.ts";
import { Client, Member } from "../../mod.ts";
import { deepEqual, equal, rejects } from "./assert.ts";

const HOST = "127.0.63.1";
const PATIENT = { timeoutMs: PATIENCE_MS };
const BRIEF = { timeoutMs: 500 };

/** Runs `check` with a member and a client, which both answer the query `echo`. */
export function besideStandardAgent(
  binary: string,
  check: (member: Member, client: Client) => Promise<void>,
): Promise<void> {
  return withPeers(async (start) => {
    const agent = await start({
      binary,
      name: "standard",
      host: HOST,
      args: ["-event-handler=query:fails=exit 1"],
    });
    await using client = await Client.connect({ address: agent.rpc });
    deepEqual([client.name, (await client.stats()).alone?.reason], ["standard", "no-contact"]);
    const member = await Member.start({ name: "program", bind: `${HOST}:0`, join: [HOST] });
    try {
      for (const each of [member, client]) {
        each.answer("echo", ({ from, text }) => `${from} ${text}`);
        each.answer("nothing", () => undefined);
        await eventually("both members", PATIENCE_MS, async () => (await each.stats()).members.alive === 2);
      }
      await check(member, client);
    } finally {
      member.close();
    }
  });
}

export async function checkCalls(member: Member, client: Client): Promise<void> {
  equal((await member.request("standard", "echo", "x", PATIENT)).text, "undefined x");
  equal((await client.request("program", "echo", "x", PATIENT)).text, "standard x");
  const failures = [
    member.request("standard", "fails", "", BRIEF),
    member.request("standard", "other", "", BRIEF),
    // The agent would take a decline for an empty answer.
    member.request("standard", "nothing", "", BRIEF),
    client.request("program", "nothing", "", BRIEF),
    client.request("nobody", "echo", "", BRIEF),
  ];
  await Promise.all(failures.map((call) => rejects(call, { code: "SERF_TIMEOUT" })));
  await rejects(member.request("standard", "echo", new Uint8Array(2_000)), { code: "SERF_TOO_LARGE" });
  await rejects(client.request("program", "echo", new Uint8Array(2_000)), { code: "SERF_TOO_LARGE" });
  await rejects(client.emit("long", new Uint8Array(2_000)), { code: "SERF_TOO_LARGE" });
}

/** Gossip carries these queries, and an overloaded machine loses some. So only the full tier sends them. */
export async function checkBurst(member: Member): Promise<void> {
  const burst = Array.from({ length: 600 }, () => Array.fromAsync(member.query("echo", "", PATIENT)));
  deepEqual(new Set((await Promise.all(burst)).map(({ length }) => length)), new Set([2]));
}
