/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { type Differences, RUNS, START_ADVICE } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";

export const CORRECTIONS: Differences = {
  commands: [...RUNS.commands],
  starts: [...RUNS.starts, ...START_ADVICE],
  records: [...RUNS.records],
};

/** The help of these flags shows a corrected default. Each entry has the released form, the new form, and the reason. */
export const CORRECTED_FLAGS: readonly (readonly [before: string, now: string, why: string])[] = [];

/** Agents that start or end otherwise than those of the released version, and the reason. */
export const CORRECTED_STARTS: readonly (readonly [why: string, agentCase: AgentCase])[] = [];

/** Config values that the agent no longer accepts, as `KEY: JSON`. */
export const REFUSED_VALUES: readonly (readonly [value: RegExp, why: string])[] = [[
  /^(encrypt_key_file|rpc_auth_file|token_dir|(read|write|admin)_tokens|allowed_networks): (""|null)$/,
  "an empty security option, as from an unset template variable, left the agent unprotected",
]];

/** The fields that a command's JSON output no longer has. */
export const REMOVED_FIELDS: readonly (readonly [field: RegExp, why: string])[] = [];
