/**
 * Notes in docs/configuration.md about groups of options and about single options, in Markdown. The help of the
 * flags is short, and does not contain these notes.
 */
import type { AgentOption } from "../../../lib/agent/config/agent_option.ts";
import { AGENT_OPTIONS, type OptionField } from "../../../lib/agent/config/agent_options.ts";
import { formatGoDuration } from "../../../lib/base/go_duration.ts";
import { PROFILES, type Timings } from "../../../lib/memberlist/options.ts";

/** The notes about groups of options, by the title of the group. */
export const GROUP_NOTES: Readonly<Record<string, string>> = {
  Timings: `The [\`profile\`](#profile) sets the defaults:

${timingsTable()}

Set the same timings on all members. HashiCorp's agents always have these defaults.`,

  DNS: "[discovery.md](discovery.md) lists the names, and has examples for HAProxy, nginx and resolvers.",

  Access: `Each token has a name, which the log shows: \`"read_tokens": { "grafana": "SECRET" }\`.
[access.md](access.md#tokens) says what each allows, and when clients need one.`,
};

const ENCRYPTION_STEPS = "[access.md](access.md#encrypt-a-running-cluster) describes the steps.";

/** The note for options with a file that must not be in the directory of `-config-dir`. */
const NOT_IN_CONFIG_DIR =
  "In the directory of `-config-dir`, its name must not end in `.json` or `.serf`: the agent would read it as " +
  "configuration.";

/** The notes about single options, by the field name of the option in {@linkcode AGENT_OPTIONS}. */
export const OPTION_NOTES: Readonly<Record<string, string>> = {
  tags:
    'With flags: `-tag role=web -tag datacenter=east`. In a file: `"tags": { "role": "web", "datacenter": "east" }`.',
  tagsFile: `It also cannot be combined with \`tags\` or \`role\` in a file. ${NOT_IN_CONFIG_DIR}`,

  probeTimeoutMs:
    "If you shorten `probe_interval` and do not set this option, its default is shortened in the same ratio.",
  encryptVerifyIncoming: ENCRYPTION_STEPS,
  encryptVerifyOutgoing: ENCRYPTION_STEPS,
  keyringFile:
    "It also cannot be combined with `encrypt_key`, `encrypt_key_file` or the systemd credential `encrypt_key`. " +
    "The agent's user needs the right to write to it. With the systemd service, use `/var/lib/serf/keyring.json`. " +
    `${NOT_IN_CONFIG_DIR} [\`serf init\`](access.md#encryption) creates it.`,
  eventHandlers:
    "[handlers.md](handlers.md#what-a-handler-receives) describes the data that a command receives.",
} satisfies Partial<Record<OptionField, string>>;

/** The timings of each profile, as a table. */
function timingsTable(): string {
  const profiles = Object.entries(PROFILES);
  const row = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  const timings = Object.entries<AgentOption>(AGENT_OPTIONS).filter(([field, { range }]) =>
    range !== undefined && field in PROFILES.lan
  );
  return [
    row(["option", ...profiles.map(([name]) => `\`${name}\``)]),
    row(["---", ...profiles.map(() => "---")]),
    ...timings.map(([field, { key, type }]) => {
      const values = profiles.map(([, profile]) => profile[field as keyof Timings]);
      return row([`\`${key}\``, ...values.map(type === "duration" ? formatGoDuration : String)]);
    }),
  ].join("\n");
}
