/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { type Differences, FILE_FORMS, RUNS } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";

export const CORRECTIONS: Differences = {
  commands: [
    ...RUNS.commands,
    [
      "A command warns if two filters name the same tag.",
      /^Warning: Only the last -tag filter for 'role' counts\. To match one of several values, use alternatives, as in -tag 'role=\(web\|db\)'\n/gm,
      "",
    ],
    [
      "serf keys warns if it gets several keys.",
      /^Warning: -install takes one key, so only the last one counts\. Run a separate command for each key\n/gm,
      "",
    ],
    [
      "A query warns about an empty filter.",
      /^Warning: The -tag filter for 'none' matches every member, because a value is empty\. Check for an unset shell variable\n/gm,
      "",
    ],
  ],
  starts: [
    ...RUNS.starts,
    [
      "The error about a tags or keyring file of the wrong shape shows the form that the file needs.",
      new RegExp(
        `(?<=file: json: cannot unmarshal .*)\\. (?:${FILE_FORMS.map(RegExp.escape).join("|")})$`,
        "gm",
      ),
      "",
    ],
  ],
  records: [...RUNS.records],
};

/** The help of these flags shows a corrected default. Each entry has the released form, the new form, and the reason. */
export const CORRECTED_FLAGS: readonly (readonly [before: string, now: string, why: string])[] = [];

/** Agents that start or end otherwise than those of the released version, and the reason. */
export const CORRECTED_STARTS: readonly (readonly [why: string, agentCase: AgentCase])[] = [];
