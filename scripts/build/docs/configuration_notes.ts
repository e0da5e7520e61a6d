/**
 * Markdown notes on option groups and individual options, for docs/configuration.md. They are left out of the flags'
 * help to keep it short.
 */
import type { AgentOption } from "../../../lib/agent/config/agent_option.ts";
import { AGENT_OPTIONS, type OptionField } from "../../../lib/agent/config/agent_options.ts";
import { formatGoDuration } from "../../../lib/base/go_duration.ts";
import { SET_BYTES_DEFAULT, SET_BYTES_MAX } from "../../../lib/transfer/file_set.ts";
import { PROFILES, type Timings } from "../../../lib/memberlist/options.ts";

/** The notes about groups of options, by the title of the group. */
export const GROUP_NOTES: Readonly<Record<string, string>> = {
  Timings:
    `These options control [failure detection and gossip](how-it-works.md#failure-detection). Their defaults depend
on the [\`profile\`](#profile):

${timingsTable()}

Use the same timings on all members. HashiCorp's agents always use their profile's defaults.`,

  DNS:
    "The [DNS guide](discovery.md) lists the names that you can look up, with examples for HAProxy, nginx and resolvers.",

  Access:
    `Each token has a name that identifies it in the log, as in \`"read_tokens": { "grafana": "SECRET" }\`.
See [what each role allows](access.md#who-may-do-what), and [when clients need a token](tokens.md#configure-tokens).`,
};

/**
 * Descriptions that replace an option's help text on the page, by the field name of the option. These options
 * need more explanation than fits into `serf agent -h`.
 */
export const OPTION_TEXTS: Readonly<Record<string, string>> = {
  cluster: "The name of this agent's cluster. Set it if the host belongs to " +
    "[several clusters](several-clusters.md). `serf init -cluster` does this for you. When the option is " +
    "set, handlers and health checks receive the `SERF_CLUSTER` and `SERF_RPC_ADDR` environment variables. " +
    "If you pass `-cluster` without `-config-file` or `-config-dir`, the agent reads its configuration " +
    "from `/etc/serf@NAME`. The name is not sent to other members. Clusters are kept apart by their " +
    "encryption keys.",
  tags: "Tags that describe this node, for example its role or datacenter. They are visible to all " +
    "members, and `serf members` and `serf query` can select nodes by tag. A node's tags are limited to " +
    "512 bytes in total.",
  advertise:
    "The address that other members use to reach this node, such as `10.0.0.5` or `10.0.0.5:7946`. Set it " +
    "if they can't reach the default address, for example because this node is behind NAT. The port is " +
    "optional. It defaults to the `bind` port if the address belongs to this host, and to 7946 otherwise.",
  httpAddr:
    "The address of the HTTP server, which serves the API, Prometheus metrics and health checks. By " +
    "default, there is no HTTP server. If you omit the host, as in `:7380`, the agent listens on the " +
    "loopback address, which only this host can reach. If the agent uses tokens, requests for the API and " +
    "the metrics must include one in an `Authorization: Bearer TOKEN` header.",
  tokenDir:
    "A directory where the agent writes new tokens each time it starts. There are two tokens: one for root " +
    "and the agent's own user, and one for a group that is allowed to deploy. All other users have " +
    "read-only access. Commands look for the tokens in `/run/serf`, or in the directory specified by " +
    "`SERF_TOKEN_DIR`. `serf init` sets this option. On Windows, the agent rejects the " +
    "option.",
  encryptKey:
    "The key that encrypts traffic between agents: 16, 24 or 32 bytes, encoded in base64. All members " +
    "need the same key, which you can generate with `serf keygen`. Avoid the `-encrypt` flag, because " +
    "every user on the host can see its value. It is safer to use `keyring_file`, or to set `encrypt_key` " +
    "in a config file.",
  startJoin:
    "The addresses of agents to join at startup. Each is an IP address or a DNS name, such as `10.0.0.1` " +
    "or `web1.example.com:7946`. If the agent can't join any of them, it exits.",
  retryIntervalMs:
    "The longest time between `retry_join` attempts, which back off exponentially from 1s. The minimum is 1s.",
  retryMaxAttempts:
    "The maximum number of retries for `retry_join`. If every attempt fails, the agent exits. 0 means no " +
    "limit.",
  broadcastTimeoutMs:
    "The maximum time to wait for a change to be sent to other members. The timeout applies when the agent " +
    "leaves the cluster, and when you run `serf force-leave` or `serf tags`. The minimum is 1s.",
  snapshotPath:
    "A file where the agent records which members are alive and when the latest events occurred. After a " +
    "restart, the agent uses the file to rejoin those members, and to avoid running handlers again for old " +
    "events. If the agent left the cluster before stopping, it rejoins only if you set " +
    "`rejoin_after_leave`.",
  eventHandlers: "The commands to run when events arrive. Write each as `[FILTERS=]COMMAND`, for example " +
    "`user:deploy=/opt/deploy.sh`. `FILTERS` is a comma-separated list of `member-join`, `member-leave`, " +
    "`member-failed`, `member-update`, `member-reap`, `user`, `user:NAME`, `query`, `query:NAME` or `*`. A " +
    "command without filters runs for every event. `member-reap` means that a member was removed from the " +
    "member list. The `user` filter matches events sent with `serf event`.",
  dnsAddr:
    "The address of the DNS server, which listens on both UDP and TCP. The server uses the agent's member " +
    "list to answer queries for names such as `web.service.serf`. By default, there is no DNS server. If " +
    "you omit the host, as in `:8600`, the agent listens on the loopback address. DNS doesn't use tokens, " +
    "so any host that can reach this address can look up members and tags, as long as `allowed_networks` " +
    "permits that host.",
} satisfies Partial<Record<OptionField, string>>;

const ENCRYPTION_STEPS =
  "For the steps, see [how to encrypt a running cluster](access.md#encrypt-a-running-cluster).";

/** The note for options that name a file, which the agent could mistake for a config file in `-config-dir`. */
const NOT_IN_CONFIG_DIR =
  "If you keep this file in the `-config-dir` directory, don't give it a `.json` or `.serf` extension. " +
  "Otherwise, the agent will read it as a config file.";

const GIB = 1024 ** 3;

/** The notes about single options, by the field name of the option in {@linkcode AGENT_OPTIONS}. */
export const OPTION_NOTES: Readonly<Record<string, string>> = {
  tags: "On the command line, write `-tag role=web -tag datacenter=east`. In a config file, write " +
    '`"tags": { "role": "web", "datacenter": "east" }`.',
  tagsFile: "You also can't combine this option with `tags` or `role` in a config file. " + NOT_IN_CONFIG_DIR,
  advertise:
    "The default is the `bind` address. If that address is `0.0.0.0`, the agent chooses one of this host's " +
    "private addresses. It prefers an address on the interface with the default route. If the host later " +
    "loses the chosen address, the agent chooses another, and moves back when the other members' subnet returns.",
  allowedNetworks:
    "The list must include every network from which members send traffic. If you remove a network from the " +
    "list and reload, any running members on that network are reported as failed. They come back once you " +
    "reload with the correct list.",
  probeTimeoutMs:
    "If you shorten `probe_interval` without setting this option, the default timeout shrinks in " +
    "proportion.",
  encryptVerifyIncoming: ENCRYPTION_STEPS,
  encryptVerifyOutgoing: ENCRYPTION_STEPS,
  keyringFile:
    "You also can't combine this option with `encrypt_key`, `encrypt_key_file` or the `encrypt_key` " +
    "systemd credential. [`serf init`](access.md#encryption) creates the keyring file for you. The agent's " +
    "user needs write access to the file. If you run the systemd service, use " +
    "`/var/lib/serf/keyring.json`. " + NOT_IN_CONFIG_DIR,
  startJoin:
    "The agent also [retries these addresses](reference/joining.md#whom-an-agent-contacts) when it has no live peers.",
  retryJoin:
    "The agent [keeps using these addresses](reference/joining.md#whom-an-agent-contacts) after it has joined, but skips " +
    "a member that it saw leave.",
  keepJoining:
    "See [whom an agent contacts](reference/joining.md#whom-an-agent-contacts), and for how long. If several agents have the " +
    "same DNS names in `retry_join` and the same `join_command`, they share the search.",
  eventHandlers:
    "The command reads [the event's data](handlers.md#what-a-handler-receives) from standard input. For a " +
    "query (see `serf query`), the command's output is sent as the response.",
  filesSizeLimit: `The default is ${SET_BYTES_DEFAULT / GIB} GiB, and you can raise it to ${
    SET_BYTES_MAX / GIB
  } GiB.`,
} satisfies Partial<Record<OptionField, string>>;

/** The timings of each profile, as a table. */
function timingsTable(): string {
  const profiles = Object.entries(PROFILES);
  const row = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  const timings = Object.entries<AgentOption>(AGENT_OPTIONS).filter(([field, { range }]) =>
    range !== undefined && field in PROFILES.lan
  );
  return [
    row(["Option", ...profiles.map(([name]) => `\`${name}\``)]),
    row(["---", ...profiles.map(() => "---")]),
    ...timings.map(([field, { key, type }]) => {
      const values = profiles.map(([, profile]) => profile[field as keyof Timings]);
      return row([`\`${key}\``, ...values.map(type === "duration" ? formatGoDuration : String)]);
    }),
  ].join("\n");
}
