/**
 * Compares the replies of both programs' agents in the same RPC conversations. The allowed differences are in
 * parity/differences.ts and parity/register.ts.
 */
import { ok } from "../support/assert.ts";
import { CONVERSATIONS } from "./parity/conversations.ts";
import { compareConversations } from "./parity/rpc_comparison.ts";
import { testParity } from "./parity/register.ts";

testParity(
  "parity: both agents send the same replies in every RPC conversation",
  (programs) => compareConversations(programs, CONVERSATIONS),
);

Deno.test("parity: at least 60 RPC conversations are compared", () => {
  const names = new Set(CONVERSATIONS.map(({ name, agent }) => `${agent} ${name}`));
  const own = CONVERSATIONS.filter(({ steps }) => steps.length > 1).length;
  console.log(`parity: RPC: ${CONVERSATIONS.length} conversations`);
  ok(own >= 60, `${own}`);
  ok(names.size === CONVERSATIONS.length, `${CONVERSATIONS.length - names.size} double names`);
});
