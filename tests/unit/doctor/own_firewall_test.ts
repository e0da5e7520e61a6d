/** The doctor names a host whose own firewall refuses its packets. */
import { decodeReport, encodeReport } from "../../../lib/agent/diagnosis/report_exchange.ts";
import { diagnose } from "../../../lib/doctor/diagnose.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import type { AgentReport } from "../../../lib/report/report.ts";
import { deepEqual } from "../../support/assert.ts";
import { fakeCheck, fakeReport } from "../../support/fakes/reports.ts";
import { factsOf, type Faults, noTcp, noUdp, TIMEOUT } from "./fake_network.ts";

const REFUSAL = "write udp 10.0.0.2:7946: sendto: operation not permitted";
const UDP = "udp-outbound-blocked a";
const TCP = "tcp-outbound-blocked a";
const MUTE: Faults = { udp: noUdp("a", "out") };

/** The system on `a` reports the error for the members in `refused`. It doesn't test those in `untested`. */
function findings(
  names: string,
  self: string,
  faults: Faults,
  { udpError = REFUSAL, refused = names, untested = "" } = {},
): Finding[] {
  const withErrors = (report: AgentReport) =>
    report.name !== "a" ? report : {
      ...report,
      checks: report.checks.filter(({ to }) => !untested.includes(to)).map((test) =>
        refused.includes(test.to) ? { ...test, udpError } : test
      ),
    };
  const facts = factsOf(names, self, faults);
  return diagnose({ ...facts, self: withErrors(facts.self), others: facts.others.map(withErrors) });
}

function codes(...args: Parameters<typeof findings>): string[] {
  return findings(...args).map(({ code, members }) => `${code} ${members.join("")}`);
}

Deno.test("the doctor names the host whose firewall refuses its packets, from either end", () => {
  const rejecting = (from: string) => from === "a" ? "dial tcp: connect: connection refused" : "";
  for (const names of ["ab", "abc", "abcdef"]) {
    for (const self of ["a", "b"]) {
      deepEqual(codes(names, self, MUTE), [UDP]);
      deepEqual(codes(names, self, MUTE, { udpError: "sendto: permission denied" }), [UDP]);
      deepEqual(codes(names, self, { ...MUTE, tcp: noTcp("a", "out") }), [UDP, TCP]);
      deepEqual(codes(names, self, { ...MUTE, tcp: rejecting }), [UDP, TCP]);
    }
  }
  deepEqual(codes("abcdef", "b", MUTE, { untested: "def" }), [UDP]);
  deepEqual(findings("abcdefghijk", "a", MUTE)[0]!.evidence.length, 3);
  const [{ text, evidence, advice }] = findings("ab", "a", MUTE) as [Finding];
  deepEqual([text, evidence, advice.split(".")[0]], [
    "a (10.0.0.1:7946) cannot send UDP packets to b: its own firewall refuses them.",
    [`a pinged b: ${REFUSAL}.`],
    "Allow outbound UDP and TCP to port 7946 in the firewall on a",
  ]);
});

Deno.test("the doctor says how to remove a host that the firewall blocks only if that host has failed", () => {
  const suggestsRemoval = (status) =>
    findings("ab", "a", { udp: () => 0, tcp: () => TIMEOUT, members: { b: { status } } })
      .some(({ advice }) => advice.includes("serf force-leave -prune b"));
  deepEqual(["failed", "alive"].map(suggestsRemoval), [true, false]);
});

Deno.test("the doctor blames no firewall for another error, or if a later ping was answered", () => {
  deepEqual(codes("ab", "a", {}), []);
  deepEqual(codes("ab", "a", MUTE, { udpError: "sendto: no buffer space available" }), ["link-blocked ab"]);
});

Deno.test("the doctor says that a firewall also blocks TCP only if a running peer cannot be connected to", () => {
  deepEqual(codes("ab", "a", { udp: () => 0, tcp: () => TIMEOUT }), [UDP]);
  deepEqual(codes("ab", "a", { ...MUTE, tcp: () => "read tcp: i/o timeout" }), [UDP]);
  // Only c knows that b is running.
  const faults: Faults = { udp: () => 0, tcp: noTcp("a", "out") };
  deepEqual(codes("abc", "c", faults).filter((code) => code.endsWith(" a")), [UDP, TCP]);
  // Only a member that a hasn't tested is running.
  const dead: Faults = { udp: () => 0, tcp: (from, to) => from === "a" || to === "b" ? TIMEOUT : "" };
  deepEqual(codes("abc", "c", dead, { untested: "c" }), [UDP, "host-unreachable b"]);
  const oneDead: Faults = { ...MUTE, tcp: noTcp("c", "in") };
  deepEqual(codes("abcd", "a", oneDead), [UDP, "tcp-inbound-blocked c"]);
});

Deno.test("a firewall that refuses the packets to one peer hides no other problem", () => {
  const udp = (from: string, to: string) => ["ab", "ca"].includes(from + to) ? 0 : 1_400;
  deepEqual(codes("abcdef", "d", { udp }, { refused: "b" }), [UDP, "link-blocked ac"]);
  deepEqual(codes("abcdef", "d", { udp }, { refused: "b", untested: "c" }), [UDP, "link-blocked ca"]);
  const two = (from: string, to: string) => ["ab", "ac"].includes(from + to) ? 0 : 1_400;
  deepEqual(codes("abcdef", "d", { udp: two }, { refused: "bc" }), [UDP]);
  const other = (from: string, to: string) => from + to === "ab" ? 0 : noUdp("c", "in")(from, to);
  deepEqual(codes("abcdef", "d", { udp: other }, { refused: "b" }), [UDP, "udp-inbound-blocked c"]);
  const one = (from: string, to: string) => from + to === "ab" ? 0 : 1_400;
  deepEqual(codes("abcdef", "d", { udp: one, tcp: noTcp("a", "out") }, { refused: "b" }), [UDP, TCP]);
  deepEqual(codes("abcdef", "a", { udp: noUdp("c", "out") }, { refused: "" }), ["udp-outbound-blocked c"]);
});

Deno.test("a report keeps a link test's udpError on its way to another agent, and can lack it", () => {
  const checks = [fakeCheck("b"), { ...fakeCheck("c"), udpError: REFUSAL }];
  deepEqual(decodeReport(encodeReport(fakeReport("a", { checks })))!.checks, checks);
});
