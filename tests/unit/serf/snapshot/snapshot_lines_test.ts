import { fc } from "../../../support/property.ts";
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import {
  addressIn,
  aliveLine,
  compactText,
  isRecordable,
  isSnapshot,
  replaySnapshot,
  type SnapshotState,
} from "../../../../lib/serf/snapshot/snapshot_lines.ts";
import { encodeText } from "../../../../lib/wire/text.ts";

function replay(text: string | Uint8Array, rejoinAfterLeave = false) {
  const warnings: string[] = [];
  let leaves = 0;
  const bytes = typeof text === "string" ? encodeText(text) : text;
  const { state, isClean, hasLeft } = replaySnapshot(bytes, {
    rejoinAfterLeave,
    warn: (line) => warnings.push(line),
    onLeave: () => leaves++,
  });
  const alive = [...state.alive].map(([name, address]) => `${name}=${address}`);
  const clocks = [state.clock, state.eventClock, state.queryClock];
  return { alive, clocks, warnings, leaves, isClean, hasLeft, state };
}

Deno.test("replaySnapshot() reads every kind of line", () => {
  const { alive, clocks, warnings, isClean } = replay(
    "alive: d 127.0.0.14:20004\nalive: b 127.0.0.12:20002\nalive: a b  c 10.0.0.1:7946\n" +
      "alive: six [fd00::1]:7946\nnot-alive: b\nclock: 72\nevent-clock: 16\nquery-clock: 3\n" +
      "coordinate: {}\n# a comment\n",
  );
  deepEqual(alive, ["d=127.0.0.14:20004", "a b  c=10.0.0.1:7946", "six=[fd00::1]:7946"]);
  deepEqual(clocks, [72n, 16n, 3n]);
  deepEqual(warnings, []);
  ok(isClean);
});

Deno.test("replaySnapshot() ignores all lines before a leave", () => {
  const text = "alive: a 10.0.0.1:7946\nclock: 7\nevent-clock: 5\nquery-clock: 6\nleave\nclock: 8\n";
  const obeyed = replay(text);
  deepEqual([obeyed.alive, obeyed.clocks, obeyed.leaves], [[], [8n, 0n, 0n], 1]);
  const ignored = replay(`${text}leave\n`, true);
  deepEqual([ignored.alive, ignored.clocks, ignored.leaves], [["a=10.0.0.1:7946"], [8n, 5n, 6n], 2]);
  deepEqual(replay("clock: 7\nleave \nleaves\n").clocks, [7n, 0n, 0n]);
});

Deno.test("A node counts as having left until the snapshot lists two members again", () => {
  const lines = ["alive: a 10.0.0.1:1\n", "leave\n", "alive: a 10.0.0.1:1\n", "alive: b 10.0.0.2:1\n"];
  const hasLeft = (rejoins: boolean) =>
    lines.map((_, i) => replay(lines.slice(0, i + 1).join(""), rejoins).hasLeft);
  deepEqual(hasLeft(false), [false, true, true, false]);
  deepEqual(hasLeft(true), [false, false, false, false]);
  equal(String(addressIn(encodeText("bogus\nalive: a 10.0.0.1:1\nleave\n"), "a")), "10.0.0.1:1");
});

Deno.test("replaySnapshot() ignores comment lines that are malformed or don't fit the member's status", () => {
  const listed = "alive: a 10.0.0.1:1\n# failed: f 10.0.0.2:1\n";
  const ignored = [
    ...["self: f", "abandoned: f", "failed: a 10.0.0.1:1", "failed: g", "failed: g host:1"],
    ...["failed-at: a 5", "failed-at: f 5x", "failed-at: f 1234567890123456", "failed-at: f"],
  ];
  for (const line of ignored) {
    const { state, warnings } = replay(`${listed}# ${line}\n`);
    deepEqual([state, warnings], [replay(listed).state, []], line);
  }
});

Deno.test("replaySnapshot() continues after an empty first line, and after lines that only resemble entries", () => {
  const lines = ["", "alive: 1.2.3.4:5", "alive: x 1.2.3.4", "not-alivex", "clock7"];
  const { alive, clocks, warnings } = replay(`${lines.join("\n")}\nevent-clock: ${"0".repeat(30)}7\n`);
  deepEqual([alive, clocks], [[], [0n, 7n, 0n]]);
  deepEqual(
    warnings.map((text) => text.split(" ")[0]),
    "Unrecognized Failed Failed Unrecognized Unrecognized".split(" "),
  );
});

Deno.test("isSnapshot() accepts a partial entry only where a crash could have truncated it", () => {
  const texts = ["alive: x", "alive: x\0\n", "alive: x\n", "al\n", "alibi"];
  deepEqual(texts.map((text) => isSnapshot(encodeText(text))), [true, true, false, false, false]);
});

Deno.test("replaySnapshot() reports malformed lines with HashiCorp's error messages, and continues", () => {
  const { alive, clocks, warnings } = replay(
    "alive: nospace\nalive: x 1.2.3.4:99999\nalive: x host:1\nalive: x 1.2.3.4:p\nclock: x\nclock: 7\nevent-clock: -1\n" +
      "query-clock: 99999999999999999999999\nbogus line\n\nclock:8\nalive: y 1.2.3.4:5\n",
  );
  deepEqual(alive, ["y=1.2.3.4:5"]);
  deepEqual(clocks, [7n, 0n, 0n]);
  deepEqual(warnings, [
    "Failed to parse address: alive: nospace",
    "Failed to parse address: alive: x 1.2.3.4:99999",
    "Failed to parse address: alive: x host:1",
    "Failed to parse address: alive: x 1.2.3.4:p",
    'Failed to convert clock time: strconv.ParseUint: parsing "x": invalid syntax',
    'Failed to convert event clock time: strconv.ParseUint: parsing "-1": invalid syntax',
    'Failed to convert query clock time: strconv.ParseUint: parsing "99999999999999999999999": value out of range',
    "Unrecognized snapshot line: bogus line",
    "Unrecognized snapshot line: ",
    "Unrecognized snapshot line: clock:8",
  ]);
});

Deno.test("replaySnapshot() accepts Lamport times in decimal digits, up to 2^64-1", () => {
  deepEqual(replay("clock: 18446744073709551615\nevent-clock: 007\n").clocks, [2n ** 64n - 1n, 7n, 0n]);
  for (const time of ["18446744073709551616", "", "1e3", "0x10", " 5", "5 ", "+5", "1.0", "Infinity"]) {
    const { clocks, warnings } = replay(`query-clock: 4\nquery-clock: ${time}\n`);
    deepEqual([clocks, warnings.length], [[0n, 0n, 4n], 1], time);
  }
});

Deno.test("replaySnapshot() does not convert a very long time, which would delay the startup", () => {
  const { BigInt } = globalThis;
  globalThis.BigInt = (text) => (ok(text.length < 100), BigInt(text));
  try {
    equal(replay(`clock: ${"9".repeat(1_000)}\n`).warnings.length, 1);
  } finally {
    globalThis.BigInt = BigInt;
  }
});

Deno.test("replaySnapshot() accepts ports in decimal digits, up to 65535", () => {
  deepEqual(replay("alive: x 1.2.3.4:65535\n").alive, ["x=1.2.3.4:65535"]);
  for (const port of ["65536", "", "0x1", "-1", "1e3", "000001"]) {
    const { alive, warnings } = replay(`alive: x 1.2.3.4:${port}\n`);
    deepEqual([alive, warnings], [[], [`Failed to parse address: alive: x 1.2.3.4:${port}`]]);
  }
});

Deno.test("replaySnapshot() returns members in the order of their last lines", () => {
  const { alive } = replay("alive: a 1.2.3.4:1\nalive: b 1.2.3.4:2\nalive: a 1.2.3.4:3\n");
  deepEqual(alive, ["b=1.2.3.4:2", "a=1.2.3.4:3"]);
});

Deno.test("replaySnapshot() ignores an incomplete last line and NULs, and reports that no line can be appended", () => {
  const torn = replay("clock: 12\nalive: a 10.0.0.1:79");
  deepEqual([torn.alive, torn.clocks, torn.warnings, torn.isClean], [[], [12n, 0n, 0n], [], false]);
  const hole = replay("clock: 12\n\0\0\0\0clock: 13\nevent-\0\0clock: 4\nquery-clock: 2\n");
  deepEqual([hole.clocks, hole.warnings, hole.isClean], [[13n, 0n, 2n], [], false]);
  equal(replay("clock: 12\n\0\0\0").isClean, false);
  equal(replay("").isClean, true);
});

Deno.test("replaying a compacted snapshot restores the same state, for arbitrary member names", async () => {
  const name = fc.uint8Array({ maxLength: 12 }).map((bytes) => String.fromCharCode(...bytes))
    .filter(isRecordable);
  const ip = fc.constantFrom("10.0.0.1", "fd00::7", "::", "255.255.255.255");
  const node = fc.tuple(name, ip, fc.nat(65_535));
  const time = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
  await fc.assert(fc.property(fc.array(node), time, time, time, (nodes, clock, eventClock, queryClock) => {
    const alive = new Map(nodes.map(([key, host, port]) => [key, Address.fromHost(host, port)]));
    const failed = new Map([...alive].map(([key, address]) => [`a failed member ${key}`, address]));
    const abandoned = new Set([...alive.keys()].slice(1));
    const failedAtMs = new Map([...failed.keys()].slice(1).map((key, index) => [key, 1e12 + index]));
    const ownNames = new Set([...alive.keys()].slice(0, 2));
    const state: SnapshotState = {
      alive,
      failed,
      failedAtMs,
      ownNames,
      abandoned,
      partners: new Map(
        Array.from(failed.keys(), (name) => [name, { name, tags: { [name + "k"]: "a\nb" } }]),
      ),
      clock,
      eventClock,
      queryClock,
    };
    const options = { rejoinAfterLeave: false, warn: () => {}, onLeave: () => {} };
    const again = replaySnapshot(encodeText(compactText(state, false)), options).state;
    deepEqual([`${[...again.failed]}`, again.abandoned], [`${[...failed]}`, abandoned]);
    deepEqual([again.failedAtMs, again.ownNames, again.partners], [failedAtMs, ownNames, state.partners]);
    const read = replay(compactText(state, false));
    deepEqual(read.warnings, []);
    deepEqual(read.alive, [...alive].map(([key, address]) => `${key}=${address}`));
    deepEqual(read.clocks, [clock, eventClock, queryClock]);
    deepEqual(replay(compactText(state, true)).alive, []);
  }));
});

Deno.test("names with invalid UTF-8 are unchanged after reading; names with newlines or NULs are not recorded", () => {
  const odd = "a\udcff b";
  const line = encodeText(aliveLine(odd, Address.fromHost("10.0.0.1", 1)));
  ok(line.includes(0xff));
  deepEqual([...replay(line).state.alive.keys()], [odd]);
  ok(!isRecordable("evil\nleave"));
  ok(!isRecordable("nul\0"));
  ok(isRecordable(" tab\t and space "));
});

Deno.test("replaySnapshot() accepts any bytes", async () => {
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
    replay(bytes);
  }));
});
