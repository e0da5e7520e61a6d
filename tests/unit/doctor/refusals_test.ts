/** What agents refuse on purpose outranks a guess, and no finding contradicts its evidence. */
import { deepEqual, match } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";
import { contradictionsOf } from "../../lab/doctor/contradictions.ts";
import { diagnose, examine } from "../../../lib/doctor/diagnose.ts";
import type { Refusal } from "../../../lib/report/report.ts";
import { factsOf, type Faults, noUdp, NOW_MS, TIMEOUT } from "./fake_network.ts";

const NO_KEY = "remote error: No installed keys could decrypt the message";
const ANSWERS = ["EOF", "read tcp a->b: connection reset by peer", "Unexpected msgType (13) from ping"];

function codes(faults: Faults, self = "a"): string[] {
  return diagnose(factsOf("abcd", self, faults)).map(({ code, members }) => `${code} ${members}`);
}

/** The member c is cut off, and its connections end with this error. */
function cut(error: string): Faults {
  return { udp: noUdp("c", "both"), tcp: (from, to) => from === "c" || to === "c" ? error : "" };
}

function refusing(reason: Refusal["reason"], host: string, member = "", agoMs = 0): Faults {
  const report = { refusals: [{ reason, host, member, count: 2, atMs: NOW_MS - agoMs }] };
  return { reports: { a: report, b: report } };
}

Deno.test("diagnose() reports a closed connection or an error reply as a rejection, from either end of the link", () => {
  for (const error of ANSWERS) {
    for (const self of "ac") deepEqual(codes(cut(error), self), ["connection-rejected c"], error);
  }
  deepEqual(codes({ ...cut(NO_KEY), udp: noUdp("c", "in") }), ["key-wrong c"]);
});

Deno.test("diagnose() names the reason for a refusal, until the link works or the refusal is old", () => {
  const cases = [
    ["label", "10.0.0.3", "", "label-wrong c"],
    ["network", "10.0.0.3", "", "member-refused c"],
    ["version", "10.0.0.3", "c", "member-refused c"],
    ["loopback", "::1", "c", "address-unreachable c"],
  ] as const;
  for (const [reason, host, member, code] of cases) {
    deepEqual(codes({ ...cut("EOF"), ...refusing(reason, host, member) }), [code]);
    deepEqual(codes(refusing(reason, host, member)), []);
    deepEqual(codes({ ...cut("EOF"), ...refusing(reason, host, member, 100_000) }), [
      "connection-rejected c",
    ]);
  }
});

Deno.test("examine() reports a refused non-member as a remark, not as a finding", () => {
  for (const reason of ["label", "network"] as const) {
    const { findings, notes, remarks } = examine(factsOf("abcd", "a", refusing(reason, "10.9.9.9")));
    deepEqual([findings, notes, remarks.map(({ members }) => members)], [[], [], [["10.9.9.9"]]]);
  }
});

Deno.test("diagnose() reports a host with a wrong key once, even if its packets come from several ports", () => {
  const from = (port: number) => ({
    undecryptable: [{ address: `10.9.9.9:${port}`, isUnencrypted: false, packets: 1, atMs: NOW_MS }],
  });
  deepEqual(codes({ reports: { a: from(40_001), b: from(40_002) } }), ["key-wrong 10.9.9.9:40001"]);
});

Deno.test("diagnose() says that either of two members can have the wrong label", () => {
  const [finding, ...rest] = diagnose(
    factsOf("ac", "a", { ...cut("EOF"), ...refusing("label", "10.0.0.3") }),
  );
  deepEqual([finding!.members, rest], [["a", "c"], []]);
  match(finding!.text, /Either one could/);
});

Deno.test("diagnose() finds a member that has missed any step of a key rotation", () => {
  const withKeys = (most: string, own: string) =>
    codes({
      reports: Object.fromEntries(
        [..."abcd"].map((name) => [name, { keys: [...name === "c" ? own : most] }]),
      ),
    });
  deepEqual(
    [withKeys("12", "1"), withKeys("21", "12"), withKeys("2", "21")],
    Array(3).fill(["keys-differ c"]),
  );
  deepEqual(withKeys("123", "132"), []);
});

Deno.test("no finding contradicts its evidence, whatever the links of two hosts do", async () => {
  const error = fc.constantFrom(
    "",
    TIMEOUT,
    "read tcp a->b: i/o timeout",
    "dial tcp: connection refused",
    NO_KEY,
    ...ANSWERS,
  );
  const host = fc.record({ into: error, outOf: error, hears: fc.boolean(), sends: fc.boolean() });
  await fc.assert(
    fc.property(host, host, fc.constantFrom("a", "c"), (c, d, self) => {
      const hosts = new Map([["c", c], ["d", d]]);
      const facts = factsOf("abcde", self, {
        tcp: (from, to) => hosts.get(from)?.outOf || hosts.get(to)?.into || "",
        udp: (from, to) => hosts.get(from)?.sends === false || hosts.get(to)?.hears === false ? 0 : 1_400,
      });
      const links = Object.fromEntries(
        [facts.self, ...facts.others].map(({ name, checks }) => [name, checks]),
      );
      deepEqual(contradictionsOf({ findings: diagnose(facts), links }), []);
    }),
    { numRuns: 500 },
  );
});

Deno.test("contradictionsOf() flags findings that call a reporting agent dead, ignore a reply, or name only one possible cause", () => {
  const finding = { severity: "error", text: "A, or B.", evidence: [], advice: "", members: ["a"] } as const;
  const findings = [
    { ...finding, code: "process-ended" },
    { ...finding, code: "process-stuck", evidence: ["TCP: EOF."] },
    { ...finding, code: "partition", text: "A." },
  ] as const;
  deepEqual(contradictionsOf({ findings, links: { a: [] } }), findings);
});
