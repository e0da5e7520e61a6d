/** The comparisons whose results depend on the time that the programs take. Only the full tier runs them. */
import { sleep } from "../../lab/waiting.ts";
import { withAttempts } from "../../support/attempts.ts";
import { compareStarts, compareTimedQueries } from "./comparisons.ts";
import { TIMED_CONVERSATIONS } from "./conversations.ts";
import type { Programs } from "./differences.ts";
import { compareConversations } from "./rpc_comparison.ts";
import type { AgentCase } from "./start_runner.ts";
import { flags, INT, joinAndLeave, LEFT, steps, TERM } from "./starts.ts";

/** Ends that have a time limit of about a second. */
const TIMED_SIGNALS: readonly AgentCase[] = [
  // The second signal must come during the leave, but not within the 0.1 s in which our agent takes it for an echo.
  steps(flags(), INT, { run: () => sleep(400) }, INT, LEFT),
  steps(flags(), INT, { run: () => sleep(400) }, TERM, LEFT),
  // With the default profile, HashiCorp's leave ends only half a second before its time limit.
  joinAndLeave("-profile=local"),
];

export const TIMED: readonly (readonly [what: string, compare: (programs: Programs) => Promise<void>])[] = [
  ["query and reachability in a cluster", (programs) => withAttempts(() => compareTimedQueries(programs))],
  ["signals during a leave", (programs) => withAttempts(() => compareStarts(programs, 180, TIMED_SIGNALS))],
  ["queries over RPC", (programs) => withAttempts(() => compareConversations(programs, TIMED_CONVERSATIONS))],
];
