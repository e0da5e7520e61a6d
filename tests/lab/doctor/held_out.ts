/**
 * The third of the faults that nobody runs, and that nobody reads who changes findings, until the final count of the
 * campaign for `serf doctor`. See `fault_list.ts`.
 */
import type { ExpectedFindings } from "./expected.ts";

export const HELD_OUT = {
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
