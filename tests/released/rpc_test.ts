/** Agents send the same RPC replies as those of the released version. */
import { compareConversations } from "../interop/parity/rpc_comparison.ts";
import { testReleased } from "./released.ts";
import { CONVERSATIONS } from "../interop/parity/conversations.ts";

testReleased(
  "both agents send the same replies",
  (programs) => compareConversations(programs, CONVERSATIONS),
);
