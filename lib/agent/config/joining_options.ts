/** Options for joining a cluster. Part of the option table in agent_options.ts. */
import { option } from "./agent_option.ts";

export const JOINING = {
  startJoin: option(
    { key: "start_join", flag: "join", hint: "=addr", type: "list", since: "0.9.4" },
    "The IP address or DNS name of a member to join at startup, such as 10.0.0.1 or web1.example.com:7946. " +
      "If the agent can't join any member, it exits.",
  ),
  replayOnJoin: option(
    { key: "replay_on_join", flag: "replay", type: "bool", since: "0.9.4" },
    "Also run event handlers for recent user events (see 'serf event') that were sent before this node joined.",
  ),
  retryJoin: option(
    { key: "retry_join", flag: "retry-join", hint: "=addr", type: "list", since: "0.9.4" },
    "Works like -join, except that the agent keeps running and retries until it has joined. Use this " +
      "option if all your hosts might boot at the same time. An address can be a DNS name, including an " +
      "SRV name such as '_serf._tcp.example.com'. On each attempt, the agent resolves the name again and " +
      "contacts all the resulting addresses.",
  ),
  joinCommand: option(
    { key: "join_command", type: "text", since: false },
    "A command that prints addresses to join. The agent treats them like the addresses in 'retry_join'. " +
      "The command can separate the addresses with newlines, spaces or commas, or print them as a JSON " +
      "array. The agent reruns the command for each join attempt, with a time limit of 30 seconds. The " +
      "agent uses at most 256 of the addresses.",
  ),
  keepJoining: option(
    { key: "keep_joining", type: "bool", default: true, since: false },
    "If true, the agent keeps looking for new members even after it has joined a cluster. This lets " +
      "separately formed clusters merge. It also keeps searching for the members in its snapshot after a " +
      "restart. If false, the agent tries its snapshot only once, and retries its join addresses and the " +
      "addresses found by mDNS only when it has no live peers.",
  ),
  retryIntervalMs: option(
    {
      key: "retry_interval",
      flag: "retry-interval",
      hint: "=30s",
      type: "duration",
      default: 30_000,
      since: "0.9.4",
    },
    "The longest time between -retry-join attempts, which back off exponentially from 1s. The minimum is 1s.",
  ),
  retryMaxAttempts: option({
    key: "retry_max_attempts",
    flag: "retry-max",
    hint: "=0",
    type: "int",
    unit: "retries",
    since: "0.9.4",
  }, "The retry limit for -retry-join. If every attempt fails, the agent exits. 0 means no limit."),
  preferFamily: option(
    { key: "prefer_family", type: "text", since: false },
    "The preferred address family for joining: 'ipv4' or 'ipv6'. If a DNS name has addresses in this " +
      "family, the agent contacts only those. By default, it contacts all addresses.",
  ),
  discover: option(
    { key: "discover", flag: "discover", hint: "=cluster", type: "text", since: "0.9.4" },
    "A name for the cluster. Agents with the same cluster name use mDNS to find and join each other on the " +
      "local network.",
  ),
  mdnsInterface: option(
    { key: "mdns.interface", flag: "mdns-iface", type: "text", since: "0.10.2" },
    "The network interface for mDNS. The default is the interface set with -iface.",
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
