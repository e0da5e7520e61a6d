/** Generates docs/configuration.md from the agent's table of options. */
import type { AgentOption, OptionType } from "../../../lib/agent/config/agent_option.ts";
import { OPTION_GROUPS } from "../../../lib/agent/config/agent_options.ts";
import { formatGoDuration } from "../../../lib/base/go_duration.ts";
import { HANDLER_KEYS } from "../../../lib/agent/config/handler_spec.ts";
import type { ObjectKeys } from "../../../lib/support/object_keys.ts";
import { CHECK_KEYS } from "../../../lib/services/check_spec.ts";
import { GENERATED } from "./command_docs.ts";
import { GROUP_NOTES, OPTION_NOTES } from "./configuration_notes.ts";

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
  checks: "array of [objects](#keys-of-a-check)",
  map: "object of strings",
};

const HANDLERS = `## Event handlers

A string \`[FILTERS=]COMMAND\`, or an object with these keys. [handlers.md](handlers.md) has examples.

${keyList(HANDLER_KEYS)}
`;

const CHECKS = `## Keys of a check

A check has \`tags\`, and one of \`http\`, \`tcp\` and \`command\`. [checks.md](checks.md) has examples.

${keyList(CHECK_KEYS)}
`;

const INTRODUCTION = `# Configuration of the agent

<!-- ${GENERATED} -->

An option is a key in a JSON file, a flag of \`serf agent\`, or both. A boolean is \`false\` unless a default is given.

## Files

\`\`\`sh
serf agent -config-file=/etc/serf/serf.json     # one file
serf agent -config-dir=/etc/serf                # its .json and .serf files, in alphabetical order
\`\`\`

The systemd service reads \`/etc/serf\`. Check the files before you restart or reload the agent:

\`\`\`sh
serf validate -config-dir=/etc/serf
\`\`\`

Here is a complete example. It has no key, so every host that reaches port 7946 can join. \`serf init\` sets one.

\`\`\`json
${JSON.stringify(EXAMPLE, null, 2)}
\`\`\`

- **Order.** Flags override files, and a later file overrides an earlier one.
- **Arrays and objects** are merged: first the entries of the files, then those of the flags. If an object has a key
  twice, such as the tag \`role\`, the later value counts.
- **Empty values** (\`""\`, \`0\`, \`false\`) override nothing. So neither a later file nor a flag such as
  \`-rejoin=false\` turns off an option that a file turns on. Only options with the default \`true\` can be turned off.
  An agent with an empty key or token runs without it, and warns at the start.
- **Unknown options** prevent the start. The names of options are not case-sensitive.
- **\`.serf\` files** are JSON too, but HashiCorp's agent does not read them. Use them only for options that it does not
  know, and never for a key or a token.
- **Nested keys.** \`mdns.interface\` is the key \`interface\` in the object \`mdns\`.
- **Durations** are strings with a unit: \`"500ms"\`, \`"30s"\`, \`"1h30m"\`.
- **Reload.** At \`serf reload\`, \`systemctl reload serf\` or SIGHUP, the agent reads its files again, and applies the options with
  "Reload: yes". The others need a restart. A reload with a fault [changes nothing](reference/interfaces.md#212-reload).
- **HashiCorp's Serf** 0.9.4 and later accepts all options except those marked "HashiCorp's Serf: no" or
  "since" a later version. Some values also [stop its agent](compatibility.md#what-can-break-you).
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
    for (const [field, option] of Object.entries(options)) parts.push(entry(option, OPTION_NOTES[field]));
    return `## ${title}\n\n${parts.join("\n")}`;
  });
  return [INTRODUCTION, `## Options\n\n${index.join("\n")}\n`, ...sections, HANDLERS, CHECKS].join("\n");
}

function keyList<T>(keys: ObjectKeys<T>): string {
  return Object.entries(keys).map(([key, { type, about }]) => `- \`${key}\` (${type}): ${markup(about)}`)
    .join("\n");
}

function entry(option: AgentOption, note?: string): string {
  const { key, flag, since, reload = false } = option;
  const facts = [
    `Type: ${TYPES[option.type]}${option.unit === undefined ? "" : ` (${option.unit})`}`,
    ...defaultFact(option),
    ...(option.range === undefined ? [] : [`Range: ${option.range.join(" to ")}`]),
    ...(flag === undefined || key === undefined ? [] : [`Flag: \`-${flag}\``]),
    ...(reload ? ["Reload: yes"] : []),
    ...(since === undefined ? [] : [`HashiCorp's Serf: ${since === false ? "no" : `since ${since}`}`]),
  ];
  const texts = [`### \`${nameOf(option)}\``, markup(option.about), ...(note === undefined ? [] : [note])];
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
  // The table of the profiles has these defaults.
  if (option.range !== undefined) return [];
  if (option.default !== undefined) {
    // The format of Go has parts that are 0, as in "24h0m0s".
    const value = option.type === "duration"
      ? formatGoDuration(Number(option.default)).replace(/(?<=[hm])0[ms]/g, "")
      : option.default;
    return [`Default: \`${JSON.stringify(value)}\``];
  }
  return option.type === "int" ? ["Default: `0`"] : [];
}

/** Formats quoted texts, flags, variables and addresses as code in Markdown. */
function markup(text: string): string {
  const literal = /(?<!\w)'([^']+)'|(?<!\w)(-[a-z][a-z-]+|SERF_[A-Z_]+|\[::1\](?::7946)?|\*\.(?:json|serf))/g;
  return text.replace(literal, (_, quoted, bare) => `\`${quoted ?? bare}\``);
}
