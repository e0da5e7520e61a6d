/** Programs with the library, beside our agents and HashiCorp's. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { besideStandardAgent, checkCalls } from "../support/library_beside_standard.ts";
import {
  type AgentSpec,
  commandAt,
  eventually,
  membersOf,
  PATIENCE_MS,
  type RunningAgent,
  withPeers,
} from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { Client, type Cluster, type ClusterEvent, Member } from "../../mod.ts";

const KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";

/** Collects the events of a stream. */
class Seen {
  readonly events: ClusterEvent[] = [];
  error: unknown = undefined;

  constructor(cluster: Cluster) {
    void this.#read(cluster.events()).catch((error) => this.error = error);
  }

  async #read(events: AsyncIterable<ClusterEvent>): Promise<void> {
    for await (const event of events) this.events.push(event);
  }

  /** Each event as a short text, such as `member-join web`. */
  get texts(): string[] {
    return this.events.map((event) => {
      if (event.type === "members") {
        return `members ${event.members.map(({ name }) => name).sort()}${
          event.afterGap ? " after a gap" : ""
        }`;
      }
      return event.type === "user"
        ? `user ${event.name} ${event.text}`
        : `${event.type} ${event.member.name}`;
    });
  }

  async has(text: string): Promise<void> {
    await eventually(`"${text}"`, PATIENCE_MS, () => this.texts.includes(text)).catch((error) => {
      throw new Error(`${error.message}, but\n${this.texts.join("\n")}`);
    });
  }
}

/** Waits until a query gets exactly these answers. At HashiCorp's agent, each query lasts until its timeout. */
async function isAnswered(cluster: Cluster, name: string, answers: readonly string[]): Promise<void> {
  await eventually(`${name} is answered with ${answers}`, PATIENCE_MS, async () => {
    const found = await Array.fromAsync(cluster.query(name, "x", { timeoutMs: 1_000 }));
    return `${found.map(({ from, text }) => `${from}: ${text}`).sort()}` === `${answers}`;
  });
}

function status(cluster: Cluster, name: string): Promise<string | undefined> {
  return cluster.members().then((members) => members.find((member) => member.name === name)?.status);
}

/** An agent that answers the query `load`. */
function specOf(binary: string, name: string, host: string, args: readonly string[] = []): AgentSpec {
  return { binary, name, host, args: ["-event-handler=query:load=printf agent", ...args] };
}

for (
  const [what, args, encryptKey] of [["plain", [], undefined], [
    "encrypted",
    [`-encrypt=${KEY}`],
    KEY,
  ]] as const
) {
  testBoth(
    `a library member works in a cluster with our agent and HashiCorp's, ${what}`,
    (ours, theirs) =>
      withPeers(async (start) => {
        const first = await start(specOf(ours, "ours", "127.0.61.1", args));
        const second = await start(specOf(theirs, "theirs", "127.0.61.2", args));
        await commandAt(ours, first, "join", "127.0.61.2");
        const member = await Member.start({
          name: "program",
          bind: "127.0.61.3:0",
          join: ["127.0.61.2"],
          tags: { role: "api" },
          encryptKey,
        });
        try {
          await eventually("three members", PATIENCE_MS, async () => (await member.members()).length === 3);
          await checkMember(member, ours, first, second);
        } finally {
          member.close();
        }
      }),
  );
}

async function checkMember(member: Member, ours: string, first: RunningAgent, second: RunningAgent) {
  const seen = new Seen(member);
  member.answer("load", ({ text }) => `program ${text}`);
  await isAnswered(member, "load", ["ours: agent", "program: program x", "theirs: agent"]);
  for (const agent of [first, second]) {
    const text = await commandAt(ours, agent, "query", "-first", "-timeout=1m", "-node=program", "load", "y");
    ok(text.includes("Response from 'program': program y"), text);
    await commandAt(ours, agent, "event", "clear", agent.name);
    await seen.has(`user clear ${agent.name}`);
  }
  await member.setTags({ role: "web" });
  await eventually("the new tag", PATIENCE_MS, async () => {
    const rows = await membersOf(ours, second.rpc);
    return rows.some(({ name, tags }) => name === "program" && tags["role"] === "web");
  });
  await first.kill();
  await seen.has("member-failed ours");
  await member.leave();
  await eventually("the leave", PATIENCE_MS, async () => {
    return (await membersOf(ours, second.rpc)).some(({ name, status }) =>
      name === "program" && status === "left"
    );
  });
}

testBoth(
  "a client works with our agent and HashiCorp's, and reconnects after they restart",
  (ours, theirs) =>
    withPeers(async (start) => {
      const config = await Deno.makeTempFile({ suffix: ".json" });
      await Deno.writeTextFile(config, '{"rpc_auth": "secret"}');
      for (const [index, binary] of [ours, theirs].entries()) {
        const host = `127.0.62.${index + 1}`;
        const args = [`-config-file=${config}`];
        const agent = await start(specOf(binary, "agent", host, args));
        const client = await Client.connect({ address: agent.rpc, authKey: "secret" });
        const member = await Member.start({ name: "program", bind: `${host}:0`, join: [host] });
        try {
          await eventually("both members", PATIENCE_MS, async () =>
            await status(client, "program") === "alive");
          const seen = new Seen(client);
          await seen.has("members agent,program");
          client.answer("load-2", ({ text }) =>
            `client ${text}`);
          await isAnswered(member, "load-2", ["agent: client x"]);
          await isAnswered(client, "load", ["agent: agent"]);
          await client.emit("clear", "1");
          await seen.has("user clear 1");
          await client.setTags({ a: "1", b: "2" });
          await client.setTags({ b: "3" });
          const tags = (await client.members()).find(({ name }) =>
            name === "agent"
          )?.tags;
          deepEqual(tags, { b: "3" });

          await agent.kill();
          await start(specOf(binary, "agent", host, args));
          await eventually("the new list", PATIENCE_MS, () =>
            seen.texts.some((text) =>
              text.endsWith("after a gap")
            ));
          await member.join([host]);
          await isAnswered(member, "load-2", ["agent: client x"]);
          await client.emit("clear", "2");
          await seen.has("user clear 2");
          equal(seen.error, undefined);
        } finally {
          client.close();
          member.close();
        }
      }
    }),
);

testBoth(
  "requests and stats() work beside HashiCorp's agent",
  (_, theirs) => besideStandardAgent(theirs, checkCalls),
);
