/** Implements `serf agent`, which runs an agent with the given flags and config files. */
import { configDirectory } from "../../access/clusters.ts";
import type { CommandLine } from "../../agent/config/agent_config.ts";
import type { AgentOption, OptionType } from "../../agent/config/agent_option.ts";
import { AGENT_OPTIONS } from "../../agent/config/agent_options.ts";
import { SignalWatch } from "../../daemon/signals.ts";
import { errorText } from "../../base/error_text.ts";
import { parseGoDuration } from "../../base/go_duration.ts";
import type { Platform } from "../../platform/platform.ts";
import { flaggedCluster } from "../chosen_agent.ts";
import { CommandFailure, defineCommand } from "../command.ts";
import type { FlagKind, FlagSpec, ParsedFlags } from "../flags.ts";
import { refuseEmptyTokenDirectory, refuseSwallowedFlag } from "../refusals.ts";
import { parseTags } from "../tag_flags.ts";
import { checkTags } from "../value_checks.ts";

/** The name of the list that collects the values of `-config-file` and `-config-dir`. */
export const CONFIG_PATHS = "config-paths";

/** The flags that select config files. They have no equivalent config file options. */
export const CONFIG_FLAGS: readonly FlagSpec[] = [
  {
    name: "config-file",
    kind: "list",
    hint: "=foo",
    target: CONFIG_PATHS,
    values: "file",
    about:
      "A JSON file of agent options, such as '{\"node_name\": \"web-1\"}'. Flags passed to 'serf agent' " +
      "override these options. May be repeated, in which case later files override earlier ones.",
  },
  {
    name: "config-dir",
    kind: "list",
    hint: "=foo",
    target: CONFIG_PATHS,
    values: "directory",
    about:
      "A directory of JSON config files. Its *.json and *.serf files are read in alphabetical order. May " +
      "be repeated.",
  },
];

/**
 * The flag type for each type of configuration option. A duration is read as text, and {@linkcode readCommandLine}
 * parses it.
 */
const FLAG_KINDS: Readonly<Record<OptionType, FlagKind>> = {
  text: "text",
  bool: "bool",
  int: "int",
  positive: "int",
  duration: "text",
  list: "list",
  handlers: "list",
  checks: "list",
  map: "list",
};

/** Runs an agent until a signal or `serf leave` stops it. */
export default defineCommand<Platform>(
  {
    name: "agent",
    args: "[options]",
    ignoresArguments: true,
    payloads: Infinity,
    // A config file can contain a key. The agent has no -rpc-auth flag, but users may expect it from other commands.
    protectingFlags: ["encrypt", "keyring-file", "config-file", "config-dir", "token-dir", "rpc-auth"],
    refusals: [refuseSwallowedFlag, refuseEmptyTokenDirectory],
    about: [
      "Runs an agent, the process that makes this host a member of a cluster. An interrupt (Ctrl-C) makes " +
      "the agent leave the cluster and exit.",
    ],
    flags: [...CONFIG_FLAGS, ...Object.values(AGENT_OPTIONS).flatMap(flagOf)],
  },
  async ({ flags, platform }) => {
    // Install the signal handlers before loading the agent's code. Otherwise, an early SIGHUP would kill the process.
    const signals = new SignalWatch(platform);
    platform.keepExitStatuses();
    const commandLine = readCommandLine(flags);
    const { runAgent } = await import("../../daemon/run_agent.ts");
    return await runAgent(commandLine, platform, signals);
  },
  { outputPrefix: "==> ", namesCluster: true },
);

function flagOf({ flag, hint = "", type, values, about, secret }: AgentOption): FlagSpec[] {
  if (flag === undefined) return [];
  const kind = FLAG_KINDS[type];
  const text = kind === "list" ? `${about} May be repeated.` : about;
  return [{
    name: flag,
    kind,
    hint,
    about: text,
    ...(values !== undefined && { values }),
    ...(secret && { isSecret: true }),
    ...((type === "handlers" || type === "map") && { canHaveFlags: true }),
    ...(flag === "tag" && { check: checkTags }),
  }];
}

/**
 * Converts flags to configuration options. Options that are not on the command line are left out.
 * @throws {CommandFailure} `Error: Invalid tag: 'x'`, `Error: time: invalid duration "x"`.
 */
export function readCommandLine(flags: ParsedFlags): CommandLine {
  const options = Object.entries(AGENT_OPTIONS as Readonly<Record<string, AgentOption>>);
  const given = options.flatMap(([field, { flag, type }]) => {
    const value = flag === undefined ? undefined : valueOf(type, flag, flags);
    return value === undefined ? [] : [[field, value]];
  });
  const cluster = flaggedCluster({ flags });
  const configPaths = flags.list(CONFIG_PATHS) ??
    (cluster === undefined ? undefined : [configDirectory(cluster)]);
  return { ...Object.fromEntries(given), ...(configPaths !== undefined && { configPaths }) };
}

function valueOf(type: OptionType, flag: string, flags: ParsedFlags): unknown {
  switch (type) {
    case "map": {
      const pairs = flags.list(flag);
      return pairs && parseTags(pairs);
    }
    case "duration":
      return parseDuration(flags.text(flag));
    default:
      return flags.get(flag);
  }
}

/** Parses a duration such as `15s`. @returns milliseconds; undefined if `text` is missing or empty. */
function parseDuration(text: string | undefined): number | undefined {
  if (text === undefined || text === "") return undefined;
  try {
    return parseGoDuration(text);
  } catch (error) {
    throw new CommandFailure(`Error: ${errorText(error)}`, { cause: error });
  }
}
