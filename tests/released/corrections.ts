/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { type Difference, type Differences, RUNS } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";

/** Our own errors, warnings and advice are not stable output (see interfaces.md). Each pair has the released and the new wording. */
function reworded(...pairs: (readonly [before: RegExp, now: string])[]): Difference[] {
  return pairs.map(([before, now]) => ["The message was reworded.", before, now]);
}

export const REWORDED_COMMANDS = reworded(
  [/No agent runs at /g, "No agent is running at "],
  [/'serf agent' starts one, /g, "Start one with 'serf agent', "],
  [
    /'systemctl status serf' shows the state of the service, /g,
    "Check the service with 'systemctl status serf', ",
  ],
  [/and -rpc-addr names another address/g, "or use -rpc-addr to connect to another address"],
  [
    /Set SERF_RPC_AUTH to it, or SERF_RPC_AUTH_FILE to the path of a file with it/g,
    "Put it in SERF_RPC_AUTH, set SERF_RPC_AUTH_FILE to a file that contains it",
  ],
  [/Error planning the roll-out: /g, "Error planning the rollout: "],
  [
    /, and reload the agents after a change of their handlers/g,
    ". If you changed the handlers, reload the agents",
  ],
  [/no member has the name /g, "there is no member named "],
  [/Write it before the other arguments/g, "Put it before the other arguments"],
);

export const CORRECTIONS: Differences = {
  commands: [
    ...RUNS.commands,
    ...REWORDED_COMMANDS,
  ],
  starts: [
    ...RUNS.starts,
    ...reworded(
      [/Remove the comma that has no event beside it/g, "Remove the extra comma"],
      [/the text from (line \d+, column \d+) on /g, "the text starting at $1 "],
      [
        /the fraction of (\S+) has no effect, so it counts as /g,
        "the fractional part of $1 has no effect, so the value is ",
      ],
    ),
  ],
  records: [...RUNS.records],
};

/** The help of these flags shows a corrected default. Each entry has the released form, the new form, and the reason. */
export const CORRECTED_FLAGS: readonly (readonly [before: string, now: string, why: string])[] = [];

/** Agents that start or end otherwise than those of the released version, and the reason. */
export const CORRECTED_STARTS: readonly (readonly [why: string, agentCase: AgentCase])[] = [];
