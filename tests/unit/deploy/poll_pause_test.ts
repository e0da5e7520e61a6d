import { PollPause } from "../../../lib/deploy/file_sets/poll_pause.ts";
import { ok } from "../../support/assert.ts";

/** Polls a transfer that ends after `totalMs`. `shareAt` gets the part of that time that has passed. */
function follow(totalMs: number, shareAt: (part: number) => number) {
  const pause = new PollPause();
  let [polls, nowMs] = [0, 0];
  for (; nowMs < totalMs; polls++) nowMs += pause.nextMs(nowMs, shareAt(nowMs / totalMs));
  return { polls, lateMs: nowMs - totalMs };
}

Deno.test("the leader polls a long transfer about once a second", () => {
  ok(follow(8_000, (part) => part).polls <= 25);
  ok(follow(100_000, (part) => part).polls <= 120);
});

Deno.test("the leader soon sees the end of a transfer, even if it speeds up or has only one piece", () => {
  for (const shareAt of [(part: number) => part, (part: number) => part ** 2, () => 0]) {
    for (let totalMs = 10; totalMs < 100_000; totalMs *= 1.3) {
      ok(
        follow(totalMs, shareAt).lateMs <= Math.min(250, Math.max(20, totalMs / 10)),
        `${totalMs} ms`,
      );
    }
  }
});

Deno.test("the leader sees the end of a steady transfer within 20 ms", () => {
  for (let totalMs = 100; totalMs < 100_000; totalMs *= 1.3) {
    ok(follow(totalMs, (part) => part).lateMs <= 20, `${totalMs} ms`);
  }
});

Deno.test("the leader polls about four times a second while the last piece is overdue", () => {
  ok(follow(60_000, () => 0.999).polls <= 270);
});
