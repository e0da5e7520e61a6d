/**
 * The faults of the campaign for `serf doctor`, with the findings that are right for each.
 *
 * The findings are what an operator needs to know, not what the doctor says today. So do not adapt this list to the
 * doctor.
 */
import type { ExpectedFindings } from "./expected.ts";

export const FAULT_LIST = {
  "host-loss-5": {
    what: "5 % of the packets from and to a host are lost",
    right: ["packet-loss"],
    about: "host",
  },
  "host-loss-30": {
    what: "30 % of the packets from and to a host are lost",
    right: ["packet-loss"],
    about: "host",
  },
  "link-loss-30": {
    what: "30 % of the packets between two hosts are lost",
    right: ["packet-loss"],
    about: "link",
  },
  "udp-in-blocked": {
    what: "a firewall drops all UDP packets to a host",
    right: ["udp-inbound-blocked"],
    about: "host",
  },
  "udp-out-blocked": {
    what: "a firewall drops all UDP packets from a host",
    right: ["udp-outbound-blocked"],
    about: "host",
  },
  "tcp-out-blocked": {
    what: "a firewall drops the TCP connections that a host opens",
    right: ["tcp-outbound-blocked"],
    about: "host",
  },
  "tcp-blocked": {
    what: "a firewall drops all TCP packets from and to a host",
    right: ["tcp-inbound-blocked", "tcp-outbound-blocked"],
    about: "host",
  },
  "all-in-blocked": {
    what: "a firewall drops all packets to a host, replies too",
    right: ["inbound-blocked"],
    about: "host",
  },
  // In a small cluster, regular packets keep the firewall open for UDP. So the cause must be told from TCP alone, and a
  // finding that names it as one of two possible causes is right.
  "replies-only": {
    what: "a firewall passes only replies to a host, over UDP and TCP",
    right: ["inbound-blocked", /\bonly replies\b/],
    alsoTrue: ["tcp-inbound-blocked", "udp-inbound-blocked"],
    about: "host",
  },
  "small-mtu": {
    what: "UDP packets above 600 to 1300 bytes from and to a host are lost",
    right: ["large-packets-dropped"],
    about: "host",
  },
  "link-mtu": {
    what: "UDP packets above 600 to 1300 bytes between two hosts are lost",
    right: ["large-packets-dropped"],
    about: "link",
  },
  "slow-network": {
    what: "all round trips take 600 to 900 ms, longer than the probe timeout",
    right: ["network-slow"],
    about: "group",
  },
  "slow-host": {
    what: "the round trips to one host take 600 to 900 ms",
    right: ["network-slow"],
    about: "host",
  },
  "stopped": {
    what: "the process of an agent is stopped (SIGSTOP)",
    right: ["process-stuck"],
    alsoTrue: ["process-paused"],
    about: "host",
  },
  "paused": {
    what: "the process of an agent stood still for 5 to 20 s, and runs again",
    right: ["process-paused"],
    about: "host",
  },
  "busy-host": {
    what: "an agent gets CPU time only every 1 to 3 s",
    right: ["process-paused"],
    alsoTrue: ["process-stuck", "network-slow"],
    about: "host",
  },
  "crashed": {
    what: "an agent has crashed",
    right: ["process-ended"],
    about: "host",
  },
  "cut-host": {
    what: "a host has lost its network, or is down",
    right: ["host-unreachable", "partition"],
    about: "host",
  },
  "cut-link": {
    what: "two hosts cannot reach each other, but all others",
    right: ["link-blocked"],
    about: "link",
  },
  // The agent that loses the vote about the name ends, and systemd starts it again.
  "twins": {
    what: "two hosts use one name",
    right: ["name-conflict"],
    alsoTrue: ["process-restarts"],
    about: "host",
  },
  "no-key": {
    what: "an agent was restarted without the key of its encrypted cluster",
    right: ["key-missing"],
    about: "host",
  },
  "full-disk": {
    what: "the disk for the snapshot is full",
    right: ["snapshot-failed"],
    about: "host",
  },
  "handler-fails": {
    what: "an event handler fails at each event",
    right: ["handler-failed"],
    about: "host",
  },
  "lost-join": {
    what: "a new agent joins an address that nobody has; the doctor is asked there",
    right: ["join-failed"],
    about: "host",
    isAlone: true,
  },
  "isolated": {
    what: "a host has lost its network; the doctor is asked there",
    right: ["isolated"],
    about: "host",
    isAlone: true,
  },
  "hashicorp": {
    what: "a member runs HashiCorp's agent, which gives no reports; there is nothing to report",
    right: [],
    about: "host",
  },
  "host-loss-10": {
    what: "10 % of the packets from and to a host are lost",
    right: ["packet-loss"],
    about: "host",
  },
  "udp-blocked": {
    what: "a firewall drops all UDP packets from and to a host",
    right: ["udp-blocked"],
    about: "host",
  },
  "tcp-in-blocked": {
    what: "a firewall drops the TCP connections to a host",
    right: ["tcp-inbound-blocked"],
    about: "host",
  },
  "crash-loop": {
    what: "an agent crashes and restarts every 15 to 50 s",
    right: [/restart|crash|start(s|ed) again/i],
    alsoTrue: ["process-ended"],
    about: "host",
  },
  "partition": {
    what: "a part of the cluster is cut off",
    right: ["partition"],
    about: "group",
  },
  "wrong-address": {
    what: "an agent advertises an address that no host has",
    right: ["address-unreachable"],
    alsoTrue: ["host-unreachable"],
    about: "host",
  },
  "taken-address": {
    what: "an agent advertises the address of another one",
    right: ["address-taken"],
    about: "host",
  },
  "moved": {
    what: "an agent has returned at a new address",
    right: [/moved|new address/i],
    about: "host",
  },
  "wrong-key": {
    what: "an agent was restarted with another key than its cluster has",
    right: ["key-wrong"],
    about: "host",
  },
  "clock-off": {
    what: "the clock of a host is hours off",
    right: [/clock/i],
    about: "host",
  },
  "handler-hangs": {
    what: "an event handler does not end",
    right: ["handler-slow"],
    about: "host",
  },
  "other-profile": {
    what: "one agent runs with the timings of another profile",
    right: [/profile|timing/i],
    about: "host",
  },
  "merged": {
    what: "a member of another cluster has joined this one by accident",
    right: [/label|two clusters/i],
    about: "group",
    isAlone: true,
    needsOthers: true,
  },
} as const satisfies Readonly<Record<string, ExpectedFindings>>;
