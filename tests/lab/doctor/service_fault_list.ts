/**
 * The faults of services and deployments in the campaign for `serf doctor`, with the findings and notes that are right for
 * each. See `fault_list.ts`.
 */
import type { ExpectedFindings } from "./expected.ts";

export const SERVICE_FAULT_LIST = {
  "copy-down": {
    what: "the application on one host has ended",
    right: ["check-failing"],
    about: "host",
  },
  "service-down": {
    what: "a second service, which runs on two hosts, fails on both",
    right: ["service-down"],
    about: "link",
  },
  "rollout-fails": {
    what: "the handler of a rollout fails on a host",
    right: ["retained-failed"],
    about: "host",
  },
  "catch-up-fails": {
    what: "the catch-up of a rebuilt host fails again and again",
    right: ["retained-failed"],
    about: "host",
  },
  // A second rollout would wait for one that hangs, so that its own fault would never begin.
  "catch-up-hangs": {
    what: "the catch-up of a rebuilt host does not end, and keeps the host out of DNS",
    right: ["run-long", "handler-slow"],
    about: "host",
  },
  "misspelt-event": {
    what: "the event of the handler that deploys was misspelt on a host, and reloaded",
    right: ["handler-missing"],
    about: "host",
  },
  "renamed-file": {
    what: "web.json was renamed to web.conf, and the agent was restarted",
    right: ["service-vanished"],
    about: "host",
  },
  "moved-port": {
    what: "the application and its check have moved to another port, but the tag has not",
    right: ["port-unused"],
    about: "host",
  },
  "misspelt-name": {
    what: "a client asks the DNS server of a host for a misspelt service every 5 s",
    right: ["name-unknown"],
    about: "host",
  },
  "dns-reloaded": {
    what: "dns_addr was added and reloaded, so no DNS server runs",
    right: ["server-missing"],
    about: "host",
  },
  "tcp-mtu": {
    what: "TCP messages above 1000 bytes from a host are lost, so its services hang, while all pings pass",
    right: ["report-failed"],
    about: "host",
  },
} as const satisfies Readonly<Record<string, ExpectedFindings>>;
