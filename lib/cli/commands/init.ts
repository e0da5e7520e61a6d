/** Implements `serf init`, which configures a host to start a new cluster or join an existing one. */
import type { ConfigLayer } from "../../agent/config/config_layer.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { errorText } from "../../base/error_text.ts";
import { HIDDEN } from "../../access/misplaced_secret.ts";
import type { Platform } from "../../platform/platform.ts";
import { CommandFailure, defineCommand, orFail } from "../command.ts";
import { flag, type FlagSpec, type ParsedFlags } from "../flags.ts";
import { hasKey } from "../hidden_key.ts";
import { decodeSecret, hasSecret, hasWholeSecret } from "../init/secret.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";
import { parseTags } from "../tag_flags.ts";
import { checkTags } from "../value_checks.ts";

const HOW_TO_JOIN = "Use -join=- and paste the secret, or -join=FILE";

const ACCESS_VALUES = ["group", "open"];

const SET_UP_FLAGS: readonly FlagSpec[] = [
  flag(
    "join",
    "text",
    "=FILE",
    "Join an existing cluster, using the join secret in this file. With '-', use the first join secret " +
      "found on standard input.",
    "file",
  ),
  flag(
    "access",
    "text",
    "=group",
    "Who can use the agent. With 'group', every user on this host has read access, but only root and the " +
      "'serf' group can deploy, and only root can get the encryption key. With 'open', every user has full " +
      "access. The default is 'group' for a new cluster, except on Windows. With -join, it comes from the " +
      "join secret. You can also switch to 'group' on a host that is already set up.",
    ACCESS_VALUES,
  ),
  flag("node", "text", "=hostname", "The name of this node. The default is the hostname."),
  { ...flag("tag", "list", " key=value", "A tag for this node. May be repeated."), check: checkTags },
  flag("advertise", "text", "=addr", "The address that other members use to reach this host."),
  flag(
    "port",
    "int",
    "=7946",
    "The port that other agents connect to. With -join, the default comes from the join secret. For a new " +
      "named cluster, the default is derived from the cluster's name.",
  ),
  flag("profile", "text", "=lan", "The timing profile for a new cluster. See -profile in 'serf agent -h'.", [
    "lan",
    "wan",
    "local",
  ]),
  flag("label", "text", "=name", "Set the 'label' option for a new cluster."),
];

export default defineCommand<Platform>({
  name: "init",
  args: "[options]",
  about: [
    "Prepares this host for an encrypted cluster. The command writes /etc/serf/cluster.json, " +
    "/etc/serf/access.json and /var/lib/serf/keyring.json, which you can edit afterwards. It never " +
    "overwrites a file, and it doesn't start the agent. If the host already has the cluster's key, the " +
    "command changes nothing, unless -access=group or the join secret asks it to restrict access.",
    "On the first host, the command generates an encryption key and prints a join secret. On each of the " +
    "other hosts, run 'serf init -join=-' and paste that secret. The secret contains the cluster's key and " +
    "does not expire.",
    "Use -cluster=NAME to add this host to another cluster. The agent for that cluster runs as the " +
    "'serf@NAME' systemd service. It uses its own ports, and keeps its files in /etc/serf@NAME and " +
    "/var/lib/serf@NAME. The cluster's name is included in the join secret.",
  ],
  flags: [
    ...SET_UP_FLAGS,
    flag(
      "dir",
      "text",
      "=DIR",
      "Keep all files in this directory. Use this flag if you run the agent without the systemd service. " +
        "You then don't need to be root.",
      "directory",
    ),
    flag(
      "retry-join",
      "list",
      "=addr",
      "A DNS name or address where members can always be found. It is saved in the configuration and in the " +
        "join secret. May be repeated.",
    ),
    flag(
      "print",
      "bool",
      "",
      "Print the join secret without changing anything. The secret contains the running agent's current " +
        "key and the members known to that agent. If the agent is stopped, the command reads this " +
        "information from the agent's files.",
    ),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, async (context) => {
  const { flags, platform } = context;
  const path = flags.text("join");
  if ([path ?? "", ...flags.rest].some(hasSecret)) {
    throw new CommandFailure(
      `Do not pass the secret as an argument, where any user on this host can see it. ${HOW_TO_JOIN}`,
    );
  }
  if (flags.rest.length > 0) {
    throw new CommandFailure(`'serf init' takes no positional arguments. To join a cluster: ${HOW_TO_JOIN}`);
  }
  if (flags.list("retry-join")?.some((address) => address.trim() === "")) {
    throw new CommandFailure("-retry-join has no value. Check for an unset shell variable");
  }
  if (flags.bool("print") === true) {
    refuseFlags(flags, SET_UP_FLAGS.map(({ name }) => name), "-print, which changes nothing");
    const { printSecret } = await import("../init/print_secret.ts");
    return await printSecret(context);
  }
  if (path !== undefined) {
    refuseFlags(flags, ["profile", "label"], "-join, which takes this setting from the secret");
  }
  if (!ACCESS_VALUES.includes(flags.text("access") ?? "open")) {
    throw new CommandFailure("-access must be 'group' or 'open'");
  }
  const flagged = optionsOf(flags);
  const invitation = path === undefined ? undefined : await readSecret(path, platform);
  const { setUp } = await import("../init/set_up.ts");
  await setUp(context, flagged, invitation);
  return 0;
}, { namesCluster: true });

function refuseFlags(flags: ParsedFlags, names: readonly string[], other: string): void {
  const given = names.find((name) => flags.get(name) !== undefined);
  if (given !== undefined) {
    throw new CommandFailure(`-${given} cannot be used with ${other}. Remove -${given}`);
  }
}

function optionsOf(flags: ParsedFlags): ConfigLayer {
  const tags = flags.list("tag");
  const options = {
    nodeName: flags.text("node"),
    tags: tags && parseTags(tags),
    advertise: flags.text("advertise"),
    profile: flags.text("profile"),
    label: flags.text("label"),
  };
  return Object.fromEntries(
    Object.entries(options).filter(([, value]) => value !== undefined && value !== ""),
  );
}

async function readSecret(path: string, platform: Platform): Promise<Invitation> {
  if (path === "") throw new CommandFailure(`-join has no value. ${HOW_TO_JOIN}`);
  if (path !== "-") return decodeSecret(readFile(path, platform));
  return decodeSecret(
    await orFail(
      "Error reading the secret from standard input",
      platform.readSecretLine("secret", hasWholeSecret),
    ),
  );
}

function readFile(path: string, { files }: Platform): string {
  try {
    return files.readText(path);
  } catch (error) {
    // Users sometimes pass a key or the tail of a secret instead of a path, so redact it.
    const cause = hasKey(path) ? errorText(error).replace(path, HIDDEN) : errorText(error);
    throw new CommandFailure(`Error reading the secret: ${cause}. ${HOW_TO_JOIN}`, { cause: error });
  }
}
