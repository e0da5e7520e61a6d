/** The comparisons with HashiCorp's program whose results depend on time. */
import { equal } from "../support/assert.ts";
import { type AgentCase, differenceBetween, runAgentCase } from "./parity/start_runner.ts";
import * as starts from "./parity/starts.ts";
import { withAttempts } from "../support/attempts.ts";
import { TIMED } from "./parity/timed_comparisons.ts";
import { testParity } from "./parity/register.ts";

for (const [what, compare] of TIMED) {
  testParity(`parity: both programs have the same timing-dependent behavior: ${what}`, compare);
}

testParity(
  "parity: both agents exit in the same way if a leave exceeds its time limit",
  async (programs) => {
    // With the profile wan, HashiCorp's agent needs more than the three seconds. Ours gossips a leave at once, and so
    // sometimes ends in time. With slower gossip, it never does.
    const slower: AgentCase = {
      ...starts.joinAndLeave("-profile=wan", "-config-file=c.json"),
      files: { "c.json": '{"gossip_interval":"800ms"}' },
    };
    await withAttempts(async () => {
      const theirs = await runAgentCase(
        "theirs",
        programs,
        "127.0.40.221",
        starts.joinAndLeave("-profile=wan"),
      );
      const ours = await runAgentCase("ours", programs, "127.0.40.221", slower);
      equal(theirs.code, 1, `in time:\n${theirs.output}`);
      equal(differenceBetween({ theirs, ours }), undefined);
    });
  },
);
