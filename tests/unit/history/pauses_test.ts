/** A paused witness hears of things late. */
import { mergeHistories } from "../../../lib/history/merge.ts";
import { deepEqual } from "../../support/assert.ts";
import { at, MINUTE, SECOND, witness } from "./witnesses.ts";

const BEGIN_MS = 10 * MINUTE;

function merged(kind, pauseMs: number, ownMs: number, otherMs: number): string[] {
  const pause = { ...at(BEGIN_MS + pauseMs, "paused"), longestMs: pauseMs };
  const { incidents } = mergeHistories([
    witness("a", [pause, at(BEGIN_MS + ownMs, kind, "c")]),
    witness("b", [at(BEGIN_MS + otherMs, kind, "c")]),
  ]);
  return incidents.filter((each) => each.kind === kind).map(({ atMs }) => `${(atMs - BEGIN_MS) / SECOND} s`);
}

for (const kind of ["failed", "left", "user-event"]) {
  Deno.test(`'${kind}' during a witness's pause is told once, at the time when the other witness saw it`, () => {
    for (const pauseMs of [20 * SECOND, 5 * MINUTE]) {
      deepEqual(merged(kind, pauseMs, pauseMs + 4 * SECOND, 6 * SECOND), ["6 s"]);
    }
  });
}

Deno.test("A failure long before a pause is not the one that the paused witness reports", () => {
  deepEqual(merged("failed", 20 * SECOND, 24 * SECOND, -2 * MINUTE), ["-120 s", "24 s"]);
});
