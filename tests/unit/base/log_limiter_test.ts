import { deepEqual, equal } from "../../support/assert.ts";
import { LogLimiter } from "../../../lib/base/log_limiter.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../support/fakes/memberlist.ts";

Deno.test("LogLimiter.log() allows a burst, then a steady rate, and reports suppressed lines", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const limiter = new LogLimiter(clock, logger, 3, 2);
  for (let i = 0; i < 10; i++) limiter.log(LogLevel.warn, `line ${i}`);
  deepEqual(logger.lines, ["WARN line 0", "WARN line 1", "WARN line 2"]);
  equal(limiter.suppressed, 7);
  clock.runFor(499);
  limiter.log(LogLevel.warn, "too early");
  clock.runFor(1);
  limiter.log(LogLevel.warn, "again");
  limiter.log(LogLevel.warn, "not again");
  deepEqual(logger.lines.slice(3), ["WARN again (8 more lines suppressed)"]);
});

Deno.test("LogLimiter never exceeds its burst size, even after a long quiet period", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const limiter = new LogLimiter(clock, logger, 2, 1);
  clock.runFor(3_600_000);
  for (let i = 0; i < 5; i++) limiter.log(LogLevel.info, "x");
  equal(logger.lines.length, 2);
});

Deno.test("LogLimiter.admits() checks the limit without using it up, and counts a refusal as a suppressed line", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const limiter = new LogLimiter(clock, logger, 1, 1);
  equal(limiter.admits(LogLevel.info), true);
  equal(limiter.admits(LogLevel.info), true);
  limiter.log(LogLevel.info, "x");
  equal(limiter.admits(LogLevel.info), false);
  equal(limiter.suppressed, 1);
});

Deno.test("LogLimiter: debug and trace lines do not displace others", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const limiter = new LogLimiter(clock, logger, 2, 1);
  for (let i = 0; i < 5; i++) limiter.log(LogLevel.debug, "detail");
  limiter.log(LogLevel.trace, "detail");
  limiter.log(LogLevel.warn, "seen");
  limiter.log(LogLevel.error, "seen too");
  deepEqual(logger.lines, ["DEBUG detail", "DEBUG detail", "WARN seen", "ERR seen too"]);
  equal(limiter.suppressed, 4);
});

Deno.test("LogLimiter neither logs nor counts lines of a disabled level", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  logger.level = LogLevel.warn;
  const limiter = new LogLimiter(clock, logger, 1, 1);
  for (let i = 0; i < 5; i++) limiter.log(LogLevel.debug, "x");
  equal(limiter.suppressed, 0);
  limiter.log(LogLevel.warn, "y");
  deepEqual(logger.lines, ["WARN y"]);
});

Deno.test("LogLimiter truncates very long lines", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const limiter = new LogLimiter(clock, logger, 1, 1);
  limiter.log(LogLevel.warn, "x".repeat(60_000));
  equal(logger.lines[0], `WARN ${"x".repeat(8192)}...`);
});

Deno.test("LogLimiter logs one line per second during a long flood, counts the rest, and logs every line again afterwards", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const limiter = new LogLimiter(clock, logger, 100, 10, { thinsOut: true });
  const linesAt = (perSecond: number, seconds: number) => {
    const before = logger.lines.length;
    for (let i = 0; i < perSecond * seconds; i++) {
      limiter.log(LogLevel.info, "x");
      clock.runFor(1_000 / perSecond);
    }
    return logger.lines.length - before;
  };
  linesAt(200, 2);
  equal(linesAt(200, 10), 10);
  linesAt(8, 10);
  equal(linesAt(8, 10), 80);
  const counts = logger.lines.map((line) => 1 + Number(/\d+/.exec(line)?.[0] ?? 0));
  equal(counts.reduce((a, b) => a + b), 200 * 12 + 8 * 20);
});
