/** Findings for which an error text of an agent names the cause. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { diagnose } from "../../../lib/doctor/diagnose.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import type { AgentReport } from "../../../lib/report/report.ts";
import { fakeMemberReport } from "../../support/fakes/reports.ts";
import { factsOf, type Faults, noTcp, noUdp, NOW_MS, TIMEOUT } from "./fake_network.ts";

const NAMES = "abcdefgh";
const HOUR_MS = 3_600_000;

function findingsOf(faults: Faults, self = "a"): readonly Finding[] {
  return diagnose(factsOf(NAMES, self, faults));
}

const codes = (findings: readonly Finding[]) =>
  findings.map(({ code, members }) => `${code} ${members.join("")}`);
const ago = (...agesMs: number[]) => agesMs.map((ageMs) => NOW_MS - ageMs);

Deno.test("diagnose() reports only the failed links of a host that also has a working link", () => {
  const tcp = (from: string, to: string) => to === "c" && from !== "b" ? TIMEOUT : "";
  const [finding, ...rest] = findingsOf({ tcp });
  deepEqual([finding!.code, rest], ["link-blocked", []]);
  ok(finding!.text.includes(" and a, d, e, f, g and h do not work over TCP."), finding!.text);
});

/** Breaks the links for which `isCut` is true in both directions, over both protocols. */
function cut(isCut: (a: string, b: string) => boolean, error = TIMEOUT): Faults {
  const isBroken = (from: string, to: string) => isCut(from, to) || isCut(to, from);
  return {
    udp: (from, to) => isBroken(from, to) ? 0 : 1_400,
    tcp: (from, to) => isBroken(from, to) ? error : "",
  };
}

Deno.test("diagnose() names the host that all broken links share, and suggests a wrong netmask or a duplicate address", () => {
  for (const error of [TIMEOUT, "dial tcp: connect: connection refused"]) {
    for (const self of ["a", "c", "g"]) {
      const findings = findingsOf(cut((a, b) => a === "c" && "fgh".includes(b), error), self);
      deepEqual(codes(findings), ["link-blocked c"]);
      match(findings[0]!.text, /do not work over UDP or TCP\. All broken links have c at one end\.$/);
      match(findings[0]!.advice, /^Run `serf doctor` on c\. .*netmask.*another host has its IP address/);
    }
  }
});

Deno.test("diagnose() advises opening a port only if the other protocol works on that link", () => {
  const isCd = (a: string, b: string) => a + b === "cd";
  const dead = cut(isCd);
  const noDatagrams = cut((a, b) => isCd(a, b) || a + b === "gh");
  const findings = findingsOf({ ...noDatagrams, tcp: dead.tcp! });
  deepEqual(codes(findings), ["link-blocked cd", "link-blocked gh"]);
  deepEqual(findings.map(({ advice }) => advice.startsWith("Open UDP port 7946")), [false, true]);
});

Deno.test("diagnose() does not suggest the wan profile if the hosts are slow because they lack CPU time", () => {
  const slowWith = (paused: string, lengthMs: number) => {
    const standstills = [{ atMs: NOW_MS - 20_000, lengthMs }];
    const { self, others, answeredBy } = factsOf(NAMES, "a", {});
    const slowed = (report: AgentReport) => ({
      ...report,
      ...(paused.includes(report.name) && { standstills }),
      checks: report.checks.map((check) => ({ ...check, udpMs: 700 })),
    });
    return diagnose({ self: slowed(self), others: others.map(slowed), answeredBy })
      .filter(({ code }) => code === "network-slow").map(({ advice }) => advice);
  };
  deepEqual(slowWith(NAMES, 4_000), [], "each has a finding about its pauses");
  match(slowWith(NAMES, 800).join(), /^The cause is probably not the network, but a lack of CPU time/);
  match(slowWith("c", 4_000).join(), /"profile": "wan"/, "the links between all others are slow too");
});

Deno.test("diagnose() lists the longest pause and the largest clock error first", () => {
  const pausing = (...lengthsMs: number[]) => ({
    standstills: lengthsMs.map((lengthMs) => ({ atMs: NOW_MS - 20_000, lengthMs })),
  });
  const reports = { a: pausing(766, 766, 766, 766), h: pausing(25_000) };
  deepEqual(codes(findingsOf({ reports })), ["process-paused h", "process-paused a"]);
  const clocks = { b: { writtenAtMs: NOW_MS + 120_000 }, h: { writtenAtMs: NOW_MS - HOUR_MS } };
  deepEqual(codes(findingsOf({ reports: clocks })), ["clock-wrong h", "clock-wrong b"]);
});

Deno.test("diagnose() recognizes from a host's system errors that it is out of file descriptors or has no route", () => {
  const atC = (error: string, udp?: Faults["udp"]): Faults => ({
    tcp: (from) => from === "c" ? `dial tcp 10.0.0.1:7946: connect: ${error}` : "",
    ...(udp !== undefined && { udp }),
  });
  for (const self of ["a", "c"]) {
    deepEqual(codes(findingsOf(atC("too many open files"), self)), ["files-exhausted c"]);
    const unreachable = findingsOf(atC("network is unreachable", noUdp("c", "both")), self);
    deepEqual(codes(unreachable), ["route-missing c"]);
  }
});

Deno.test("diagnose() distinguishes an agent that is out of file descriptors from a stuck one, even with slow round trips", () => {
  const codesWith = (udpMs: number) => {
    const tcp = (_: string, to: string) => to === "c" ? "read tcp 10.0.0.3:7946: i/o timeout" : "";
    const { self, others, ...facts } = factsOf(NAMES, "a", { tcp });
    const delayed = (report: AgentReport): AgentReport => ({
      ...report,
      checks: report.checks.map((check) => check.to === "c" ? { ...check, udpMs } : check),
    });
    return codes(diagnose({ ...facts, self: delayed(self), others: others.map(delayed) }));
  };
  for (const udpMs of [1, 135, 300]) deepEqual(codesWith(udpMs), ["files-exhausted c"], `${udpMs} ms`);
  deepEqual(codesWith(600), ["process-stuck c", "network-slow c"]);
});

Deno.test("diagnose() distinguishes a UDP rate limit from a wrong MTU and from blocked UDP", () => {
  const passes = { b: 0, d: 100, e: 576, f: 1_200 } as Readonly<Record<string, number>>;
  const udp = (from: string, to: string) => from === "c" ? passes[to] ?? 1_400 : 1_400;
  deepEqual(codes(findingsOf({ udp })), ["udp-limited c"]);
  deepEqual(codes(findingsOf({ udp: (from) => from === "c" ? 576 : 1_400 })), ["large-packets-dropped c"]);
  deepEqual(codes(findingsOf({ udp: noUdp("c", "out") })), ["udp-outbound-blocked c"]);
});

Deno.test("diagnose() recognizes a UDP rate limit that lets only one link test through, and does not confuse it with blocked links", () => {
  const codesWith = (isAnswered: (from: string, to: string) => boolean) => {
    const { self, others, ...facts } = factsOf(NAMES, "a", {});
    const withLoss = (report: AgentReport): AgentReport => ({
      ...report,
      checks: report.checks.map((check) => {
        const { udpMs: _, ...silent } = check;
        const ends = [report.name, check.to] as const;
        return !ends.includes("c") || isAnswered(...ends) ? check : { ...silent, udpBytes: 0 };
      }),
    });
    return diagnose({ ...facts, self: withLoss(self), others: others.map(withLoss) }).map(({ code }) => code);
  };
  deepEqual(codesWith((from) => from === "a"), ["udp-limited"]);
  deepEqual(codesWith((_, to) => to === "b"), ["udp-limited"]);
  deepEqual(codesWith((from, to) => from === "a" || to === "a"), ["link-blocked"], "a rule for one host");
  deepEqual(codesWith((_, to) => to === "c"), ["link-blocked"], "a firewall that lets only answers out");
});

Deno.test("diagnose() reports repeated restarts, whether the agent recorded them itself or other members saw them", () => {
  const own = { reports: { c: { restartedAtMs: ago(15_000, 30_000, 45_000, 60_000) } } };
  deepEqual(codes(findingsOf(own)), ["process-restarts c"]);
  ok(findingsOf(own)[0]!.text.includes("4 times in the last hour, most recently 15 s ago"));
  deepEqual(findingsOf({ reports: { c: { restartedAtMs: ago(600_000, 601_000, 602_000) } } }), [], "over");
  const seen = { members: { c: { returnedAtMs: ago(15_000, 30_000, 45_000) } } };
  deepEqual(findingsOf(seen), [], "its process has run for hours, so its network failed");
  deepEqual(codes(findingsOf({ ...seen, reports: { c: { startedAtMs: NOW_MS - 16_000 } } })), [
    "process-restarts c",
  ]);
});

Deno.test("diagnose() says so if an agent that keeps restarting is not running now", () => {
  const findings = findingsOf({
    tcp: (_from, to) => to === "c" ? "dial tcp: connect: connection refused" : "",
    udp: (_from, to) => to === "c" ? 0 : 1_400,
    members: { c: { status: "failed", returnedAtMs: ago(15_000, 30_000, 45_000) } },
  });
  deepEqual(codes(findings), ["process-restarts c"]);
  deepEqual(findings[0]!.evidence, [
    "The agent is not running now: c refuses connections.",
    "a, b, d, e, f and 2 others have seen c fail and return 3 times.",
  ]);
});

Deno.test("diagnose() finds the host with a wrong clock, and the one with other timings", () => {
  const [clock, ...rest] = findingsOf({ reports: { c: { writtenAtMs: NOW_MS + 3 * HOUR_MS } } });
  deepEqual([clock!.code, clock!.members, rest], ["clock-wrong", ["c"], []]);
  ok(clock!.text.endsWith("is 3 h ahead."), clock!.text);
  deepEqual(codes(findingsOf({ reports: { a: { writtenAtMs: NOW_MS - HOUR_MS } } })), ["clock-wrong a"]);
  deepEqual(codes(findingsOf({ reports: { c: { probeTimeoutMs: 200 } } })), ["timings-differ c"]);
  deepEqual(codes(diagnose(factsOf("ab", "a", { reports: { b: { probeTimeoutMs: 200 } } }))), [
    "timings-differ ab",
  ]);
});

const LAN = { probeIntervalMs: 1_000, suspicionMult: 4, gossipIntervalMs: 200, gossipNodes: 3 };

Deno.test("diagnose() compares each timing, but only among the agents that report it", () => {
  const usual = { a: { timings: LAN }, b: { timings: LAN } };
  deepEqual(findingsOf({ reports: usual }), []);
  for (const [key, value] of Object.entries(LAN)) {
    const findings = findingsOf({ reports: { ...usual, c: { timings: { ...LAN, [key]: 2 * value } } } });
    deepEqual(codes(findings), ["timings-differ c"], key);
    match(findings[0]!.evidence.join(" "), /^[^.]+ is .+ on a and b\. [^.]+ is .+ on c\.$/);
  }
  const wan = { probeTimeoutMs: 3_000, timings: { ...LAN, suspicionMult: 6 } };
  deepEqual(codes(findingsOf({ reports: { a: { timings: LAN }, b: wan, c: wan } })), ["timings-differ bc"]);
  const twoMistakes = { ...usual, c: wan, d: { timings: { ...LAN, gossipNodes: 1 } } };
  deepEqual(codes(findingsOf({ reports: twoMistakes })), ["timings-differ cd"]);
});

Deno.test("diagnose() compares round trips with the majority's probe timeout, whichever host runs the doctor", () => {
  const found = (probeTimeoutMs: number, udpMs: number, at: string) => {
    const { self, others, answeredBy } = factsOf("abc", at, { reports: { a: { probeTimeoutMs } } });
    const slowed = (report: AgentReport) => ({
      ...report,
      checks: report.checks.map((check) => ({ ...check, udpMs })),
    });
    return diagnose({ self: slowed(self), others: others.map(slowed), answeredBy }).map(({ code }) => code);
  };
  for (const at of "ab") {
    deepEqual(found(50, 70, at), ["timings-differ"]);
    deepEqual(found(3_000, 700, at), ["network-slow", "timings-differ"]);
  }
});

Deno.test("diagnose() says only that the clocks differ if no majority agrees on the time", () => {
  const late = { writtenAtMs: NOW_MS + HOUR_MS };
  const later = { writtenAtMs: NOW_MS + 2 * HOUR_MS };
  const textOf = (names: string, reports: NonNullable<Faults["reports"]>) =>
    diagnose(factsOf(names, "a", { reports })).map(({ text }) => text);
  deepEqual(textOf("abcd", { c: late, d: late }), ["The clocks of a, b, c and d differ by up to 60 min."]);
  deepEqual(textOf("abc", { b: late, c: later }), ["The clocks of a, b and c differ by up to 2 h."]);
  deepEqual(textOf("ab", { b: late }), ["The clocks of a and b differ by 60 min."]);
  deepEqual(textOf("abc", { b: { writtenAtMs: 0 }, c: { writtenAtMs: 0 } }), [], "reports without a time");
});

Deno.test("diagnose() blames the member that advertises a wrong address, not the hosts that have no route to it", () => {
  const findings = findingsOf({
    tcp: (_from, to) => to === "c" ? "dial tcp 192.168.9.9:7946: connect: network is unreachable" : "",
    udp: (_from, to) => to === "c" ? 0 : 1_400,
    members: { c: { address: "192.168.9.9:7946", seenFrom: "10.0.0.3:7946" } },
  });
  deepEqual(codes(findings), ["address-unreachable c"]);
});

Deno.test("diagnose() does not mistake paths with different MTUs for a UDP rate limit", () => {
  const passes = { d: 1_000, e: 1_200, g: 1_300 } as Readonly<Record<string, number>>;
  const udp = (from: string, to: string) => passes[from === "c" ? to : to === "c" ? from : ""] ?? 1_400;
  deepEqual(new Set(codes(findingsOf({ udp }))), new Set(["large-packets-dropped c"]));
});

Deno.test("diagnose() does not rescan a list of 10,000 members for each member", () => {
  const { self, others, answeredBy } = factsOf(NAMES, "a", {});
  const crowd = Array.from({ length: 10_000 }, (_, i) => fakeMemberReport(`web-${i}`));
  let reads = 0;
  const members = new Proxy([...self.members, ...crowd], {
    get: (list, key) => {
      if (typeof key === "string" && /^\d+$/.test(key)) reads++;
      return Reflect.get(list, key);
    },
  });
  deepEqual(diagnose({ self: { ...self, members }, others, answeredBy }), []);
  ok(reads < 100 * members.length, `${reads} reads`);
});

Deno.test("diagnose() reports a past name conflict as a warning with its age, without hiding other problems", () => {
  const conflict = (ageMs: number) => ({
    reports: { a: { nameConflicts: [{ name: "c", addresses: ["x:1", "y:1"], atMs: NOW_MS - ageMs }] } },
    tcp: noTcp("c", "in"),
  });
  deepEqual(codes(findingsOf(conflict(20_000))), ["name-conflict c"]);
  const over = findingsOf(conflict(240_000));
  deepEqual(codes(over), ["tcp-inbound-blocked c", "name-conflict c"]);
  deepEqual([over[1]!.severity, over[1]!.text], [
    "warning",
    "Two hosts used the name c 4 min ago: x:1 and y:1.",
  ]);
  ok(over[1]!.advice.endsWith("start it, and join again."));
});

Deno.test("diagnose() finds two clusters that have merged, and who joined whom", () => {
  const mergedAtMs = NOW_MS - 600_000;
  const members = Object.fromEntries([..."fgh"].map((name) => [name, { statusAtMs: mergedAtMs }]));
  const known = (sinceMs: number) => ({
    members: [..."fgh"].map((name) => fakeMemberReport(name, { statusAtMs: sinceMs })),
  });
  const reports: Record<string, Partial<AgentReport>> = {
    f: { joined: { addresses: ["10.0.0.1"], atMs: mergedAtMs }, ...known(mergedAtMs - HOUR_MS) },
    g: known(mergedAtMs - HOUR_MS),
    h: known(mergedAtMs - HOUR_MS),
  };
  const [finding, ...rest] = findingsOf({ members, reports });
  deepEqual([finding!.code, finding!.members, rest], ["clusters-merged", [..."fgh"], []]);
  equal(
    finding!.text,
    "Two clusters merged 10 min ago. One had a, b, c, d and e, and the other had f, g and h.",
  );
  deepEqual(finding!.evidence, ["f joined 10.0.0.1 at that time."]);
  const young = { startedAtMs: mergedAtMs - 1_000 };
  deepEqual(findingsOf({ members, reports: { f: young, g: young, h: young } }), [], "new members");
  const alone = known(mergedAtMs);
  deepEqual(findingsOf({ members, reports: { f: alone, g: alone, h: alone } }), [], "each was alone");
});

Deno.test("diagnose() suggests a duplicate IP address if an agent's address refuses connections while its pings still arrive", () => {
  const tcp = (_from: string, to: string) => to === "c" ? "dial tcp: connect: connection refused" : "";
  match(
    findingsOf({ tcp, udp: noUdp("c", "in") })[0]!.advice,
    /^If it is running, check whether another host has its IP address/,
  );
  match(findingsOf({ tcp, udp: noUdp("c", "both") })[0]!.advice, /^Start the agent\./);
});
