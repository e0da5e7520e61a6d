/** Generates docs/configuration.md from the agent's table of options. */
import {
  type AgentOption,
  OLDEST_HASHICORP_VERSION,
  type OptionType,
} from "../../../lib/agent/config/agent_option.ts";
import { OPTION_GROUPS } from "../../../lib/agent/config/agent_options.ts";
import { formatGoDuration } from "../../../lib/base/go_duration.ts";
import { HANDLER_KEYS } from "../../../lib/agent/config/handler_spec.ts";
import type { ObjectKeys } from "../../../lib/support/object_keys.ts";
import { CHECK_KEYS } from "../../../lib/checks/check_spec.ts";
import { GENERATED } from "./command_docs.ts";
import { GROUP_NOTES, OPTION_NOTES, OPTION_TEXTS } from "./configuration_notes.ts";
import { markdown } from "./markdown.ts";

/** A complete example configuration, with a value of every type. */
const EXAMPLE = {
  node_name: "web1",
  tags: { role: "web", datacenter: "east" },
  bind: "0.0.0.0:7946",
  rpc_addr: "127.0.0.1:7373",
  profile: "lan",
  retry_join: ["10.0.0.2", "10.0.0.3"],
  retry_interval: "10s",
  reconnect_timeout: "72h",
  event_handlers: ["member-join,member-failed=logger -t serf", "query:uptime=uptime"],
  query_response_size_limit: 2048,
  snapshot_path: "/var/lib/serf/snapshot",
  rejoin_after_leave: true,
  log_level: "INFO",
  statsd_addr: "127.0.0.1:8125",
};

const TYPES: Readonly<Record<OptionType, string>> = {
  text: "string",
  bool: "boolean",
  int: "integer",
  positive: "integer",
  duration: "duration",
  list: "array of strings",
  handlers: "array of strings and [objects](#event-handlers)",
  checks: "array of [objects](#health-checks)",
  map: "object of strings",
};

const HANDLERS = `## Event handlers

Each entry in \`event_handlers\` is either a string of the form \`[FILTERS=]COMMAND\`, or an object with the keys below.
For examples, see the guides to [event handlers](handlers.md) and [deploying](deploy.md).

${keyList(HANDLER_KEYS)}
`;

const CHECKS = `## Health checks

Each entry in \`checks\` is an object with the keys below. It must have \`tags\`, and exactly one of \`http\`, \`tcp\`
and \`command\`. For examples, see the [health check guide](checks.md).

${keyList(CHECK_KEYS)}
`;

const INTRODUCTION = `# Configuration

<!-- ${GENERATED} -->

This page describes every agent option. You can set options in a JSON config file or pass them as flags to
\`serf agent\`. Some options are available in only one of the two forms.

## Files

The agent can read a single config file or a whole directory:

\`\`\`sh
serf agent -config-file=/etc/serf/serf.json     # one file
serf agent -config-dir=/etc/serf                # its .json and .serf files, in alphabetical order
\`\`\`

The systemd service reads the \`/etc/serf\` directory. Check the files before you restart or reload the agent:

\`\`\`sh
serf validate -config-dir=/etc/serf
\`\`\`

Here is a complete example. It has no encryption key, so any host that can reach port 7946 can join the cluster. Use
\`serf init\` to set up a key.

\`\`\`json
${JSON.stringify(EXAMPLE, null, 2)}
\`\`\`

These rules apply to all options:

- **Precedence.** Flags override files, and later files override earlier ones.
- **Arrays and objects** are merged. Entries from files come first, followed by entries from flags. If an
  object key (such as the \`role\` tag) is set twice, the later value wins.
- **Booleans** are \`false\` unless this page gives a different default.
- **Empty values** (\`""\`, \`0\`, \`false\`) don't override earlier values. For example, if one file sets
  \`rejoin_after_leave\` to \`true\`, neither a later file nor \`-rejoin=false\` can turn it off. Setting
  an option to \`false\` has an effect only if its default is \`true\`. If an encryption key or token is
  empty, the agent prints a warning at startup and runs without that key or token.
- **Unknown options** prevent the agent from starting. Option names are not case-sensitive.
- **\`.serf\` files** also contain JSON, but HashiCorp's agent doesn't read them. Use them only for options that
  HashiCorp's agent doesn't support, and never for an encryption key or a token.
- **Nested keys** are written with a dot on this page. \`mdns.interface\` means the \`interface\` key inside the \`mdns\` object.
- **Durations** are strings with a unit, such as \`"500ms"\`, \`"30s"\` or \`"1h30m"\`.
- **Reloading.** The agent rereads its files when you run \`serf reload\` or \`systemctl reload serf\`, or send it SIGHUP.
  A reload applies the options marked "Reload: yes". All others require a restart. If the new configuration contains an
  error, the reload [changes nothing](reference/interfaces.md#212-reload).
- **HashiCorp's Serf** (version 0.9.4 or later) accepts every option except those marked
  "HashiCorp's Serf: no". An option marked "HashiCorp's Serf: since VERSION" requires at least that version.
  Certain values can also [make HashiCorp's agent fail](compatibility.md#what-can-break-your-setup).
`;

/** @returns the text of docs/configuration.md. */
export function configurationPage(): string {
  const index = OPTION_GROUPS.map(([title, options]) =>
    `- ${title}: ${
      Object.values(options).map((option) => `[\`${nameOf(option)}\`](#${anchorOf(option)})`).join(", ")
    }`
  );
  const sections = OPTION_GROUPS.map(([title, options]) => {
    const note = GROUP_NOTES[title];
    const parts = note === undefined ? [] : [`${note}\n`];
    for (const [field, option] of Object.entries(options)) parts.push(entry(field, option));
    return `## ${title}\n\n${parts.join("\n")}`;
  });
  return [INTRODUCTION, `## Options\n\n${index.join("\n")}\n`, ...sections, HANDLERS, CHECKS].join("\n");
}

function keyList<T>(keys: ObjectKeys<T>): string {
  return Object.entries(keys).map(([key, { type, about }]) => `- \`${key}\` (${type}): ${markdown(about)}`)
    .join("\n");
}

function entry(field: string, option: AgentOption): string {
  const about = OPTION_TEXTS[field] ?? markdown(option.about);
  const note = OPTION_NOTES[field];
  const { key, flag, since, reload = false } = option;
  const facts = [
    `Type: ${TYPES[option.type]}${option.unit === undefined ? "" : ` (${option.unit})`}`,
    ...defaultFact(option),
    ...(option.range === undefined ? [] : [`Range: ${option.range.join(" to ")}`]),
    ...(flag === undefined || key === undefined ? [] : [`Flag: \`-${flag}\``]),
    ...(reload ? ["Reload: yes"] : []),
    ...(since === OLDEST_HASHICORP_VERSION
      ? []
      : [`HashiCorp's Serf: ${since === false ? "no" : `since ${since}`}`]),
  ];
  const texts = [`### \`${nameOf(option)}\``, about, ...(note === undefined ? [] : [note])];
  return `${texts.join("\n\n")}\n\n${facts.join(". ")}.\n`;
}

/** The heading of an option: its key in the configuration file, or its flag if there is no key. */
function nameOf({ key, flag }: AgentOption): string {
  return key ?? `-${flag}`;
}

/** The anchor that Markdown viewers create for the heading of an option. */
function anchorOf(option: AgentOption): string {
  return nameOf(option).replaceAll(".", "");
}

/**
 * Describes the default value of an option. Returns an empty list if there is no fixed default. In this case, the
 * option's description says what happens if the option is not set.
 */
function defaultFact(option: AgentOption): string[] {
  if (option.default !== undefined) {
    // Strip the zero components that Go's format includes, as in "24h0m0s".
    const value = option.type === "duration"
      ? formatGoDuration(Number(option.default)).replace(/(?<=[hm])0[ms]/g, "")
      : option.default;
    return [`Default: \`${JSON.stringify(value)}\``];
  }
  return option.type === "int" ? ["Default: `0`"] : [];
}
