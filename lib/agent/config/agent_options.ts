/**
 * The table of agent options. The flags, config file keys, defaults, help text, manual and docs/configuration.md are
 * derived from it. This file imports no other part of the agent, because `serf agent -h` needs only the table.
 */
import { VERSIONS_KEPT_DEFAULT, VERSIONS_KEPT_MAX } from "../../deploy/model/kept_versions.ts";
import { SET_BYTES_DEFAULT, SET_BYTES_MAX } from "../../transfer/file_set.ts";
import { SERF_DEFAULTS } from "../../serf/option_defaults.ts";
import { type AgentOption, option } from "./agent_option.ts";
import { ACCESS } from "./access_options.ts";
import { DNS } from "./dns_options.ts";
import { ENCRYPTION } from "./encryption_options.ts";
import { JOINING } from "./joining_options.ts";
import { OBSERVING } from "./observing_options.ts";
import { PACKET_SIZE_MAX, PACKET_SIZE_MIN } from "../../base/packet_sizes.ts";

const NODE = {
  nodeName: option(
    { key: "node_name", flag: "node", hint: "=hostname", type: "text", since: "0.9.4" },
    "The name of this node. It must be unique in the cluster. The default is the hostname.",
  ),
  cluster: option(
    { key: "cluster", flag: "cluster", hint: "=name", type: "text", values: "cluster", since: false },
    "The name of this agent's cluster. Set it if the host belongs to several clusters ('serf init " +
      "-cluster' does this for you). When it is set, handlers and health checks receive SERF_CLUSTER and " +
      "SERF_RPC_ADDR. Unless you pass -config-file or -config-dir, the configuration is read from " +
      "/etc/serf@NAME. The name is not sent to other members. Clusters are kept apart by their encryption " +
      "keys.",
  ),
  tags: option(
    { key: "tags", flag: "tag", hint: " key=value", type: "map", reload: true, since: "0.9.4" },
    "A tag that describes this node, for example its role or datacenter. Tags are visible to all members, " +
      "and 'serf members' and 'serf query' can select nodes by tag. A node's tags are limited to 512 bytes " +
      "in total.",
  ),
  tagsFile: option(
    {
      key: "tags_file",
      flag: "tags-file",
      hint: "=/path/to/file",
      type: "text",
      values: "file",
      since: "0.9.4",
    },
    'A file that stores the tags as JSON, such as \'{"role": "web"}\'. The agent reads the file at ' +
      "startup, and 'serf tags' updates or creates it. You can't combine this option with -tag or -role.",
  ),
  checks: option(
    { key: "checks", type: "checks", reload: true, since: false },
    "Health checks for the services on this host. Each check sends an HTTP request, opens a TCP " +
      "connection or runs a command. The agent publishes a check's tags only while the check passes.",
  ),
  role: option(
    { key: "role", flag: "role", hint: "=foo", type: "text", reload: true, since: "0.9.4" },
    "The role of this node. Deprecated: use '-tag role=foo'.",
  ),
};

const NETWORK = {
  bind: option(
    { key: "bind", flag: "bind", hint: "=0.0.0.0:7946", type: "text", default: "0.0.0.0", since: "0.9.4" },
    "The address where the agent listens for UDP and TCP traffic from other agents. The default port is " +
      "7946. Write an IPv6 address as [::1] or [::1]:7946.",
  ),
  interfaceName: option(
    { key: "interface", flag: "iface", type: "text", since: "0.9.4" },
    "The network interface to listen on. Use this option if you know the interface's name but not its " +
      "address. If you also set -bind, the bind address must belong to this interface.",
  ),
  advertise: option(
    { key: "advertise", flag: "advertise", hint: "=0.0.0.0", type: "text", since: "0.9.4" },
    "The address that other members use to reach this node, such as 10.0.0.5 or 10.0.0.5:7946. Set it if " +
      "they can't reach the default address, for example because of NAT. The default is the -bind address. " +
      "If that address is 0.0.0.0, the agent chooses one of this host's private addresses, preferring the " +
      "interface with the default route. If the host loses the chosen address, the agent picks another. " +
      "The port defaults to the -bind port if the address belongs to this host, and to 7946 otherwise.",
  ),
  rpcAddr: option(
    {
      key: "rpc_addr",
      flag: "rpc-addr",
      hint: "=127.0.0.1:7373",
      type: "text",
      default: "127.0.0.1:7373",
      since: "0.9.4",
    },
    "The address where the agent listens for commands such as 'serf members'. Write 'host:port', or " +
      "'unix:/path/to/socket' for a Unix socket. If you change the address, use -rpc-addr or SERF_RPC_ADDR " +
      "to pass it to those commands. 'serf agent' itself ignores SERF_RPC_ADDR.",
  ),
  rpcAuth: option(
    { key: "rpc_auth", type: "text", reload: true, secret: true, since: "0.9.4" },
    "The token that clients must send. It grants access to every command. If you set neither a token nor " +
      "'token_dir', any client that can reach 'rpc_addr' can run every command. The token is sent " +
      "unencrypted over TCP, so set 'rpc_addr' to a loopback address or a Unix socket. To connect from " +
      "other hosts, use SSH.",
  ),
  allowedNetworks: option(
    { key: "allowed_networks", type: "list", reload: true, since: false },
    "The networks that belong to the cluster, such as '10.0.0.0/8'. The agent rejects packets, connections " +
      "and members from any other network. It counts and logs the rejections. By default, all networks are " +
      "allowed. This option protects the 'bind' and 'dns_addr' ports, but not 'rpc_addr' or 'http_addr'.",
  ),
  label: option(
    { key: "label", type: "text", since: false },
    "A name of up to 255 bytes that is included in every packet. It keeps clusters apart on a shared " +
      "network, but it is not a secret. Two agents can communicate only if they have the same label or if " +
      "neither has one. Stop all agents before you add or change a label. HashiCorp's agents don't support " +
      "labels.",
  ),
  httpAddr: option(
    { key: "http_addr", flag: "http-addr", hint: "=127.0.0.1:7380", type: "text", since: false },
    "The address of the HTTP server, which serves the API, Prometheus metrics and health checks. The " +
      "server is off by default. If you omit the host, as in ':7380', the agent listens on the loopback " +
      "address, which only this host can reach. If the agent uses tokens, API and metrics requests need an " +
      "'Authorization: Bearer TOKEN' header. If it doesn't, clients on other hosts can only read.",
  ),
  profile: option(
    {
      key: "profile",
      flag: "profile",
      hint: "=[lan|wan|local]",
      type: "text",
      default: "lan",
      values: ["lan", "wan", "local"],
      since: "0.9.4",
    },
    "Controls how often members exchange messages (gossip) and how quickly they detect failures. Use 'lan' " +
      "on a local network, 'wan' over the Internet, and 'local' for tests on one machine. The default is " +
      "'lan'.",
  ),
  protocol: option(
    { key: "protocol", flag: "protocol", hint: "=n", type: "positive", default: 5, since: "0.9.4" },
    "The Serf protocol version, from 2 to 5. The default is the latest. Use a lower version only if the " +
      "cluster has HashiCorp agents that don't support the latest one.",
  ),
  packetSize: option(
    {
      key: "packet_size",
      type: "positive",
      unit: "bytes",
      default: PACKET_SIZE_MAX,
      range: [PACKET_SIZE_MIN, PACKET_SIZE_MAX],
      since: false,
    },
    "The maximum payload size of a UDP packet sent to other agents. Larger events, queries and responses " +
      "are sent over TCP. If a tunnel or VPN drops fragmented packets, lower this value on all agents. For " +
      "example, use 1200 for an MTU of 1280. 'serf doctor' suggests a value that fits.",
  ),
  disableDeathWatch: option(
    { key: "disable_death_watch", type: "bool", since: false },
    "Don't keep idle TCP connections to other members. Normally, these connections close when an agent's " +
      "process exits, so members notice within three seconds. However, if all of an agent's traffic passes " +
      "through a sidecar or proxy, the connections also close whenever the proxy restarts. Set this option " +
      "on agents behind such a proxy. Probes still detect when those agents fail, but detection takes a " +
      "few seconds longer.",
  ),
  disableCompression: option(
    { flag: "disable-compression", type: "bool", since: "0.9.4" },
    "Do not compress messages to other agents.",
  ),
};

/** Options whose defaults depend on the `profile` option. */
const TIMINGS = {
  probeIntervalMs: option(
    { key: "probe_interval", type: "duration", range: ["100ms", "1m"], reload: true, since: false },
    "The time between probes. Each member probes one other member at a time. If you halve the interval, " +
      "failures are detected twice as fast, but the agent sends twice as many probe packets.",
  ),
  probeTimeoutMs: option(
    { key: "probe_timeout", type: "duration", range: ["10ms", "30s"], reload: true, since: false },
    "How long the agent waits for a member to answer a probe. After that, the agent asks other members to " +
      "try. The timeout must be shorter than 'probe_interval'. A timeout below the network's round-trip " +
      "time causes extra packets for every probe.",
  ),
  suspicionMult: option(
    { key: "suspicion_mult", type: "positive", range: [2, 20], reload: true, since: false },
    "The minimum number of probe intervals to wait before a suspect (unresponsive) member is declared " +
      "failed. The wait is longer in clusters of more than 10 members. A higher value prevents false " +
      "alarms caused by overloaded hosts, but also delays the detection of real failures.",
  ),
  gossipIntervalMs: option(
    { key: "gossip_interval", type: "duration", range: ["20ms", "5s"], reload: true, since: false },
    "How often the agent gossips when it has something to send. With a shorter interval, messages spread " +
      "faster on a lossy network, but the agent sends more packets per second.",
  ),
  gossipNodes: option(
    { key: "gossip_nodes", type: "positive", range: [1, 16], reload: true, since: false },
    "The number of members that the agent gossips to in each round. With a higher value, messages spread " +
      "faster, but the agent sends proportionally more packets.",
  ),
};

// Keep the duration options below in this order, so that errors match those from HashiCorp's agent. If a file has
// several invalid durations, decodeConfig() reports only the one that comes first in this table.
const MEMBERS = {
  reconnectIntervalMs: option(
    {
      key: "reconnect_interval",
      type: "duration",
      default: SERF_DEFAULTS.reconnectIntervalMs,
      reload: true,
      since: "0.9.4",
    },
    "The time between attempts to reconnect to failed members. Each attempt contacts one member.",
  ),
  reconnectTimeoutMs: option(
    {
      key: "reconnect_timeout",
      type: "duration",
      default: SERF_DEFAULTS.reconnectTimeoutMs,
      reload: true,
      since: "0.9.4",
    },
    "How long a failed member stays in the member list. After that, the agent removes the member and " +
      "stops trying to reconnect to it.",
  ),
  reconnectTimeoutByTag: option(
    { key: "reconnect_timeout_by_tag", type: "map", reload: true, since: false },
    "Overrides 'reconnect_timeout' for members that have a certain tag, for example '{\"role=pod\": \"5m\"}'. " +
      "If a member matches several entries, the first one applies. Each agent uses only the entries in its " +
      "own configuration.",
  ),
  tombstoneTimeoutMs: option(
    {
      key: "tombstone_timeout",
      type: "duration",
      default: SERF_DEFAULTS.tombstoneTimeoutMs,
      reload: true,
      since: "0.9.4",
    },
    "How long a member stays in the member list after it leaves the cluster.",
  ),
  disableNameResolution: option(
    { key: "disable_name_resolution", type: "bool", reload: true, since: "0.9.4" },
    "Keep this agent running even if another node has the same name. By default, the members vote on which " +
      "of the two nodes must shut down. Despite its name, this option has nothing to do with DNS.",
  ),
};

const LEAVING = {
  leaveOnTerminate: option(
    { key: "leave_on_terminate", type: "bool", reload: true, since: "0.9.4" },
    "Leave the cluster gracefully on SIGTERM. By default, the agent exits immediately, and the other " +
      "members report it as failed.",
  ),
  skipLeaveOnInterrupt: option(
    { key: "skip_leave_on_interrupt", type: "bool", reload: true, since: "0.9.4" },
    "Exit immediately on SIGINT (Ctrl-C). By default, the agent leaves the cluster first.",
  ),
  broadcastTimeoutMs: option(
    {
      key: "broadcast_timeout",
      flag: "broadcast-timeout",
      hint: "=5s",
      type: "duration",
      default: SERF_DEFAULTS.broadcastTimeoutMs,
      reload: true,
      since: "0.9.4",
    },
    "The maximum time to wait for a change to be sent to other members. The timeout applies when the agent " +
      "leaves, and when you run 'serf force-leave' or 'serf tags'. The minimum is 1s.",
  ),
  snapshotPath: option(
    {
      key: "snapshot_path",
      flag: "snapshot",
      hint: "=path/to/file",
      type: "text",
      values: "file",
      since: "0.9.4",
    },
    "A file where the agent records which members are alive and when the latest events occurred. After a " +
      "restart, the agent rejoins those members, unless it had left the cluster (see -rejoin). The file " +
      "also keeps handlers from running again for old events.",
  ),
  historyPath: option(
    {
      key: "history_path",
      flag: "history",
      hint: "=path/to/file",
      type: "text",
      values: "file",
      since: false,
    },
    "A file where the agent stores the cluster history that 'serf history' shows. The file takes up at " +
      "most 2 MB. Without this option, the agent loses its history when it stops.",
  ),
  rejoinAfterLeave: option(
    { key: "rejoin_after_leave", flag: "rejoin", type: "bool", since: "0.9.4" },
    "At startup, rejoin the members listed in the snapshot, even if this node had left the cluster. " +
      "Requires -snapshot.",
  ),
};

const EVENTS = {
  eventHandlers: option(
    {
      key: "event_handlers",
      flag: "event-handler",
      hint: "=foo",
      type: "handlers",
      reload: true,
      since: "0.9.4",
    },
    "A command to run when events arrive. Write it as '[FILTERS=]COMMAND', for example " +
      "'user:deploy=/opt/deploy.sh'. FILTERS is a comma-separated list of 'member-join', 'member-leave', " +
      "'member-failed', 'member-update', 'member-reap', 'user', 'user:NAME', 'query', 'query:NAME' or '*'. " +
      "A command without filters runs for every event. 'member-reap' means that a member was removed from " +
      "the member list. The 'user' filter matches events sent with 'serf event'. The command reads the " +
      "event's data from standard input. For a query (see 'serf query'), the command's output is sent as " +
      "the response.",
  ),
  userEventSizeLimit: option(
    {
      key: "user_event_size_limit",
      type: "int",
      unit: "bytes",
      default: SERF_DEFAULTS.userEventBytesMax,
      reload: true,
      since: "0.9.4",
    },
    "The maximum size of a user event that this agent sends, including its name, its payload and up to " +
      "40 bytes of encoding. You can raise the limit to 9216. Events larger than about 1300 bytes are " +
      "sent to every member over TCP.",
  ),
  allowUnencryptedFiles: option(
    { key: "allow_unencrypted_files", type: "bool", since: false },
    "Let this agent send the files of a rollout even though gossip encryption is not enforced. Any host that " +
      "can join the cluster can then read them, so set this only on a private network, such as WireGuard.",
  ),
  filesSizeLimit: option(
    {
      key: "files_size_limit",
      type: "int",
      unit: "bytes",
      default: SET_BYTES_DEFAULT,
      range: [1, SET_BYTES_MAX],
      since: false,
    },
    "The maximum total size of the files in one deployed version. The limit applies to files that this " +
      "agent receives from 'serf rollout -file' or from other members.",
  ),
  filesVersionsKept: option(
    {
      key: "files_versions_kept",
      type: "positive",
      default: VERSIONS_KEPT_DEFAULT,
      range: [1, VERSIONS_KEPT_MAX],
      since: false,
    },
    "The number of earlier versions of each deployment whose files this host keeps for 'serf rollback'. " +
      "Keeping more uses more disk space, and leaves old secrets on the disk for longer.",
  ),
  querySizeLimit: option(
    {
      key: "query_size_limit",
      type: "int",
      unit: "bytes",
      default: SERF_DEFAULTS.queryBytesMax,
      reload: true,
      since: "0.9.4",
    },
    "The maximum size of a query that this agent sends. You can raise the limit to 61440. Queries larger " +
      "than about 1300 bytes are sent to every member over TCP.",
  ),
  queryResponseSizeLimit: option(
    {
      key: "query_response_size_limit",
      type: "int",
      unit: "bytes",
      default: SERF_DEFAULTS.responseBytesMax,
      reload: true,
      since: "0.9.4",
    },
    "The maximum size of a query response that this agent sends over UDP. Larger responses, up to 60 KiB, " +
      "are sent over TCP. HashiCorp's agents can't receive responses over TCP, so raise the limit if they " +
      "need larger responses.",
  ),
};

/** Options that the agent accepts, but does not use. */
export const WITHOUT_EFFECT = {
  disableCoordinates: option(
    { key: "disable_coordinates", type: "bool", since: "0.9.4" },
    "Has no effect. The agent always computes network coordinates.",
  ),
  enableCompression: option(
    { key: "enable_compression", type: "bool", since: "0.9.4" },
    "Has no effect. To turn off compression, use -disable-compression.",
  ),
  validateNodeNames: option({ key: "validate_node_names", type: "bool", since: "0.10.1" }, "Has no effect."),
  msgpackNewTime: option({ key: "msgpackusenewtimeformat", type: "bool", since: "0.10.2" }, "Has no effect."),
};

/** The options, grouped by their headings in docs/configuration.md. */
export const OPTION_GROUPS: readonly (readonly [title: string, options: Record<string, AgentOption>])[] = [
  ["This node", NODE],
  ["Network", NETWORK],
  ["Timings", TIMINGS],
  ["Access", ACCESS],
  ["Encryption", ENCRYPTION],
  ["Failed and former members", MEMBERS],
  ["Joining a cluster", JOINING],
  ["Leaving and restarting", LEAVING],
  ["Events and queries", EVENTS],
  ["DNS", DNS],
  ["Logging and metrics", OBSERVING],
  ["Options that have no effect", WITHOUT_EFFECT],
];

/** All options. Each key is also the name of the field in the agent's configuration. */
export const AGENT_OPTIONS = {
  ...NODE,
  ...NETWORK,
  ...TIMINGS,
  ...ACCESS,
  ...ENCRYPTION,
  ...MEMBERS,
  ...JOINING,
  ...LEAVING,
  ...EVENTS,
  ...DNS,
  ...OBSERVING,
  ...WITHOUT_EFFECT,
};

export type OptionField = keyof typeof AGENT_OPTIONS;
