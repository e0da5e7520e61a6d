/**
 * The table of the agent's options. The flags, the keys of configuration files, the defaults, the help, the manual and
 * docs/configuration.md are derived from it. This file imports no other part of the agent, because `serf agent -h`
 * needs only the table.
 */
import { SET_BYTES_DEFAULT, SET_BYTES_MAX } from "../../files/file_set.ts";
import { SERF_DEFAULTS } from "../../serf/option_defaults.ts";
import { type AgentOption, option } from "./agent_option.ts";
import { ACCESS } from "./access_options.ts";
import { DNS } from "./dns_options.ts";
import { OBSERVING } from "./observing_options.ts";
import { PACKET_SIZE_MAX, PACKET_SIZE_MIN } from "../../base/packet_sizes.ts";

const NODE = {
  nodeName: option(
    { key: "node_name", flag: "node", hint: "=hostname", type: "text" },
    "The name of this node. It must be unique in the cluster. The default is the host's name.",
  ),
  cluster: option(
    { key: "cluster", flag: "cluster", hint: "=name", type: "text", values: "cluster", since: false },
    "The name of the cluster, for a host that is in several. 'serf init -cluster' sets it. Handlers and checks then get " +
      "SERF_CLUSTER and SERF_RPC_ADDR. Without -config-file and -config-dir, the flag reads /etc/serf@NAME. The name " +
      "is not sent to other members: keys keep clusters apart.",
  ),
  tags: option(
    { key: "tags", flag: "tag", hint: " key=value", type: "map", reload: true },
    "A tag that describes this node to all members, such as its role or its datacenter. 'serf members' and " +
      "'serf query' select nodes by tag. All tags together have at most 512 bytes.",
  ),
  tagsFile: option(
    { key: "tags_file", flag: "tags-file", hint: "=/path/to/file", type: "text", values: "file" },
    'A file that stores the tags as JSON, such as \'{"role": "web"}\'. The agent reads the file when it starts, and \'serf ' +
      "tags' changes or creates it. It cannot be combined with -tag or -role.",
  ),
  checks: option(
    { key: "checks", type: "checks", reload: true, since: false },
    "Checks of the services on this host, by HTTP, TCP or a command. The tags of a check exist only while it passes.",
  ),
  role: option(
    { key: "role", flag: "role", hint: "=foo", type: "text", reload: true },
    "The role of this node. Deprecated: use '-tag role=foo'.",
  ),
};

const NETWORK = {
  bind: option(
    { key: "bind", flag: "bind", hint: "=0.0.0.0:7946", type: "text", default: "0.0.0.0" },
    "The address to listen on for other agents, over UDP and TCP. The port is 7946 if none is given. Write an IPv6 " +
      "address as [::1] or [::1]:7946.",
  ),
  interfaceName: option(
    { key: "interface", flag: "iface", type: "text" },
    "The network interface to listen on. Use it when the name of the interface is known, but not its " +
      "address. With -bind, the address must belong to this interface.",
  ),
  advertise: option(
    { key: "advertise", flag: "advertise", hint: "=0.0.0.0", type: "text" },
    "The address at which other members reach this node, such as 10.0.0.5 or 10.0.0.5:7946. Set it if " +
      "they cannot reach the default, for example behind NAT. The default is the address of -bind. If that is " +
      "0.0.0.0, the agent chooses a private address of this host, and prefers the interface with the default route. " +
      "If the host loses that address, the agent chooses again. An address without a port gets the port of -bind if it belongs to this host, and 7946 otherwise.",
  ),
  rpcAddr: option(
    { key: "rpc_addr", flag: "rpc-addr", hint: "=127.0.0.1:7373", type: "text", default: "127.0.0.1:7373" },
    "The address to listen on for commands such as 'serf members': 'host:port', or 'unix:/path/to/socket' for a Unix " +
      "socket. If you change it, give the other commands the same address, with -rpc-addr or SERF_RPC_ADDR. 'serf agent' " +
      "ignores SERF_RPC_ADDR.",
  ),
  rpcAuth: option(
    { key: "rpc_auth", type: "text", reload: true, secret: true },
    "The token that commands must send. It allows all commands. Without a token or -token-dir, every client that reaches -rpc-addr " +
      "can use all commands. Over TCP, the token is sent unencrypted. So leave -rpc-addr at a loopback address or a " +
      "Unix socket, and connect from other hosts through SSH.",
  ),
  allowedNetworks: option(
    { key: "allowed_networks", type: "list", reload: true, since: false },
    "The networks of the cluster, such as '10.0.0.0/8'. Packets, connections and members from other networks are " +
      "refused, counted and logged. By default all networks are allowed. The option protects the ports of -bind and " +
      "-dns-addr, not those of -rpc-addr and -http-addr. List every network from which members send. If a reload removes the " +
      "network of running members, they are reported as failed, and return after a reload with the correct list.",
  ),
  label: option(
    { key: "label", type: "text", since: false },
    "A name that all packets of the cluster carry, at most 255 bytes. It separates clusters that can reach " +
      "each other, but it is not a secret. Agents can only communicate if they have the same label or both have none, " +
      "so stop all agents before you add or change it. HashiCorp's agents cannot have a label.",
  ),
  httpAddr: option(
    { key: "http_addr", flag: "http-addr", hint: "=127.0.0.1:7380", type: "text", since: false },
    "The address to listen on for HTTP: the API, metrics for Prometheus, and health checks. By default there " +
      "is no HTTP server. Without a host (':7380') it is the loopback address, which only this host can reach. " +
      "If the agent has tokens, clients of the API and of the metrics must send one: 'Authorization: Bearer " +
      "TOKEN'.",
  ),
  profile: option(
    {
      key: "profile",
      flag: "profile",
      hint: "=[lan|wan|local]",
      type: "text",
      default: "lan",
      values: ["lan", "wan", "local"],
    },
    "How often members exchange messages (gossip), and how fast they detect failures. Use 'lan' in a local network, " +
      "'wan' over the Internet, and 'local' for tests on one machine. The default is 'lan'.",
  ),
  protocol: option(
    { key: "protocol", flag: "protocol", hint: "=n", type: "positive", default: 5 },
    "The version of Serf's protocol, from 2 to 5. The default is the latest. Use a lower one only while a " +
      "cluster is upgraded from an old version.",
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
    "The largest payload of a UDP packet to other agents. Lower it on all agents if a tunnel or a VPN drops " +
      "fragments: an MTU of 1280 carries 1200 bytes. 'serf doctor' names a value that fits. Longer events, queries " +
      "and responses go over TCP.",
  ),
  disableDeathWatch: option(
    { key: "disable_death_watch", type: "bool", since: false },
    "Keep no idle TCP connections to other members. They show within three seconds that a process has ended, but " +
      "they also end when a sidecar or a proxy restarts that carries all traffic of this agent. Set it on the agents " +
      "behind such a proxy. Their failures are then found by probes, which takes a few seconds longer.",
  ),
  disableCompression: option(
    { flag: "disable-compression", type: "bool" },
    "Do not compress messages to other agents.",
  ),
};

/** The options with defaults that depend on the option `profile`. */
const TIMINGS = {
  probeIntervalMs: option(
    { key: "probe_interval", type: "duration", range: ["100ms", "1m"], reload: true, since: false },
    "The time between two probes. Each member probes one other member at a time. With half the interval, failures are " +
      "found in half the time, and probes cost twice the packets.",
  ),
  probeTimeoutMs: option(
    { key: "probe_timeout", type: "duration", range: ["10ms", "30s"], reload: true, since: false },
    "The time that a probed member has to answer before others are asked to probe it too. It must be shorter than " +
      "'probe_interval'. If it is shorter than a round trip, each probe costs more packets.",
  ),
  suspicionMult: option(
    { key: "suspicion_mult", type: "positive", range: [2, 20], reload: true, since: false },
    "A member that does not answer probes is suspected for at least this number of probe intervals. Then it counts " +
      "as failed. In clusters of more than 10 members, a suspicion lasts longer. A higher value avoids false " +
      "reports from overloaded hosts, and delays true ones.",
  ),
  gossipIntervalMs: option(
    { key: "gossip_interval", type: "duration", range: ["20ms", "5s"], reload: true, since: false },
    "The time between two rounds of gossip, while there is something to send. A shorter interval spreads messages faster " +
      "if packets are lost, and costs more packets per second.",
  ),
  gossipNodes: option(
    { key: "gossip_nodes", type: "positive", range: [1, 16], reload: true, since: false },
    "The number of members that get the messages of one round. A higher value spreads messages faster, and sends more " +
      "packets in proportion.",
  ),
};

const ENCRYPTION = {
  encryptKey: option(
    { key: "encrypt_key", flag: "encrypt", hint: "=foo", type: "text", secret: true },
    "The key that encrypts the traffic between agents: 16, 24 or 32 bytes in base64. All members need the same " +
      "key. 'serf keygen' generates one. Every user of the host can see the value of -encrypt. It is safer to use " +
      "-keyring-file, or 'encrypt_key' in a configuration file.",
  ),
  encryptKeyFile: option(
    { key: "encrypt_key_file", type: "text", since: false },
    "A file with the key of 'encrypt_key'. The default is the systemd credential 'encrypt_key', if the service has it.",
  ),
  keyringFile: option(
    { key: "keyring_file", flag: "keyring-file", type: "text", values: "file" },
    'A file that stores the encryption keys as a JSON array, the primary key first: \'["KEY1", "KEY2"]\'. Create ' +
      "it before you start the agent. The agent reads the file when it starts, and 'serf keys' changes the file. It cannot be " +
      "combined with -encrypt.",
  ),
  encryptVerifyIncoming: option(
    { key: "encrypt_verify_incoming", type: "bool", default: true, reload: true, since: false },
    "If false, an agent with a key also accepts unencrypted messages. Use it only while a running cluster changes to " +
      "encryption.",
  ),
  encryptVerifyOutgoing: option(
    { key: "encrypt_verify_outgoing", type: "bool", default: true, reload: true, since: false },
    "If false, an agent with a key sends unencrypted messages. Use it only while a running cluster changes to " +
      "encryption.",
  ),
};

// Do not change the order of the durations, here and in the next groups. decodeConfig() reports only the first invalid
// duration, which must be the same as in HashiCorp's agents.
const MEMBERS = {
  reconnectIntervalMs: option(
    { key: "reconnect_interval", type: "duration", default: SERF_DEFAULTS.reconnectIntervalMs, reload: true },
    "The time between two attempts to reconnect to failed members. Each attempt tries one of them.",
  ),
  reconnectTimeoutMs: option(
    { key: "reconnect_timeout", type: "duration", default: SERF_DEFAULTS.reconnectTimeoutMs, reload: true },
    "How long a failed member stays in the member list. Then the agent removes it, and no longer tries to " +
      "reconnect to it.",
  ),
  reconnectTimeoutByTag: option(
    { key: "reconnect_timeout_by_tag", type: "map", reload: true, since: false },
    "A different 'reconnect_timeout' for members with a certain tag, such as '{\"role=pod\": \"5m\"}'. If a member has several of " +
      "the tags, the first entry counts. Each agent applies only its own list.",
  ),
  tombstoneTimeoutMs: option(
    { key: "tombstone_timeout", type: "duration", default: SERF_DEFAULTS.tombstoneTimeoutMs, reload: true },
    "How long a member that left stays in the member list.",
  ),
  disableNameResolution: option(
    { key: "disable_name_resolution", type: "bool", reload: true },
    "Keep running when another node has the same name. By default the members vote on which of the two nodes " +
      "has to shut down. Despite its name, this option has nothing to do with DNS.",
  ),
};

const JOINING = {
  startJoin: option(
    { key: "start_join", flag: "join", hint: "=addr", type: "list" },
    "The address of an agent to join at start: an IP address or a DNS name, such as 10.0.0.1 or web1.example.com:7946. If " +
      "all joins fail, the agent exits.",
  ),
  replayOnJoin: option(
    { key: "replay_on_join", flag: "replay", type: "bool" },
    "Also run event handlers for recent user events (see 'serf event') that were sent before this node joined.",
  ),
  retryJoin: option(
    { key: "retry_join", flag: "retry-join", hint: "=addr", type: "list" },
    "Like -join, but the agent keeps running and retries until a join succeeds. Use it if all hosts may boot at " +
      "the same time. An address can be a DNS name, including one with SRV records such as '_serf._tcp.example.com'. " +
      "Each attempt resolves it again and contacts all its addresses.",
  ),
  joinCommand: option(
    { key: "join_command", type: "text", since: false },
    "A command that prints addresses, which the agent joins like those of 'retry_join'. It can print one address in " +
      "each line, several separated by spaces or commas, or a JSON list. It runs again at each attempt, for at most 30s. At most 256 addresses are used.",
  ),
  keepJoining: option(
    { key: "keep_joining", type: "bool", default: true, since: false },
    "If true, an agent that has joined still looks for members that it does not know, so that clusters which formed " +
      "separately become one. Once a minute, it resolves the names of 'retry_join' and runs 'join_command'. Agents with the " +
      "same names and command share this work. In its first 15 minutes, it also tries the IP addresses of 'retry_join' that " +
      "never answered. If false, it joins again only when it is alone.",
  ),
  retryIntervalMs: option({
    key: "retry_interval",
    flag: "retry-interval",
    hint: "=30s",
    type: "duration",
    default: 30_000,
  }, "The time between two attempts of -retry-join. At least 1s."),
  retryMaxAttempts: option({
    key: "retry_max_attempts",
    flag: "retry-max",
    hint: "=0",
    type: "int",
    unit: "retries",
  }, "The maximum number of retries of -retry-join. If all fail, the agent exits. 0 means no limit."),
  preferFamily: option(
    { key: "prefer_family", type: "text", since: false },
    "The address family for joins: 'ipv4' or 'ipv6'. If a name has addresses of this family, the agent contacts only " +
      "these. By default it contacts all addresses.",
  ),
  discover: option(
    { key: "discover", flag: "discover", hint: "=cluster", type: "text" },
    "A name for the cluster. Agents with the same cluster name find each other on the local network by mDNS, and join.",
  ),
  mdnsInterface: option(
    { key: "mdns.interface", flag: "mdns-iface", type: "text", since: "0.10.2" },
    "The network interface for mDNS. The default is the interface of -iface.",
  ),
  mdnsDisableIpv4: option({
    key: "mdns.disable_ipv4",
    flag: "mdns-disable-ipv4",
    type: "bool",
    since: "0.10.2",
  }, "Do not use mDNS over IPv4."),
  mdnsDisableIpv6: option({
    key: "mdns.disable_ipv6",
    flag: "mdns-disable-ipv6",
    type: "bool",
    since: "0.10.2",
  }, "Do not use mDNS over IPv6."),
};

const LEAVING = {
  leaveOnTerminate: option(
    { key: "leave_on_terminate", type: "bool", reload: true },
    "Leave the cluster at SIGTERM. By default the agent exits at once, and the other members report it as " +
      "failed.",
  ),
  skipLeaveOnInterrupt: option(
    { key: "skip_leave_on_interrupt", type: "bool", reload: true },
    "Exit at once at SIGINT. By default the agent leaves the cluster first.",
  ),
  broadcastTimeoutMs: option(
    {
      key: "broadcast_timeout",
      flag: "broadcast-timeout",
      hint: "=5s",
      type: "duration",
      default: SERF_DEFAULTS.broadcastTimeoutMs,
      reload: true,
    },
    "The maximum time to wait until the agent has sent a change to other members: when it leaves, and for 'serf " +
      "force-leave' and 'serf tags'. At least 1s.",
  ),
  snapshotPath: option(
    { key: "snapshot_path", flag: "snapshot", hint: "=path/to/file", type: "text", values: "file" },
    "A file that stores the live members and the time of the last events. After a restart the agent rejoins these " +
      "members, unless it left the cluster before it stopped (see -rejoin). It does not run event handlers again " +
      "for old events.",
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
    "A file that stores what happened in the cluster, for 'serf history'. It needs at most 2 MB. Without it the agent " +
      "forgets its history when it stops.",
  ),
  rejoinAfterLeave: option(
    { key: "rejoin_after_leave", flag: "rejoin", type: "bool" },
    "Rejoin the members in the snapshot even if this node left the cluster. Requires -snapshot.",
  ),
};

const EVENTS = {
  eventHandlers: option(
    { key: "event_handlers", flag: "event-handler", hint: "=foo", type: "handlers", reload: true },
    "A command to run at events, written as '[FILTERS=]COMMAND', such as 'user:deploy=/opt/deploy.sh'. Filters are " +
      "separated by commas: 'member-join', 'member-leave', 'member-failed', 'member-update', 'member-reap', 'user', " +
      "'user:NAME', 'query', 'query:NAME' or '*'. Without filters the command runs at every event. 'member-reap' means that " +
      "a member was removed from the member list, and 'user' means an event from 'serf event'. The command reads the data " +
      "of the event from standard input. For a query (see 'serf query'), the output of the command is the response.",
  ),
  userEventSizeLimit: option(
    {
      key: "user_event_size_limit",
      type: "int",
      unit: "bytes",
      default: SERF_DEFAULTS.userEventBytesMax,
      reload: true,
    },
    "The largest user event that this agent sends, name and payload together. At most 9216. Events of more than about " +
      "1300 bytes are sent over TCP, to every member.",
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
    "The largest size of the files of one version together, which this agent takes from 'serf rollout -file' or from members.",
  ),
  querySizeLimit: option(
    {
      key: "query_size_limit",
      type: "int",
      unit: "bytes",
      default: SERF_DEFAULTS.queryBytesMax,
      reload: true,
    },
    "The largest query that this agent sends. At most 61440. Queries of more than about 1300 bytes are sent over TCP, " +
      "to every member.",
  ),
  queryResponseSizeLimit: option(
    {
      key: "query_response_size_limit",
      type: "int",
      unit: "bytes",
      default: SERF_DEFAULTS.responseBytesMax,
      reload: true,
    },
    "The largest response that this agent sends in a datagram. Longer ones, up to 60 KiB, go over TCP, and only " +
      "agents of this program receive them. Raise the limit if HashiCorp's agents must receive longer responses.",
  ),
};

/** Options that the agent accepts, but does not use. */
const WITHOUT_EFFECT = {
  disableCoordinates: option(
    { key: "disable_coordinates", type: "bool" },
    "No effect. The agent always computes network coordinates.",
  ),
  enableCompression: option(
    { key: "enable_compression", type: "bool" },
    "No effect. Only -disable-compression turns off compression.",
  ),
  validateNodeNames: option({ key: "validate_node_names", type: "bool", since: "0.10.1" }, "No effect."),
  msgpackNewTime: option({ key: "msgpackusenewtimeformat", type: "bool", since: "0.10.2" }, "No effect."),
};

/** The options, grouped under the titles of docs/configuration.md. */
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
  ["Log and metrics", OBSERVING],
  ["Accepted without effect", WITHOUT_EFFECT],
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
