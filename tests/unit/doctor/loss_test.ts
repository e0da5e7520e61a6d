import { deepEqual, match, ok } from "../../support/assert.ts";
import { diagnose, examine } from "../../../lib/doctor/diagnose.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import type { AgentReport } from "../../../lib/report/report.ts";
import { PingLog } from "../../../lib/report/ping_log.ts";
import { factsOf, type Faults, noTcp, noUdp, NOW_MS, TIMEOUT } from "./fake_network.ts";

const NAMES = "abcdefgh";

/**
 * Runs the diagnosis of `a`. Each member has pinged each other one every 6 s.
 * @param isLost decides for a ping of this age in seconds.
 * @param tcpMs how long each connection took; null for the times in `faults`.
 * @param udpMs how long each answer over UDP took.
 */
function findingsOf(
  isLost: (from: string, to: string, ageS: number) => boolean,
  faults: Faults = {},
  tcpMs: number | null = 1,
  udpMs = 0.5,
): Finding[] {
  const ages = Array.from({ length: 30 }, (_, i) => 6 * i);
  const pingsOf = (from: string) =>
    [...NAMES].filter((to) => to !== from).map((to) => ({
      to,
      answeredAgoS: ages.filter((ageS) => !isLost(from, to, ageS)),
      lostAgoS: ages.filter((ageS) => isLost(from, to, ageS)),
    }));
  const reports = Object.fromEntries(
    [...NAMES].map((name) => [name, { pings: pingsOf(name), ...faults.reports?.[name] }]),
  );
  const { self, others, answeredBy } = factsOf(NAMES, "a", { ...faults, reports });
  const slowed = (report: AgentReport) => ({
    ...report,
    checks: report.checks.map((check) => ({
      ...check,
      ...(check.udpMs !== undefined && { udpMs }),
      ...(check.tcpMs !== undefined && tcpMs !== null && { tcpMs }),
    })),
  });
  return diagnose({ self: slowed(self), others: others.map(slowed), answeredBy });
}

const codes = (findings: readonly Finding[]) =>
  findings.map(({ code, members }) => `${code} ${members.join("")}`);
const isAt = (name: string) => (from: string, to: string) => from === name || to === name;

Deno.test("diagnose() names the member, the link or the network that loses pings, with the percentage", () => {
  const host = findingsOf((from, _to, ageS) => from === "c" && ageS % 30 === 0);
  deepEqual(codes(host), ["packet-loss c"]);
  ok(host[0]!.text.includes("10 %"), host[0]!.text);
  const link = findingsOf((from, to, ageS) => isAt("c")(from, to) && isAt("d")(from, to) && ageS % 18 === 0);
  deepEqual(codes(link), ["packet-loss cd"]);
  const everywhere = (tcpMs: number) => codes(findingsOf((_from, _to, ageS) => ageS % 60 === 0, {}, tcpMs));
  deepEqual(everywhere(220), ["packet-loss abcdefgh"]);
  deepEqual(everywhere(1), [], "no connection has lost a packet, so the faults are over");
});

Deno.test("diagnose() does not blame the network when one host has just begun to lose many pings", () => {
  const isLost = (from: string, to: string, ageS: number) =>
    isAt("c")(from, to) && ageS < 66 && ageS % 18 !== 12;
  // Only two connections have lost packets. They do not show which end is the cause.
  const reports = Object.fromEntries(["ab", "de"].map(([from, to]) => {
    const { checks } = factsOf(NAMES, from!, {}).self;
    return [from, { checks: checks.map((check) => check.to === to ? { ...check, tcpMs: 220 } : check) }];
  }));
  deepEqual(codes(findingsOf(isLost, { reports }, null)), [], "the loss of c is not proven yet");
});

Deno.test("diagnose() does not report packet loss for past or brief losses, a single lost ping, or an outage", () => {
  const atC = (isLost: (ageS: number) => boolean) =>
    codes(findingsOf((from, to, ageS) => isAt("c")(from, to) && isLost(ageS)));
  deepEqual(atC((ageS) => ageS > 90 && ageS % 18 === 0), [], "over");
  deepEqual(atC((ageS) => ageS < 20), [], "just begun, or an interruption");
  deepEqual(atC((ageS) => ageS > 30 && ageS < 150), [], "interrupted for two minutes");
  deepEqual(codes(findingsOf((from, to, ageS) => from === "c" && to === "d" && ageS === 60)), [], "one ping");
});

Deno.test("diagnose() distinguishes 80 s of scattered packet loss from two short outages", () => {
  const lossOf = (isLost: (ageS: number, peers: number) => boolean) =>
    codes(findingsOf((from, to, ageS) => {
      return isAt("c")(from, to) && isLost(ageS, NAMES.indexOf(from) + NAMES.indexOf(to));
    }));
  deepEqual(lossOf((ageS, peers) => ageS < 80 && ageS % 12 === 0 && (ageS / 12 + peers) % 3 === 0), [
    "packet-loss c",
  ]);
  deepEqual(lossOf((ageS) => ageS === 12 || ageS > 48 && ageS < 72), []);
});

Deno.test("diagnose() reports blocked ports first on a network where all connections are slow", () => {
  const blocked = findingsOf(() => false, { udp: noUdp("c", "in"), tcp: noTcp("d", "in") }, 1_600, 800);
  deepEqual(codes(blocked).slice(0, 2), ["udp-inbound-blocked c", "tcp-inbound-blocked d"]);
});

Deno.test("diagnose() finds blocked UDP even if the last measured round trips were slow", () => {
  const faults = { udp: noUdp("c", "out"), members: { c: { roundTripMs: 700 } } };
  deepEqual(codes(findingsOf(() => false, faults)), ["udp-outbound-blocked c"]);
  const members = Object.fromEntries([...NAMES].map((name) => [name, { roundTripMs: 700 }]));
  deepEqual(codes(findingsOf(() => false, { udp: noUdp("c", "out"), members })), ["udp-outbound-blocked c"]);
});

Deno.test("diagnose() finds a host with blocked UDP even while another host pauses occasionally", () => {
  const blocked = noUdp("c", "in");
  const udp = (from: string, to: string) => from === "a" && to === "d" ? 0 : blocked(from, to);
  const found = codes(findingsOf(() => false, { udp, members: { d: { roundTripMs: 700 } } }));
  deepEqual(found, ["udp-inbound-blocked c"]);
});

Deno.test("diagnose() names the host, and not its worst link, when the loss is new", () => {
  const isLost = (from: string, to: string, ageS: number) =>
    isAt("c")(from, to) && ageS < 90 && ageS % (isAt("d")(from, to) ? 12 : 30) === 0;
  // Of the checks of this diagnosis, one has lost a packet.
  const udp = (from: string, to: string) => from + to === "cd" ? 1_000 : 1_400;
  deepEqual(codes(findingsOf(isLost, { udp })), ["packet-loss c"]);
});

Deno.test("diagnose() reports a lossy link, but not a second link that is merely the worst one of a lossy host", () => {
  const isLost = (from: string, to: string, ageS: number) => {
    if (isAt("e")(from, to) && isAt("f")(from, to)) return ageS % 12 === 0;
    return isAt("c")(from, to) && ageS > 6 && ageS % (isAt("d")(from, to) ? 30 : 90) === 0;
  };
  deepEqual(codes(findingsOf(isLost)), ["packet-loss ef"]);
});

Deno.test("diagnose() ignores lost pings only if a process pause explains them", () => {
  const pausesAt = (...agesS: readonly number[]) => ({
    reports: {
      c: { standstills: agesS.map((ageS) => ({ atMs: NOW_MS - ageS * 1_000, lengthMs: 600 })) },
    },
  });
  const isLost = (from: string, _to: string, ageS: number) => from === "c" && ageS % 30 === 0;
  deepEqual(codes(findingsOf(isLost, pausesAt(90))), ["packet-loss c"]);
  deepEqual(codes(findingsOf(isLost, pausesAt(0, 30, 60))), [], "the pauses explain the last minutes");
});

Deno.test("diagnose() does not report a blocked port when connections fail on a member with packet loss", () => {
  const isLost = (from: string, to: string, ageS: number) => isAt("c")(from, to) && ageS % 12 === 0;
  const tcp = (from: string, to: string) => ["ac", "bc", "cd"].includes(from + to) ? TIMEOUT : "";
  const udp = (from: string, to: string) => ["ec", "ce"].includes(from + to) ? 1_000 : 1_400;
  deepEqual(codes(findingsOf(isLost, { tcp, udp })), ["packet-loss c"]);
});

/** Runs the diagnosis of `a`. The connections of `links`, such as "ab", took as long as after a lost packet. */
function codesWithSlow(
  links: readonly string[],
  faults: Faults,
  isLost = (_ageS: number) => false,
): string[] {
  const reports = Object.fromEntries([...NAMES].map((name) => {
    const checks = factsOf(NAMES, name, faults).self.checks.map((check) =>
      links.includes(name + check.to) ? { ...check, tcpMs: 400 } : check
    );
    return [name, { checks }];
  }));
  return codes(
    findingsOf((from, to, ageS) => isAt("c")(from, to) && isLost(ageS), { ...faults, reports }, null),
  );
}

Deno.test("diagnose() finds a host's firewall rule even if a few of its connections were slow", () => {
  deepEqual(codesWithSlow(["ca", "cb"], { tcp: noTcp("c", "in") }), ["tcp-inbound-blocked c"]);
  deepEqual(codesWithSlow(["ac", "bc"], { tcp: noTcp("c", "out") }), ["tcp-outbound-blocked c"]);
  const small: Faults = { udp: (_, to) => to === "c" ? 1_200 : 1_400 };
  deepEqual(codesWithSlow(["ac", "cb"], small), ["large-packets-dropped c"]);
  const passes = { b: 0, d: 100, e: 576, f: 1_200 } as Readonly<Record<string, number>>;
  const limited: Faults = { udp: (from, to) => from === "c" ? passes[to] ?? 1_400 : 1_400 };
  deepEqual(codesWithSlow(["ac", "cb"], limited), ["udp-limited c"]);
});

Deno.test("diagnose() does not report a UDP rate limit on a healthy member when three of its peers lose packets", () => {
  const passes = { b: 100, c: 100, d: 1_000 } as Readonly<Record<string, number>>;
  const slow = [..."aefgh"].map((from) => `${from}b`);
  const found = codesWithSlow(slow, { udp: (_, to) => passes[to] ?? 1_400 });
  deepEqual(found.filter((one) => /^udp-limited [aefgh]/.test(one)), []);
});

Deno.test("diagnose() reports packet loss only if the lost pings span at least a minute", () => {
  const lostAt = (...agesS: number[]) => codesWithSlow(["ac", "cb"], {}, (ageS) => agesS.includes(ageS));
  deepEqual(lostAt(24, 42, 60), []);
  deepEqual(lostAt(24, 54, 84), ["packet-loss c"]);
});

Deno.test("diagnose() does not blame the network for a loss that is certainly over", () => {
  const lostAt = (...agesS: number[]) =>
    codes(findingsOf((_from, _to, ageS) => agesS.includes(ageS), {}, 220));
  deepEqual(lostAt(30, 60, 90), []);
  deepEqual(lostAt(0, 30, 60), ["packet-loss abcdefgh"]);
});

Deno.test("PingLog keeps the last 3 minutes of pings, except those to a member that it was told to forget", () => {
  const log = new PingLog();
  for (const atMs of [1_000, 181_000]) {
    log.add({ to: "b", atMs, isLost: false });
    log.add({ to: "b", atMs: atMs + 5_000, isLost: true });
    log.add({ to: "c", atMs, isLost: true });
  }
  log.forget("c");
  deepEqual(log.reports(187_000), [{ to: "b", answeredAgoS: [6], lostAgoS: [1] }]);
});

Deno.test("diagnose() tells a distant host that loses packets from a host that answers late", () => {
  const isLost = (from: string, to: string, ageS: number) => isAt("c")(from, to) && ageS % 36 === 0;
  const members = { c: { roundTripMs: 200 } };
  deepEqual(codes(findingsOf(isLost, { members })), ["process-paused c"], "its other answers take 0.5 ms");
  deepEqual(
    codes(findingsOf(isLost, { members }, 400, 200)),
    ["packet-loss c"],
    "all its answers take 200 ms",
  );
});

Deno.test("diagnose() reports a slow network, not packet loss, if replies take longer than the probe timeout", () => {
  const isFar = (from: string, to: string) => (from < "e") !== (to < "e");
  const { self, others, answeredBy } = factsOf(NAMES, "a", {});
  const ages = [0, 18, 36, 54, 72, 90, 108, 126, 144, 162];
  const between = (report: AgentReport): AgentReport => ({
    ...report,
    checks: report.checks.map((check) => isFar(report.name, check.to) ? { ...check, udpMs: 600 } : check),
    pings: [...NAMES].filter((to) => to !== report.name).map((to) => ({
      to,
      answeredAgoS: isFar(report.name, to) ? [] : ages,
      lostAgoS: isFar(report.name, to) ? ages : [],
    })),
  });
  const findings = diagnose({ self: between(self), others: others.map(between), answeredBy });
  deepEqual(findings.map(({ code }) => code), ["network-slow"]);
});

Deno.test("diagnose() reports no packet loss if a short probe timeout causes the lost pings", () => {
  const ages = Array.from({ length: 18 }, (_, i) => 10 * i);
  const pinging = (report: AgentReport) => ({
    ...report,
    // In a large cluster, a diagnosis tests only some links of each agent.
    checks: report.checks.slice(0, report.name === "c" ? 2 : undefined).map((check) => ({
      ...check,
      udpMs: 70,
    })),
    pings: [...NAMES].filter((to) => to !== report.name).map((to) => ({
      to,
      answeredAgoS: report.name === "c" ? [] : ages,
      lostAgoS: report.name === "c" ? ages : [],
    })),
  });
  for (const at of "ac") {
    const { self, others, answeredBy } = factsOf(NAMES, at, { reports: { c: { probeTimeoutMs: 50 } } });
    const findings = diagnose({ self: pinging(self), others: others.map(pinging), answeredBy });
    deepEqual(findings.map(({ code }) => code), ["timings-differ"], at);
  }
});

Deno.test("diagnose() reports no blocked port if recent packet loss can explain a TCP timeout", () => {
  const found = (agesS: readonly number[], lossyLink = "cd", error = TIMEOUT) =>
    findingsOf((from, to, ageS) => from + to === lossyLink && agesS.includes(ageS), {
      tcp: (from, to) => from + to === "cd" ? error : "",
    });
  deepEqual(found([6, 18]), []);
  deepEqual(found([0], "dc"), []);
  deepEqual(codes(found([120, 132])), ["link-blocked cd"], "the loss is over");
  deepEqual(codes(found([6, 18], "ce")), ["link-blocked cd"], "the loss is on another link");
  deepEqual(codes(found([6, 18], "cd", "connection refused")), ["link-blocked cd"], "loss refuses nothing");
  match(found([])[0]!.advice, /^Open TCP port 7946 .* If it is already open, .* packet loss/);
});

Deno.test("diagnose() handles reports that contain the maximum number of lost pings", () => {
  const { self, others, answeredBy } = factsOf("abcdefghijklmnopq", "a", {});
  const ages = Array.from({ length: 128 }, (_, i) => i);
  const names = others.map(({ name }) => name);
  const pings = ages.map((i) => ({ to: names[i % names.length]!, answeredAgoS: ages, lostAgoS: ages }));
  // No connection has lost a packet, so the faults are over.
  deepEqual(diagnose({ self, others: others.map((report) => ({ ...report, pings })), answeredBy }), []);
});

Deno.test("diagnose() reports a UDP rate limit as an error only while pings are still being lost", () => {
  const lossOf = (agoS: number) =>
    findingsOf((from, to, ageS) => isAt("c")(from, to) && ageS >= agoS && ageS % 12 === 0)
      .map(({ severity, code }) => `${severity} ${code}`);
  deepEqual(lossOf(0), ["error udp-limited"]);
  deepEqual(lossOf(40), ["warning packet-loss"], "no ping was lost for 48 s");
});

Deno.test("diagnose() reports a UDP rate limit instead of packet loss only if enough TCP connections were fast to rule out chance", () => {
  const lossOf = (everyS: number, faults: Faults = {}) =>
    codes(findingsOf((from, to, ageS) => isAt("c")(from, to) && ageS % everyS === 0, faults));
  deepEqual(lossOf(12), ["udp-limited c"], "half of the pings, 14 connections");
  deepEqual(lossOf(12, { silent: ["c"] }), ["packet-loss c"], "half of the pings, 7 connections");
  deepEqual(lossOf(24), ["packet-loss c"], "a quarter of the pings, 14 connections");
});

/** Host c is busy. It sends no report, and answers only the checks of `except`. */
const silentFor = (except: string): Faults => ({
  silent: ["c"],
  udp: (from, to) => isAt("c")(from, to) && !isAt(except)(from, to) ? 0 : 1_400,
  members: { c: { roundTripMs: 700 } },
});

Deno.test("diagnose() does not mistake a busy host for a blocked one when it misses all of the doctor's pings", () => {
  const lossSince = (agoS: number) =>
    codes(findingsOf(
      (from, to, ageS) => isAt("c")(from, to) && (ageS < agoS || ageS % 12 === 0),
      silentFor("nobody"),
    ));
  deepEqual(lossSince(0), ["process-paused c"]);
  deepEqual(lossSince(60), ["udp-blocked c"], "silent for a minute");
  const isLost = (from: string, to: string, ageS: number) => isAt("d")(from, to) && ageS > 90 && ageS < 120;
  deepEqual(codes(findingsOf(isLost, { udp: noUdp("c", "in") })), ["udp-inbound-blocked c"], "d was blocked");
});

Deno.test("diagnose() blames a busy host, not its links, if it answers only one member during the diagnosis", () => {
  const isLost = (from: string, to: string, ageS: number) => isAt("c")(from, to) && ageS % 12 === 0;
  deepEqual(codes(findingsOf(isLost, silentFor("a"))), ["process-paused c"]);
});

Deno.test("diagnose() does not report a wrong MTU when a busy host drops large packets", () => {
  const udp = (from: string, to: string) => to === "c" ? from < "c" ? 576 : 1_000 : 1_400;
  deepEqual(codes(findingsOf(() => false, { members: { c: { roundTripMs: 700 } }, udp })), []);
});

Deno.test("diagnose() does not mistake slow connections to one busy host for cluster-wide packet loss", () => {
  const { self, others, answeredBy } = factsOf(NAMES, "a", { members: { c: { roundTripMs: 700 } } });
  // Three short faults of the network are over.
  const pings = { answeredAgoS: [6, 30, 66, 90, 126, 150], lostAgoS: [0, 60, 120] };
  const slowTo = (names: string) => (report: AgentReport): AgentReport => ({
    ...report,
    checks: report.checks.map((check) => names.includes(check.to) ? { ...check, tcpMs: 700 } : check),
    pings: [...NAMES].filter((to) => to !== report.name).map((to) => ({ to, ...pings })),
  });
  const found = (names: string) =>
    codes(diagnose({ self: slowTo(names)(self), others: others.map(slowTo(names)), answeredBy }));
  deepEqual(found("c"), []);
  deepEqual(found("cd"), ["packet-loss abcdefgh"]);
});

Deno.test("diagnose() does not report a lossy link if all the other links of one of its hosts are blocked", () => {
  const isCut = (from: string, to: string) => isAt("c")(from, to) && !isAt("a")(from, to);
  const isLost = (from: string, to: string, ageS: number) =>
    isCut(from, to) ? ageS < 120 : isAt("c")(from, to) && ageS % 18 === 0;
  const found = findingsOf(isLost, { udp: (from, to) => isCut(from, to) ? 0 : 1_400 });
  deepEqual(found.map(({ code }) => code), ["link-blocked"]);
});

Deno.test("diagnose() reports a wrong MTU on one host and packet loss on another, even if no UDP passes between the two", () => {
  const isLost = (from: string, to: string, ageS: number) => isAt("d")(from, to) && ageS % 18 === 6;
  const udp = (from: string, to: string) => {
    if (isAt("c")(from, to) && isAt("d")(from, to)) return 0;
    return isAt("c")(from, to) ? 576 : 1_400;
  };
  deepEqual(codes(findingsOf(isLost, { udp })), ["large-packets-dropped c", "packet-loss d"]);
});

Deno.test("diagnose() does not report a lossy host's link as blocked, even if every ping on that link was lost", () => {
  const isCd = (from: string, to: string) => isAt("c")(from, to) && isAt("d")(from, to);
  const isLost = (from: string, to: string, ageS: number) =>
    isCd(from, to) || isAt("c")(from, to) && ageS % 18 === 6;
  const udp = (from: string, to: string) => isCd(from, to) ? 0 : 1_400;
  deepEqual(codes(findingsOf(isLost, { udp })), ["packet-loss c"]);
  deepEqual(codes(findingsOf(isCd, { udp })), ["link-blocked cd"], "c loses nothing else");
});

Deno.test("diagnose() reports packet loss, not a firewall or a wrong MTU, for a host that loses most of its packets", () => {
  const passed = { a: 1_000, b: 0, d: 1_300, e: 0, f: 1_400 } as Readonly<Record<string, number>>;
  const udp = (from: string, to: string) => to === "c" ? passed[from] ?? 1_200 : 1_400;
  const failed = { a: TIMEOUT, b: "read tcp: i/o timeout", d: TIMEOUT } as Readonly<Record<string, string>>;
  const tcp = (from: string, to: string) => to === "c" ? failed[from] ?? "" : "";
  // The others have taken c for failed, and forgotten its pings.
  deepEqual(codes(findingsOf(() => false, { silent: ["c"], udp, tcp })), ["packet-loss c"]);
  const blocked = codes(findingsOf(() => false, {
    silent: ["c"],
    udp: (from, to) => Math.max(576, udp(from, to)),
    tcp: noTcp("c", "in"),
  }));
  deepEqual(blocked, ["tcp-inbound-blocked c", "packet-loss c"], "all connections fail alike");
});

/** The facts of a cluster in which only packets up to these sizes reach c, by sender. Round trips with c take `udpMs`. */
function limitedAtC(passed: Readonly<Record<string, number>>, udpMs: number, tcpMs = 2 * udpMs) {
  const { self, others, answeredBy } = factsOf("abcdef", "a", {
    udp: (from, to) => to === "c" ? passed[from]! : 1_400,
  });
  const slowed = (report: AgentReport) => ({
    ...report,
    checks: report.checks.map((check) =>
      isAt("c")(report.name, check.to) ? { ...check, udpMs, tcpMs } : check
    ),
  });
  return { self: slowed(self), others: others.map(slowed), answeredBy };
}

// These sizes were measured behind a token bucket filter (`tc ... tbf`) that other traffic kept full.
const SCATTERED = { a: 1_300, b: 576, d: 1_000, e: 1_000, f: 576 };
const ALMOST_EVEN = { a: 1_000, b: 1_000, d: 576, e: 1_000, f: 1_000 };

Deno.test("diagnose() tells a saturated link from a wrong MTU", () => {
  for (const facts of [limitedAtC(SCATTERED, 50), limitedAtC(SCATTERED, 0.5), limitedAtC(ALMOST_EVEN, 50)]) {
    deepEqual(codes(diagnose(facts)), ["packet-loss c"]);
    match(diagnose(facts)[0]!.text, /probably saturated/);
  }
  const [near] = diagnose(limitedAtC(ALMOST_EVEN, 0.5));
  const [far] = diagnose(limitedAtC({ ...ALMOST_EVEN, d: 1_000 }, 50));
  deepEqual(codes([near!, far!]), ["large-packets-dropped c", "large-packets-dropped c"]);
  match(near!.advice, /^Set the MTU on c .* set 'packet_size' to 576 on all agents/);
  match(far!.advice, /^First check whether the link is saturated/);
});

Deno.test("examine() adds a note about link tests that lost packets, unless a finding explains them", () => {
  const { findings, notes } = examine(limitedAtC(SCATTERED, 50, 400));
  deepEqual(findings, []);
  match(notes.join(), /^Just now, 5 of 10 link tests to and from c \(/);
  deepEqual(examine(limitedAtC(SCATTERED, 50)).notes, []);
});
