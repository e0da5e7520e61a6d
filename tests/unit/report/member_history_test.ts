import { deepEqual, equal, ok } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import { MemberHistory } from "../../../lib/report/member_history.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { cpuMsOf } from "../../support/thread_cpu.ts";

const HOME = Address.fromHost("10.0.0.2", 7946);
const OTHER = Address.fromHost("10.0.0.9", 7946);

/** The history of the member b, which is alive, after one second. */
function historyOfB(): { history: MemberHistory; clock: SimClock } {
  const clock = new SimClock();
  const history = new MemberHistory(clock);
  history.onStatus("b", "alive");
  clock.runFor(1_000);
  return { history, clock };
}

Deno.test("MemberHistory has the time of each event, and 0 for what never happened", () => {
  const { history, clock } = historyOfB();
  const startMs = clock.wallMs() - 1_000;
  deepEqual(history.of("b"), {
    seenFrom: "",
    statusAtMs: startMs,
    version: "",
    failures: 0,
    returns: 0,
    refutations: 0,
    accusers: [],
    heardAtMs: 0,
    udpFailedAtMs: 0,
    tcpFailedAtMs: 0,
    tcpError: "",
  });
  history.onPing("b", HOME, true);
  clock.runFor(500);
  history.onUdpFailure("b");
  history.onTcpFailure("b", "connection refused");
  clock.runFor(500);
  const { heardAtMs, udpFailedAtMs, tcpFailedAtMs, tcpError } = history.of("b");
  deepEqual([heardAtMs, udpFailedAtMs, tcpFailedAtMs], [startMs + 1_000, startMs + 1_500, startMs + 1_500]);
  equal(tcpError, "connection refused");
});

Deno.test("MemberHistory counts failures, returns and refutations", () => {
  const { history } = historyOfB();
  for (const status of ["failed", "alive", "failed", "left", "alive"] as const) history.onStatus("b", status);
  history.onRefutation("b");
  const { failures, returns, refutations } = history.of("b");
  deepEqual([failures, returns, refutations], [2, 1, 1]);
});

Deno.test("MemberHistory has the last and the longest round-trip time", () => {
  const { history } = historyOfB();
  for (const ms of [0.25, 7.5, 1.125]) history.onRoundTrip("b", ms);
  const { roundTripMs, roundTripMaxMs } = history.of("b");
  deepEqual([roundTripMs, roundTripMaxMs], [1.125, 7.5]);
});

Deno.test("MemberHistory forgets the pings to a member that has failed or left, because its last ones were lost", () => {
  for (const status of ["failed", "left"] as const) {
    const { history } = historyOfB();
    history.onPingLost("b");
    equal(history.pings.length, 1);
    history.onStatus("b", status);
    history.onStatus("b", "alive");
    deepEqual(history.pings, []);
  }
});

Deno.test("MemberHistory records the source address of a member's pings only while it differs from the advertised one", () => {
  const { history } = historyOfB();
  history.onPing("b", OTHER, false);
  equal(history.of("b").seenFrom, "10.0.0.9:7946");
  history.onPing("b", HOME, true);
  equal(history.of("b").seenFrom, "");
});

Deno.test("MemberHistory keeps the last four accusers, each once", () => {
  const { history, clock } = historyOfB();
  for (const accuser of ["c", "d", "e", "f", "g", "e"]) {
    clock.runFor(10);
    history.onSuspicion("b", accuser);
  }
  const { accusers } = history.of("b");
  deepEqual(accusers.map(({ name }) => name), ["e", "g", "f", "d"]);
  equal(accusers[0]!.atMs - accusers[1]!.atMs, 10);
});

Deno.test("MemberHistory keeps nothing about unknown or removed members", () => {
  const { history } = historyOfB();
  history.onPing("forged", OTHER, false);
  history.onSuspicion("forged", "b");
  equal(history.of("forged").seenFrom, "");
  history.onErased("b");
  equal(history.of("b").statusAtMs, 0);
});

Deno.test("MemberHistory keeps the last 16 senders of undecryptable packets and name conflicts", () => {
  const { history } = historyOfB();
  for (let i = 1; i <= 20; i++) {
    history.onUndecryptable(Address.fromHost(`10.0.1.${i}`, 7946), i === 20);
    history.onNameConflict(`n${i}`, HOME, OTHER);
  }
  history.onUndecryptable(Address.fromHost("10.0.1.20", 7946), false);
  const [newest] = history.undecryptable;
  deepEqual([history.undecryptable.length, history.nameConflicts.length], [16, 16]);
  deepEqual([newest!.address, newest!.packets, newest!.isUnencrypted], ["10.0.1.20:7946", 2, true]);
  deepEqual(history.nameConflicts[0]!.addresses, ["10.0.0.2:7946", "10.0.0.9:7946"]);
});

Deno.test("MemberHistory reports the right age of each event after the wall clock was set back", () => {
  const { history, clock } = historyOfB();
  history.onUndecryptable(OTHER, false);
  history.onNameConflict("b", HOME, OTHER);
  history.onUdpFailure("b");
  const wallMs = clock.wallMs() - 3_600_000;
  clock.wallMs = () => wallMs;
  deepEqual([history.undecryptable[0]!.atMs, history.nameConflicts[0]!.atMs, history.of("b").udpFailedAtMs], [
    wallMs,
    wallMs,
    wallMs,
  ]);
});

Deno.test("MemberHistory finds the typical round-trip time at once, also among 50000 members", () => {
  const { history } = historyOfB();
  equal(history.typicalRoundTripMs, 0);
  for (let i = 0; i < 50_000; i++) {
    history.onStatus(`m${i}`, "alive");
    history.onRoundTrip(`m${i}`, 10 + i % 3);
  }
  const ms = cpuMsOf(() => {
    // So many requests for reports can begin in one turn of the event loop.
    for (let i = 0; i < 64; i++) equal(history.typicalRoundTripMs, 11);
  });
  ok(ms < 250, `${ms} ms`);
});
