/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { type Differences, RUNS } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";

export const CORRECTIONS: Differences = {
  commands: [...RUNS.commands, [
    "A removed key that is still configured has a warning.",
    /^Warning: .* still has the removed key.*\n/gm,
    "",
  ], [
    "The list of commands has new ones.",
    /^ {4}deployed +[A-Z].*\n/gm,
    "",
  ]],
  starts: [...RUNS.starts],
  records: [...RUNS.records, [
    "Only ours warns of a removed key that is still configured.",
    /"x":"The configuration still has the removed key[^"]*"/,
    "",
  ]],
};

/** Agents that start or end otherwise than those of the released version, and the reason. */
export const CORRECTED_STARTS: readonly (readonly [why: string, agentCase: AgentCase])[] = [];
