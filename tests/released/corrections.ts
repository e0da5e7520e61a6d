/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { type Differences, RUNS } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";
import { A_MOMENT, HUP, PLACE } from "../interop/parity/starts.ts";

export const CORRECTIONS: Differences = {
  commands: [
    ...RUNS.commands,
    ["The list of commands has new ones.", /^ {4}(?:drain|reload) +[A-Z].*\n/gm, ""],
    [
      "A refused command says how to pass a token.",
      /^The agent (?:requires a|does not know the) token.*\n/gm,
      "",
    ],
  ],
  starts: [
    ...RUNS.starts,
    ["The last line repeats why the agent cannot listen.", /(?<=^==> )listen .*\. (?=Another program)/gm, ""],
    [
      "One loop makes all joins. It leaves out an attempt of its own just before one of retry_join.",
      / *TIME \[WARN\] agent: No other member is reachable.*\n/g,
      "",
    ],
    [
      "Numbers that count as other numbers get a warning.",
      /^==> Warning: .*(?:the fraction of|is negative).*\n/gm,
      "",
    ],
  ],
  records: [...RUNS.records],
};

/** An agent whose directory loses the file with the text `json` before a reload. */
function reloadWithout(json: string, others: Record<string, string> = {}): AgentCase {
  return {
    args: [...PLACE, "-config-dir=d"],
    files: { "d/": "", "d/a.json": json, ...others },
    steps: [{ remove: "d/a.json" }, HUP, A_MOMENT],
  };
}

/** Agents that start or end otherwise than those of the released version, and the reason. */
export const CORRECTED_STARTS: readonly (readonly [why: string, agentCase: AgentCase])[] = [
  ["A reload does not remove the last token.", reloadWithout('{"rpc_auth":"x"}', { "d/b.json": "{}" })],
  [
    "A reload does not remove the last of allowed_networks.",
    reloadWithout('{"allowed_networks":["127.0.0.0/8"]}', { "d/b.json": "{}" }),
  ],
  ["A reload that finds no file is refused.", reloadWithout("{}")],
  ["A reload names a file that is gone.", reloadWithout("{}", { "d/b.json": "{}" })],
];
