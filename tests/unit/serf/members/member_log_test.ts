import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { LogLevel } from "../../../../lib/base/ports.ts";
import { MemberLog } from "../../../../lib/serf/members/member_log.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../../support/fakes/serf.ts";

function create() {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  return { clock, logger, log: new MemberLog(clock, logger) };
}

Deno.test("MemberLog: each of the first thousand events has its own line", () => {
  const { clock, logger, log } = create();
  for (let i = 0; i < 1_000; i++) log.log("EventMemberJoin", `n${i}`, "10.0.0.1");
  equal(logger.lines.length, 1_000);
  equal(logger.lines[999], "INFO serf: EventMemberJoin: n999 10.0.0.1");
  equal(clock.armedCount, 0, "no timer without a burst");
});

Deno.test("MemberLog: in a burst, all events of one type within a second are logged in one line", () => {
  const { clock, logger, log } = create();
  for (let i = 0; i < 1_000; i++) log.log("EventMemberUpdate", "x");
  logger.take();
  for (const name of ["a", "b", "c"]) log.log("EventMemberJoin", name, "10.0.0.1");
  for (let i = 0; i < 12; i++) log.log("EventMemberFailed", "a", "10.0.0.1");
  deepEqual(logger.take(), []);
  clock.runFor(1_000);
  deepEqual(logger.take(), [
    "INFO serf: EventMemberJoin: 3 members: a, b, c",
    "INFO serf: EventMemberFailed: a (12 times)",
  ]);
  log.log("EventMemberJoin", "a", "10.0.0.1");
  deepEqual(logger.take(), ["INFO serf: EventMemberJoin: a 10.0.0.1"]);
  equal(clock.armedCount, 0);
});

Deno.test("MemberLog.flush() logs the collected events", () => {
  const { clock, logger, log } = create();
  for (let i = 0; i < 1_001; i++) log.log("EventMemberJoin", `n${i}`, "10.0.0.1");
  log.flush();
  equal(logger.lines.at(-1), "INFO serf: EventMemberJoin: n1000");
  equal(clock.armedCount, 0);
});

Deno.test("MemberLog logs the name of every member when ten thousand members with long names fail and join", () => {
  const { clock, logger, log } = create();
  const names = Array.from({ length: 10_000 }, (_, i) => `${i}.`.padEnd(64, "host-"));
  for (const kind of ["EventMemberFailed", "EventMemberJoin"]) {
    for (const name of names) log.log(kind, name, "10.0.0.1");
    clock.runFor(10_000);
    const seen = new Set(logger.take().flatMap((line) => line.split(/[ ,]+/)));
    ok(names.every((name) => seen.has(name)), kind);
  }
});

Deno.test("MemberLog writes a bounded number of bytes in a long flood", () => {
  const { clock, logger, log } = create();
  let chars = 0;
  for (let second = 0; second < 3_600; second++) {
    for (let i = 0; i < 100; i++) log.log("EventMemberJoin", `${second}-${i}`.padEnd(500, "x"), "10.0.0.1");
    clock.runFor(1_000);
    for (const line of logger.take()) chars += line.length;
  }
  ok(chars < 6_000_000, `${chars} characters in an hour`);
});

Deno.test("MemberLog: a burst is logged a second after its start, and later events do not overtake it", () => {
  const { clock, logger, log } = create();
  for (let i = 0; i < 1_000; i++) log.log("EventMemberUpdate", "x");
  logger.take();
  log.log("EventMemberFailed", "a");
  clock.runFor(900);
  log.log("EventMemberJoin", "a");
  clock.runFor(100);
  deepEqual(logger.take(), ["INFO serf: EventMemberFailed: a", "INFO serf: EventMemberJoin: a"]);
});

Deno.test("MemberLog: a long burst is split into lines of about 4096 characters, which count each event once", () => {
  for (const times of [1, 2, 5]) {
    const { logger, log } = create();
    for (let i = 0; i < 1_000; i++) log.log("EventMemberUpdate", "x");
    logger.take();
    for (let i = 1_000; i < 3_000; i++) {
      for (let j = 0; j < times; j++) log.log("EventMemberJoin", `n${i}`);
    }
    const lengths = logger.lines.map(({ length }) => length);
    ok(lengths.length > 0 && lengths.every((length) => length > 3_000 && length < 4_200), `${lengths}`);
    log.flush();
    const counts = logger.lines.join().matchAll(/n\d{4}(?: \((\d+) times\))?/g);
    equal([...counts].reduce((sum, [, count = 1]) => sum + Number(count), 0), 2_000 * times);
  }
});

Deno.test("MemberLog: events that the log level hides do not count toward a burst", () => {
  const { logger, log } = create();
  logger.level = LogLevel.warn;
  for (let i = 0; i < 1_001; i++) log.log("EventMemberUpdate", "x");
  logger.level = LogLevel.info;
  log.log("EventMemberJoin", "a", "10.0.0.1");
  deepEqual(logger.lines, ["INFO serf: EventMemberJoin: a 10.0.0.1"]);
});
