/** Plays the same RPC conversations with agents of both programs, and compares the replies. */
import { ok } from "../../support/assert.ts";
import { type AgentSpec, eventually, PATIENCE_MS, type RunningAgent, withPeers } from "../../lab/agents.ts";
import { type Conversation, play } from "./conversation_player.ts";
import { KEY, TOKEN } from "./conversations.ts";
import { type Programs, undone } from "./differences.ts";
import { PATIENT_PROFILE } from "./clusters.ts";

/** The agents' addresses. Those of HashiCorp's agents are also in the golden file. */
const LAST_BYTES = { open: 4, locked: 5, keyed: 6 } as const;
const THEIR_NET = "127.0.20";
const OUR_NET = "127.0.21";
const PORT = 46305;

export function compareConversations(
  programs: Programs,
  conversations: readonly Conversation[],
): Promise<void> {
  const { ours, theirs, differences: { conversations: onPurpose = {}, omitted = [] } } = programs;
  return withPeers(async (start) => {
    await Promise.all([begin(start, theirs, THEIR_NET), begin(start, ours, OUR_NET)]);
    const failures: string[] = [];
    for (const conversation of conversations.filter(({ name }) => !omitted.includes(name))) {
      const difference = await differenceOf(programs, conversation);
      if (conversation.name in onPurpose === (difference !== undefined)) continue;
      failures.push(difference ?? `${conversation.name} differs no more`);
    }
    ok(
      failures.length === 0,
      `${failures.length} of ${conversations.length}:\n${failures.join("\n=====\n")}`,
    );
  });
}

async function begin(
  start: (spec: AgentSpec) => Promise<RunningAgent>,
  binary: string,
  net: string,
): Promise<void> {
  const config = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(config, JSON.stringify({ rpc_auth: TOKEN }));
  const extra = {
    open: ["-event-handler=query:load=echo up"],
    locked: [`-config-file=${config}`],
    keyed: [`-encrypt=${KEY}`],
  };
  const agents = await Promise.all(
    Object.entries(LAST_BYTES).map(([agent, lastByte]) => {
      const host = `${net}.${lastByte}`;
      const args = [
        PATIENT_PROFILE,
        "-tag=role=web",
        `-bind=${host}:${PORT}`,
        ...extra[agent as keyof typeof extra],
      ];
      return start({ binary, name: "x", host, args });
    }),
  );
  await Deno.remove(config);
  // A stream that began earlier would get this event.
  await eventually("the agents have reported their own joins", PATIENCE_MS, () => {
    return agents.every(({ output }) => output.includes("Received event: member-join"));
  });
}

async function differenceOf(
  { differences }: Programs,
  conversation: Conversation,
): Promise<string | undefined> {
  const [theirs, ours] = await Promise.all([THEIR_NET, OUR_NET].map(async (net) => {
    const transcript = await play(`${net}.${LAST_BYTES[conversation.agent]}:7373`, conversation);
    return transcript.map((record) => undone(record, differences.records)).filter((record) => record !== "")
      .join("\n");
  }));
  if (theirs === ours) return undefined;
  return `${conversation.name} (${conversation.agent})\n--- theirs\n${theirs}\n--- ours\n${ours}`;
}
