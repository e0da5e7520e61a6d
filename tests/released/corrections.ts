/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { type Differences, RUNS } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";

const EARLIER_KEY_WARNING =
  "An agent without a snapshot warns about its configured key from the switch on, not only after its removal.";

export const CORRECTIONS: Differences = {
  commands: [...RUNS.commands, [
    EARLIER_KEY_WARNING,
    /Warning: k: The configuration still has (?:an old|the removed) key\. .*\n/,
    "",
  ]],
  starts: [...RUNS.starts],
  records: [...RUNS.records, [
    EARLIER_KEY_WARNING,
    /"x":"The configuration still has (?:an old|the removed) key\. [^"]*"/,
    "",
  ]],
};

/** The help of these flags shows a corrected default. Each entry has the released form, the new form, and the reason. */
export const CORRECTED_FLAGS: readonly (readonly [before: string, now: string, why: string])[] = [
  ["-access=open", "-access=group", "A new cluster restricts access by default."],
];

/** Agents that start or end otherwise than those of the released version, and the reason. */
export const CORRECTED_STARTS: readonly (readonly [why: string, agentCase: AgentCase])[] = [];

/** The fields that a command's JSON output no longer has. */
export const REMOVED_FIELDS: readonly (readonly [field: RegExp, why: string])[] = [
  [/^sim .*: \.falseAlarms(Ms)?$/, "They were aliases of falsePositives and falsePositivesMs."],
];
