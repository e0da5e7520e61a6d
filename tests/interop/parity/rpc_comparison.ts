/** Plays the same RPC conversations with agents of both programs, and compares the replies. */
import { ok } from "../../support/assert.ts";
import { type AgentSpec, type RunningAgent, withPeers } from "../../../lab/agents.ts";
import { lastingDifference } from "./attempts.ts";
import { type Conversation, play, QUIET_MS } from "./conversation_player.ts";
import { CONVERSATIONS, KEY, TOKEN } from "./conversations.ts";
import { type Programs, undone } from "./differences.ts";

/** The agents' addresses. Those of HashiCorp's agents are also in the golden file. */
const LAST_BYTES = { open: 4, locked: 5, keyed: 6 } as const;
const THEIR_NET = "127.0.20", OUR_NET = "127.0.21";
const PORT = 46305;

/** @param onPurpose the names of the conversations that must differ, and the reasons. */
export function compareConversations(
  programs: Programs,
  onPurpose: Readonly<Record<string, string>>,
): Promise<void> {
  const { ours, theirs } = programs;
  return withPeers(async (start) => {
    await Promise.all([begin(start, theirs, THEIR_NET), begin(start, ours, OUR_NET)]);
    const failures: string[] = [];
    for (const conversation of CONVERSATIONS) {
      if (conversation.name in onPurpose) {
        const difference = await differenceOf(programs, conversation, QUIET_MS);
        if (difference === undefined) failures.push(`${conversation.name} differs no more`);
        continue;
      }
      // Each attempt waits longer for late replies.
      const difference = await lastingDifference((n) =>
        differenceOf(programs, conversation, QUIET_MS * 5 ** n)
      );
      if (difference !== undefined) failures.push(difference);
    }
    ok(
      failures.length === 0,
      `${failures.length} of ${CONVERSATIONS.length}:\n${failures.join("\n=====\n")}`,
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
  await Promise.all(
    Object.entries(LAST_BYTES).map(([agent, lastByte]) => {
      const host = `${net}.${lastByte}`;
      const args = [
        "-profile=local",
        "-tag=role=web",
        `-bind=${host}:${PORT}`,
        ...extra[agent as keyof typeof extra],
      ];
      return start({ binary, name: "x", host, args });
    }),
  );
  await Deno.remove(config);
}

async function differenceOf(
  { differences }: Programs,
  conversation: Conversation,
  quietMs: number,
): Promise<string | undefined> {
  const [theirs, ours] = await Promise.all([THEIR_NET, OUR_NET].map(async (net) => {
    const transcript = await play(`${net}.${LAST_BYTES[conversation.agent]}:7373`, conversation, quietMs);
    return transcript.map((record) => undone(record, differences.records)).filter((record) => record !== "")
      .join("\n");
  }));
  if (theirs === ours) return undefined;
  return `${conversation.name} (${conversation.agent})\n--- theirs\n${theirs}\n--- ours\n${ours}`;
}
