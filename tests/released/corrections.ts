/** What the program does otherwise than the released version, on purpose. Everything else must stay as it was. */
import { KEY } from "../interop/parity/command_lines.ts";
import { ADVICE, type Differences, RUNS } from "../interop/parity/differences.ts";
import type { AgentCase } from "../interop/parity/start_runner.ts";
import { A_MOMENT, flags, HUP, PLACE } from "../interop/parity/starts.ts";

export const CORRECTIONS: Differences = {
  commands: [
    ...RUNS.commands,
    ["Standard error says what to do.", /^(?:No agent runs at|Remove the quotes) .*\n/gm, ""],
    ["Standard error names arguments without effect, and unknown members.", /^Warning: .*\n/gm, ""],
    ["The command that does not exist is named.", /^unknown command .*\n/gm, ""],
    ["The command history is new.", /^ {4}history +[A-Z].*\n/gm, ""],
  ],
  starts: [
    ...RUNS.starts,
    ...ADVICE,
    [
      "Errors of tags and keyring files name the line.",
      /(decode (?:tags|keyring) file: .*?) \(.*\)$/gm,
      "$1",
    ],
    [
      "The error of a host without a private address says what to set.",
      /(?<=explicit IP not provided)\. Set 'advertise' to .*/g,
      "",
    ],
    [
      "An agent that is alone tries again soon, and says so.",
      / *TIME \[WARN\] agent: No other member is reachable.*\n/g,
      "",
    ],
    ["Text after the configuration's JSON object is reported.", /^==> Warning: .*has no effect.*\n/gm, ""],
  ],
  records: RUNS.records,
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
  ["An agent does not start if it would lose a flag that protects it.", flags("stray", `-encrypt=${KEY}`)],
  ["The same, for a flag after a space from a web page.", flags(`-role=x\u00a0-encrypt=${KEY}`)],
  ["An agent does not start if it would lose a secret in its configuration.", {
    args: [...PLACE, "-config-file=c.json"],
    files: { "c.json": `{"log_level":"info"},"encrypt_key":"${KEY}"}` },
  }],
  ["An agent prints the faults of its configuration as 'serf validate' does.", {
    args: [...PLACE, "-config-file=c.json"],
    files: { "c.json": '{"role":3}' },
  }],
  ["An incomplete address is refused, because it means another host.", flags("-advertise=10.0.5")],
  ["The case of a profile's name does not matter.", flags("-profile=LAN")],
  ["An empty address to join, as from an empty variable, is as if it were not given.", flags("-join=")],
  ["A reload does not remove the last token.", reloadWithout('{"rpc_auth":"x"}', { "d/b.json": "{}" })],
  [
    "A reload does not remove the last of allowed_networks.",
    reloadWithout('{"allowed_networks":["127.0.0.0/8"]}', { "d/b.json": "{}" }),
  ],
  ["A reload that finds no file is refused.", reloadWithout("{}")],
  ["A reload names a file that is gone.", reloadWithout("{}", { "d/b.json": "{}" })],
];
