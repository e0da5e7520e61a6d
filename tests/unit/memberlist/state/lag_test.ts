import { equal, ok } from "../../../support/assert.ts";
import { Lag } from "../../../../lib/memberlist/state/lag.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";

function fixture(isEnabled = true) {
  const clock = new SimClock();
  const lag = new Lag(clock, isEnabled);
  /** A timer is due in 200 ms, and fires `lateMs` after that. */
  const fire = (lateMs: number) => {
    const deadlineMs = clock.nowMs() + 200;
    clock.runFor(200 + lateMs);
    lag.onTimer({ deadlineMs });
  };
  return { clock, lag, fire };
}

Deno.test("Lag: the timers of a healthy host cause no slack", () => {
  const { lag, fire } = fixture();
  for (let i = 0; i < 100; i++) fire(16);
  equal(lag.slackMs, 0);
});

Deno.test("Lag: a single pause causes no slack, even if it has delayed several timers", () => {
  const { clock, lag, fire } = fixture();
  fire(30_000);
  lag.onTimer({ deadlineMs: clock.nowMs() - 29_000 });
  fire(1);
  equal(lag.slackMs, 0);
});

Deno.test("Lag: repeated delays cause slack, even if most timers are punctual", () => {
  const { lag, fire } = fixture();
  for (const lateMs of [300, 0, 0, 0, 0, 300, 0, 0]) fire(lateMs);
  ok(lag.slackMs > 500 && lag.slackMs < 1_200, `${lag.slackMs}`);
});

Deno.test("Lag: the slack is bounded, and returns to 0 within 16 s after the delays stop", () => {
  const { lag, fire } = fixture();
  for (let i = 0; i < 50; i++) fire(1_500);
  ok(lag.slackMs > 1_000 && lag.slackMs <= 4_000, `${lag.slackMs}`);
  for (let ms = 0; ms < 16_000; ms += 200) fire(0);
  equal(lag.slackMs, 0);
});

Deno.test("Lag: plain SWIM has no slack", () => {
  const { lag, fire } = fixture(false);
  for (let i = 0; i < 10; i++) fire(500);
  equal(lag.slackMs, 0);
});
