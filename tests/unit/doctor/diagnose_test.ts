import { deepEqual, equal, ok } from "../../support/assert.ts";
import { diagnose } from "../../../lib/doctor/diagnose.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import { type AgentReport, type HandlerReport, NOT_A_SNAPSHOT } from "../../../lib/report/report.ts";
import { fakeMemberReport } from "../../support/fakes/reports.ts";
import { factsOf, type Faults, noTcp, noUdp, NOW_MS, TIMEOUT } from "./fake_network.ts";

const NAMES = "abcdefghij";

/** The findings of a diagnosis by the member `self`, as `CODE MEMBERS`. */
function codes(faults: Faults, self = "a", names = NAMES): string[] {
  return diagnose(factsOf(names, self, faults)).map(({ code, members }) => `${code} ${members.join("")}`);
}

function only(faults: Faults, self = "a", names = NAMES): Finding {
  const findings = diagnose(factsOf(names, self, faults));
  equal(findings.length, 1, findings.map(({ text }) => text).join("\n"));
  return findings[0]!;
}

Deno.test("diagnose() finds nothing in a healthy cluster", () => {
  for (const names of ["a", "ab", "abc", NAMES]) {
    deepEqual(codes({}, "a", names), []);
    deepEqual(codes({ silent: [...names] }, "a", names), []);
  }
});

Deno.test("diagnose() names the direction of blocked UDP, whether it runs on a healthy member or the affected one", () => {
  for (const self of ["a", "c", "j"]) {
    deepEqual(codes({ udp: noUdp("c", "in") }, self), ["udp-inbound-blocked c"]);
    deepEqual(codes({ udp: noUdp("c", "out") }, self), ["udp-outbound-blocked c"]);
    deepEqual(codes({ udp: noUdp("c", "both") }, self), ["udp-blocked c"]);
  }
  // One ping was on its way when the fault began.
  const late = { b: { members: [...NAMES].map((name) => fakeMemberReport(name)) } };
  deepEqual(codes({ udp: noUdp("c", "out"), reports: late }), ["udp-outbound-blocked c"]);
});

Deno.test("diagnose() names the direction of blocked TCP, whether it runs on a healthy member or the affected one", () => {
  for (const self of ["a", "c", "j"]) {
    deepEqual(codes({ tcp: noTcp("c", "in") }, self), ["tcp-inbound-blocked c"]);
    deepEqual(codes({ tcp: noTcp("c", "out") }, self), ["tcp-outbound-blocked c"]);
  }
});

Deno.test("diagnose() suggests that a firewall allows only replies if a host can open connections but not accept them", () => {
  const mentionsReplies = (direction: "in" | "both") => {
    const faults = { tcp: noTcp("c", direction) };
    const facts = factsOf(NAMES, "a", faults);
    const others = [...facts.others, factsOf(NAMES, "c", faults).self];
    return diagnose({ ...facts, others }).map(({ code, text }) => [code, /only replies/.test(text)]);
  };
  deepEqual(mentionsReplies("in"), [["tcp-inbound-blocked", true]]);
  deepEqual(mentionsReplies("both"), [["tcp-inbound-blocked", false], ["tcp-outbound-blocked", false]]);
});

Deno.test("diagnose() concludes that a firewall allows only replies if inbound TCP fails but UDP from some members arrives", () => {
  const tcp = noTcp("c", "in");
  const udp = (from: string, to: string) => to === "c" && "ab".includes(from) ? 0 : 1_400;
  const facts = factsOf(NAMES, "a", { udp, tcp });
  // The pings of c itself are answered, because the answers are replies.
  const report = factsOf(NAMES, "c", { tcp }).self;
  for (const others of [facts.others, [...facts.others, report]]) {
    const [finding, ...rest] = diagnose({ ...facts, others });
    deepEqual([finding!.code, finding!.members, rest], ["tcp-inbound-blocked", ["c"], []]);
    ok(finding!.text.endsWith("its firewall allows only replies."), finding!.text);
  }
});

Deno.test("diagnose() finds a blocked port even if no other member sends a report", () => {
  const silent = [...NAMES];
  deepEqual(codes({ silent, udp: noUdp("c", "in") }), ["udp-inbound-blocked c"]);
  deepEqual(codes({ silent, tcp: noTcp("c", "in") }), ["tcp-inbound-blocked c"]);
  deepEqual(codes({ silent, udp: noUdp("a", "in") }), ["udp-blocked a"]);
  deepEqual(codes({ silent, tcp: noTcp("a", "out") }), ["tcp-outbound-blocked a"]);
});

Deno.test("diagnose() finds a blocked link between two members that reach all others", () => {
  const udp = (from: string, to: string) => from + to === "cd" || from + to === "dc" ? 0 : 1_400;
  deepEqual(codes({ udp }), ["link-blocked cd"]);
  deepEqual(codes({ udp }, "c"), ["link-blocked cd"]);
  deepEqual(codes({ udp }, "c", "cd"), ["link-blocked cd"]);
});

Deno.test("diagnose(): if most round trips take longer than the probe timeout, the advice names the profile", () => {
  const slow = (names: string, isSlow: (from: string, to: string) => boolean) => {
    const { self, others, answeredBy } = factsOf(names, "a", {});
    const slowed = (report: AgentReport) => ({
      ...report,
      checks: report.checks.map((check) => isSlow(report.name, check.to) ? { ...check, udpMs: 600 } : check),
    });
    return diagnose({ self: slowed(self), others: others.map(slowed), answeredBy });
  };
  for (const names of ["ab", "abcde"]) {
    const [finding, ...rest] = slow(names, () => true);
    deepEqual([finding!.code, finding!.members, rest], ["network-slow", [...names], []]);
    ok(finding!.advice.includes('"profile": "wan"'));
  }
  for (const names of ["abc", "abcde"]) {
    const [finding, ...rest] = slow(names, (from, to) => from === "c" || to === "c");
    deepEqual([finding!.code, finding!.members, rest], ["network-slow", ["c"], []]);
    ok(!finding!.advice.includes("profile"), finding!.advice);
  }
  deepEqual(slow("abcde", (from, to) => from + to === "ab"), [], "one slow ping is no finding");
});

Deno.test("diagnose() names both sides of a partition", () => {
  const isCut = (from: string, to: string) => "abcdef".includes(from) !== "abcdef".includes(to);
  const faults: Faults = {
    udp: (from, to) => isCut(from, to) ? 0 : 1_400,
    tcp: (from, to) => isCut(from, to) ? TIMEOUT : "",
  };
  deepEqual(codes(faults), ["partition ghij"]);
  deepEqual(codes(faults, "h"), ["partition abcdef"]);
  ok(only(faults).text.startsWith("a, b, c, d, e and f cannot reach g, h, i and j:"), only(faults).text);
});

Deno.test("diagnose() distinguishes an isolated member, an unreachable host, an exited process and a stuck process", () => {
  const lost = (tcpError: string): Faults => ({
    udp: noUdp("c", "both"),
    tcp: (from, to) => from === "c" || to === "c" ? tcpError : "",
  });
  deepEqual(codes(lost(TIMEOUT), "c"), ["isolated c"]);
  deepEqual(codes(lost(TIMEOUT)), ["host-unreachable c"]);
  deepEqual(codes(lost("dial tcp 10.0.0.3:7946: connect: connection refused")), ["process-ended c"]);
  deepEqual(codes(lost("read tcp 10.0.0.3:7946: i/o timeout")), ["process-stuck c"]);
});

Deno.test("diagnose() finds a member that sends but receives nothing at all", () => {
  deepEqual(codes({ udp: noUdp("c", "in"), tcp: noTcp("c", "in") }), ["inbound-blocked c"]);
});

Deno.test("diagnose() finds the largest packet size that passes", () => {
  const udp = (from: string, to: string) => from === "c" || to === "c" ? 1_250 : 1_400;
  for (const self of ["a", "c"]) {
    deepEqual(codes({ udp }, self), ["large-packets-dropped c"]);
    ok(only({ udp }, self).text.includes("1200 bytes pass, 1400 do not"), only({ udp }, self).text);
  }
  deepEqual(codes({ udp }, "a", "ac"), ["large-packets-dropped a"]);
});

Deno.test("diagnose() blames no member for one lost datagram", () => {
  const udp = (from: string, to: string) => from + to === "ab" ? 1_300 : 1_400;
  deepEqual(codes({ udp }), []);
});

Deno.test("diagnose() finds an advertised address that another member has, and an unused one", () => {
  const isC = (from: string, to: string) => to === "c" && from !== "c";
  const faults: Faults = {
    udp: (from, to) => isC(from, to) ? 0 : 1_400,
    tcp: (from, to) => isC(from, to) ? "EOF" : "",
  };
  const taken: Faults = { ...faults, answeredBy: { c: "b" } };
  deepEqual(codes(taken), ["address-taken c"]);
  equal(only(taken).text, "c advertises 10.0.0.3:7946, but b answers there.");
  const reused = only({ ...taken, members: { c: { status: "failed" } } });
  deepEqual([reused.severity, reused.text], [
    "warning",
    "c has failed, and b now has its address 10.0.0.3:7946.",
  ]);
  const moved: Faults = { ...faults, members: { c: { seenFrom: "10.0.0.77:7946" } } };
  deepEqual(codes(moved), ["address-unreachable c"]);
  ok(only(moved).advice.includes("10.0.0.77"), only(moved).advice);
});

Deno.test("diagnose() advises a restart instead of a fixed address if advertise may be a host name", () => {
  const adviceAt = (self: string, seenFrom: string, report: Partial<AgentReport> = {}) => {
    const tcp = (_from: string, to: string) => to === "c" ? "dial tcp: connect: connection refused" : "";
    return only({ udp: noUdp("c", "in"), tcp, members: { c: { seenFrom } }, reports: { c: report } }, self)
      .advice;
  };
  const moved = "10.0.0.77:7946";
  equal(adviceAt("c", moved), "Set 'advertise' to 10.0.0.77 on c, and restart its agent.");
  equal(
    adviceAt("c", moved, { advertisedName: "c.test" }),
    "Make sure that c.test resolves to 10.0.0.77, and restart the agent on c. It looks up the name in 'advertise' only at startup.",
  );
  equal(
    adviceAt("a", moved),
    "If 'advertise' on c is a host name that now resolves to 10.0.0.77, just restart its agent. Otherwise, set 'advertise' to 10.0.0.77, and restart it.",
  );
  // No restart corrects the port.
  equal(adviceAt("a", "10.0.0.3:8000"), "Set 'advertise' to 10.0.0.3:8000 on c, and restart its agent.");
});

Deno.test("diagnose() does not report that a dead member answers at the address of another dead member", () => {
  // The agent on c had the name b before. Now it does not run.
  const isEnded = (name: string) => "bc".includes(name);
  const faults: Faults = {
    udp: (from, to) => isEnded(from) || isEnded(to) ? 0 : 1_400,
    tcp: (from, to) => isEnded(from) || isEnded(to) ? "dial tcp: connection refused" : "",
    members: { b: { status: "failed", address: "10.0.0.3:7946" }, c: { status: "failed" } },
  };
  deepEqual(codes(faults), ["process-ended b", "process-ended c"]);
});

Deno.test("diagnose() reports both addresses of a name that two hosts use", () => {
  const conflict = {
    name: "c",
    addresses: ["10.0.0.3:7946", "10.0.0.9:7946"] as const,
    atMs: NOW_MS - 9_000,
  };
  const faults = { reports: { a: { nameConflicts: [conflict] }, b: { nameConflicts: [conflict] } } };
  deepEqual(codes(faults), ["name-conflict c"]);
  equal(only(faults).text, "Two hosts use the name c: 10.0.0.3:7946 and 10.0.0.9:7946.");
  ok(only(faults).advice.endsWith("restart its agent, and join again."));
  const hasMoved = { ...faults, members: { c: { address: "10.0.0.9:7946" } } };
  deepEqual(codes(hasMoved), [], "a restart with another address");
});

Deno.test("diagnose() doesn't take an agent's move for a name conflict, even if all other members are gone", () => {
  const nameConflicts = [{ name: "a", addresses: ["10.0.0.1:7946", "10.0.0.9:7946"], atMs: NOW_MS - 9_000 }];
  const reports = { a: { nameConflicts, startedAtMs: NOW_MS - 10_000 } };
  deepEqual(codes({ reports }, "a", "a"), ["name-conflict a"], "an agent that knows nobody has met a rival");
  for (const status of ["alive", "failed", "left"]) {
    ok(
      !codes({ reports, members: { b: { status } }, silent: ["b"] }, "a", "ab").includes("name-conflict a"),
      status,
    );
  }
});

Deno.test("diagnose() finds a host with a wrong or missing key, even if that host is not a member or runs the doctor itself", () => {
  const sender = (name: string, isUnencrypted = false) => ({
    address: name.length === 1 ? `10.0.0.${NAMES.indexOf(name) + 1}:7946` : name,
    isUnencrypted,
    packets: 7,
    atMs: NOW_MS - 2_000,
  });
  const cut: Faults = { udp: noUdp("c", "both"), tcp: (from, to) => from === "c" || to === "c" ? "EOF" : "" };
  const seen = (isUnencrypted: boolean) => ({ a: { undecryptable: [sender("c", isUnencrypted)] } });
  deepEqual(codes({ ...cut, reports: seen(false) }), ["key-wrong c"]);
  deepEqual(codes({ ...cut, reports: seen(true) }), ["key-missing c"]);
  const undecryptable = [sender("a"), sender("b"), sender("d")];
  deepEqual(codes({ ...cut, reports: { c: { undecryptable, keys: ["5f1e"] } } }, "c"), ["key-wrong c"]);
  deepEqual(codes({ ...cut, reports: { c: { undecryptable, keys: [] } } }, "c"), ["key-missing c"]);
  // The agent on c had the name b before. It tries to join, so its packets come from a random TCP port.
  const renamed: Faults = {
    ...cut,
    members: { b: { status: "left", statusAtMs: NOW_MS - 7_200_000, address: "10.0.0.3:7946" } },
    reports: { a: { undecryptable: [sender("10.0.0.3:51234")] } },
  };
  deepEqual(codes(renamed), ["key-wrong c"]);
  const noMember = { a: { undecryptable: [sender("10.0.0.50:7946")] } };
  deepEqual(codes({ reports: noMember }), ["key-wrong 10.0.0.50:7946"]);
  const finding = only({ reports: noMember });
  equal(finding.severity, "warning");
  ok(!finding.advice.includes("Copy"), "the key must not be given to any host");
});

Deno.test("diagnose() reports long or repeated pauses, but not the network symptoms that they cause", () => {
  const pause = (agoMs: number, lengthMs: number) => ({ atMs: NOW_MS - agoMs, lengthMs });
  const once = { c: { standstills: [pause(9_000, 1_200)] } };
  deepEqual(codes({ reports: once }), []);
  deepEqual(codes({ reports: { c: { standstills: [pause(9_000, 4_000)] } } }), ["process-paused c"]);
  const reports = { c: { standstills: [pause(300, 3_000), pause(9_000, 1_500)] } };
  const faults: Faults = { reports, udp: noUdp("c", "both") };
  for (const self of ["a", "c"]) deepEqual(codes(faults, self), ["process-paused c"]);
  ok(only(faults).evidence[0]!.includes("3.0 s, 1.5 s"));
});

Deno.test("diagnose() reports handlers that fail, hang or are slow", () => {
  const handler: HandlerReport = {
    command: "./x.sh",
    runs: 5,
    failures: 0,
    runningSinceMs: 0,
    waiting: 0,
    endedAtMs: NOW_MS - 1_000,
    lastMs: 20,
    longestMs: 9_000,
    error: "",
    failedAtMs: 0,
  };
  const withHandler = (changes: Partial<HandlerReport>) => ({
    reports: { c: { handlers: [{ ...handler, ...changes }] } },
  });
  deepEqual(codes(withHandler({})), []);
  const failed = withHandler({
    failures: 2,
    error: "exit status 3",
    failedAtMs: NOW_MS - 5_000,
    endedAtMs: NOW_MS - 5_000,
    unresolved: { event: "user:x", error: "exit status 3", atMs: NOW_MS - 5_000 },
  });
  deepEqual(codes(failed), ["handler-failed c"]);
  ok(
    only(failed).text.includes("`user:x` is failing on c (10.0.0.3:7946): exit status 3"),
    only(failed).text,
  );
  deepEqual(codes(withHandler({ failures: 1, failedAtMs: NOW_MS - 60_000, endedAtMs: NOW_MS - 5_000 })), []);
  deepEqual(codes(withHandler({ runningSinceMs: NOW_MS - 8_000, waiting: 3 })), ["handler-slow c"]);
  deepEqual(codes(withHandler({ lastMs: 6_000 })), ["handler-slow c"]);
  const deploying = (fields: object) => codes(withHandler({ isDeployment: true, ...fields }));
  deepEqual([
    deploying({ lastMs: 60_000, wasDeployment: true, waiting: 1 }),
    deploying({ runningSinceMs: NOW_MS - 60_000 }),
  ], [[], []]);
  deepEqual(deploying({ runningSinceMs: NOW_MS - 60_000, waiting: 1 }), ["handler-slow c"]);
  deepEqual(codes(withHandler({ wasDeployment: true, runningSinceMs: NOW_MS - 8_000 })), ["handler-slow c"]);
  deepEqual(deploying({ runningSinceMs: NOW_MS - 600_000 }), ["handler-slow c"]);
  deepEqual(codes(withHandler({ lastMs: 6_000, endedAtMs: NOW_MS - 3_600_000 })), [], "long ago");
});

Deno.test("diagnose() reports a stalled write as an error, and one that finished in the last ten minutes as a warning", () => {
  const waiting = { path: "/var/s", lengthMs: 15_000, endedAtMs: 0 };
  const ended = { path: "/var/h", lengthMs: 40_000, endedAtMs: NOW_MS - 60_000 };
  const now = only({ reports: { c: { slowWrites: [ended, waiting] } } });
  deepEqual([now.code, now.severity, now.members, now.evidence.length], ["disk-slow", "error", ["c"], 2]);
  ok(now.text.endsWith("has been waiting 15 s to write /var/s."), now.text);
  equal(only({ reports: { c: { slowWrites: [ended] } } }).severity, "warning");
  deepEqual(codes({ reports: { c: { slowWrites: [{ ...ended, endedAtMs: NOW_MS - 700_000 }] } } }), []);
  const log = only({ reports: { c: { slowWrites: [{ ...waiting, path: "standard output" }] } } });
  ok(log.text.endsWith("its log.") && log.advice.includes("reads the agent's output"), log.advice);
});

Deno.test("diagnose() lists the slowest disk first, and names the longest write in its evidence first", () => {
  const writes = (endedAtMs: number, ...lengthsMs: number[]) => ({
    slowWrites: lengthsMs.map((lengthMs) => ({ path: `/var/${lengthMs}`, lengthMs, endedAtMs })),
  });
  for (const endedAtMs of [0, NOW_MS - 1_000]) {
    const reports = { b: writes(endedAtMs, 9_000), c: writes(endedAtMs, 4_000, 50_000) };
    deepEqual(codes({ reports }), ["disk-slow c", "disk-slow b"]);
    ok(only({ reports: { c: reports.c } }).evidence[0]!.includes("/var/50000"));
  }
  const reports = { b: writes(NOW_MS - 1_000, 90_000), c: writes(0, 4_000) };
  deepEqual(codes({ reports }), ["disk-slow c", "disk-slow b"], "a write that still waits is worse");
});

Deno.test("diagnose() reports failed snapshots, long queues, and an agent that could not join", () => {
  const snapshot = {
    path: "/var/s",
    error: "write /var/s: no space left on device",
    failedAtMs: NOW_MS - 1_000,
  };
  const saved = only({ reports: { c: { snapshot } } });
  deepEqual([saved.code, saved.severity, saved.members], ["snapshot-failed", "error", ["c"]]);
  ok(saved.advice.startsWith("Free up space"), saved.advice);
  const refused = only({ reports: { c: { snapshot: { ...snapshot, error: NOT_A_SNAPSHOT } } } });
  ok(refused.advice.startsWith("Restart the agent with a different snapshot path"), refused.advice);
  deepEqual(codes({ reports: { c: { queues: { events: 5_000, members: 2 } } } }), ["queue-long c"]);
  const joinFault = { addresses: ["10.0.0.1"], error: "connection refused", atMs: NOW_MS - 1_000 };
  deepEqual(codes({ reports: { a: { joinFault } } }, "a", "a"), ["join-failed a"]);
  deepEqual(codes({ reports: { a: { joinFault } } }), [], "it has joined otherwise");
  deepEqual(codes({ reports: { a: { joinFault: { ...joinFault, addresses: [] } } } }, "a", "a"), [
    "join-failed a",
  ]);
});

Deno.test("diagnose() puts errors before warnings", () => {
  const reports = { b: { queues: { events: 5_000 } } };
  deepEqual(codes({ reports, udp: noUdp("c", "in") }), ["udp-inbound-blocked c", "queue-long b"]);
});
