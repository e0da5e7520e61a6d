/** Generates docs/commands.md from the help of the commands. */
import { COMMAND_GROUPS } from "../../../lib/cli/command_table.ts";
import type { FlagSpec } from "../../../lib/cli/flags.ts";
import { type CommandDoc, GENERATED } from "./command_docs.ts";
import { markdown } from "./markdown.ts";

/** A flag is documented only once if at least this many commands share it with the same help text. */
const SHARED_BY_MIN = 4;

const INTRODUCTION = `# Commands

This page lists every command and its flags. \`serf help\` and \`serf COMMAND -h\` print the same text.

Flags start with one or two dashes. Give a flag's value after an equals sign or as the next argument. Write durations as
\`500ms\`, \`10s\` or \`1h30m\`. The [interface reference](reference/interfaces.md) describes the exit codes and output formats.`;

const AGENT_FLAGS =
  "For all the `serf agent` flags and config file options, see [Configuration](configuration.md).";

/** Commands that borrow many flags from another command. These flags are described only under that command. */
const BORROWS_FROM: Readonly<Record<string, string>> = { rollback: "rollout", handlers: "agent" };

/** @returns the text of docs/commands.md. */
export function commandsPage(commands: readonly CommandDoc[]): string {
  const shared = sharedFlags(commands);
  const groups = Object.entries(COMMAND_GROUPS).map(([title, names]) => ({
    title,
    docs: names.map((name) => commands.find(({ spec }) => spec.name === name)!),
  }));
  const overview = groups.flatMap(({ docs }) => docs).map(({ spec: { name }, synopsis }) =>
    [commandLink(name), markdown(synopsis)] as const
  );
  return [
    `<!-- ${GENERATED} -->`,
    INTRODUCTION,
    table(["Command", "What it does"], overview),
    "## Shared flags",
    "Many commands accept these flags. Each command's section lists the ones that it supports.",
    flagTable(shared),
    ...groups.flatMap((
      { title, docs },
    ) => [`## ${title}`, ...docs.flatMap((doc) => section(doc, shared, commands))]),
  ].join("\n\n") + "\n";
}

function isSame(a: FlagSpec, b: FlagSpec): boolean {
  return a.name === b.name && a.hint === b.hint && a.about === b.about;
}

function sharedFlags(commands: readonly CommandDoc[]): FlagSpec[] {
  const all = commands.flatMap(({ spec }) => spec.flags);
  return all.filter((flag, index) =>
    all.findIndex((other) => isSame(flag, other)) === index &&
    all.filter((other) => isSame(flag, other)).length >= SHARED_BY_MIN
  );
}

/** @returns the paragraphs about one command. */
function section(
  { synopsis, spec }: CommandDoc,
  shared: readonly FlagSpec[],
  commands: readonly CommandDoc[],
): string[] {
  const head = [
    `### serf ${spec.name}`,
    `Usage: \`${`serf ${spec.name} ${spec.args}`.trimEnd()}\``,
    ...(spec.about.length > 0 ? spec.about : [`${synopsis}.`]).map(markdown),
  ];
  if (spec.name === "agent") return [...head, AGENT_FLAGS];
  const common = spec.flags.filter((flag) => shared.some((other) => isSame(flag, other)));
  const lender = commands.find((doc) => doc.spec.name === BORROWS_FROM[spec.name])?.spec;
  const rest = spec.flags.filter((flag) => !common.includes(flag));
  const borrowed = rest.filter((flag) => lender?.flags.some((other) => isSame(flag, other)));
  const own = rest.filter((flag) => !borrowed.includes(flag));
  return [
    ...head,
    ...own.length > 0 ? [flagTable(own)] : [],
    ...lender ? [`Flags shared with ${commandLink(lender.name)}: ${flagNames(borrowed)}.`] : [],
    ...common.length > 0 ? [`[Shared flags](#shared-flags): ${flagNames(common)}.`] : [],
  ];
}

function commandLink(name: string): string {
  return `[\`serf ${name}\`](#serf-${name})`;
}

function flagNames(flags: readonly FlagSpec[]): string {
  return flags.map(({ name }) => `\`-${name}\``).join(", ");
}

function flagTable(flags: readonly FlagSpec[]): string {
  return table(
    ["Flag", "Description"],
    flags.map(({ name, hint, about }) => [`\`-${name}${hint}\``, markdown(about)]),
  );
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [head, head.map(() => "---"), ...rows].map(line).join("\n");
}
