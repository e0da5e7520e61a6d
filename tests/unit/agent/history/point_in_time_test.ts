/** Points in time, as people write them. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { periodOf, pointInTime } from "../../../../lib/agent/history/point_in_time.ts";

/** Runs `body` in a time zone. Deno applies a change of TZ at once. */
function inZone(zone: string, body: () => void): void {
  const before = Deno.env.get("TZ");
  Deno.env.set("TZ", zone);
  try {
    body();
  } finally {
    if (before === undefined) Deno.env.delete("TZ");
    else Deno.env.set("TZ", before);
  }
}

const read = (text: string, now: string) => new Date(pointInTime(text, Date.parse(now))).toISOString();

Deno.test("pointInTime() reads ages, times of the last 24 hours, and dates", () =>
  inZone("UTC", () => {
    const now = "2026-12-24T12:00:00.000Z";
    const cases = {
      "90m": "2026-12-24T10:30:00.000Z",
      "0s": now,
      "7d": "2026-12-17T12:00:00.000Z",
      "1d12h": "2026-12-23T00:00:00.000Z",
      "1.0000005h": "2026-12-24T10:59:59.998Z",
      "5min": "2026-12-24T11:55:00.000Z",
      "2 hours ago": "2026-12-24T10:00:00.000Z",
      "1h 30min": "2026-12-24T10:30:00.000Z",
      "1500ms": "2026-12-24T11:59:58.500Z",
      "1w": "2026-12-17T12:00:00.000Z",
      "now": now,
      "today": "2026-12-24T00:00:00.000Z",
      "yesterday": "2026-12-23T00:00:00.000Z",
      "Yesterday 09:15": "2026-12-23T09:15:00.000Z",
      "01:40": "2026-12-24T01:40:00.000Z",
      "13:00": "2026-12-23T13:00:00.000Z",
      "2026-12-20": "2026-12-20T00:00:00.000Z",
      "2026-12-20 01:40": "2026-12-20T01:40:00.000Z",
      " 2026/12/20 01:40:09 ": "2026-12-20T01:40:09.000Z",
      "2026-12-20T01:40:09.500Z": "2026-12-20T01:40:09.500Z",
      "2026-12-20T01:40:09+02:00": "2026-12-19T23:40:09.000Z",
    };
    for (const [text, time] of Object.entries(cases)) equal(read(text, now), time, text);
  }));

Deno.test("pointInTime() rejects text that is not a time", () => {
  for (
    const text of [
      ..."|0|5|-5m|tomorrow|5 months|min|yesterday 25:00|25:00|10:60|2026-13-01|2026-02-30 10:00|2026-12-20T|1e3s|9999999h|9999999d|d"
        .split("|"),
      "2026-99-99T99:99Z",
    ]
  ) {
    equal(pointInTime(text, 0), NaN, text);
  }
});

Deno.test("pointInTime() reads times correctly across daylight saving changes", () =>
  inZone("Europe/Berlin", () => {
    // On 2026-03-29, 02:00 became 03:00.
    equal(read("01:40", "2026-03-29T10:00:00Z"), "2026-03-29T00:40:00.000Z");
    equal(read("23:00", "2026-03-29T10:00:00Z"), "2026-03-28T22:00:00.000Z");
    equal(read("13:00", "2026-03-29T10:00:00Z"), "2026-03-28T12:00:00.000Z");
    equal(read("02:30", "2026-03-29T10:00:00Z"), "2026-03-29T01:30:00.000Z");
    equal(read("2026-03-29 02:30", "2026-04-01T10:00:00Z"), "2026-03-29T01:30:00.000Z");
    // On 2026-10-25, 03:00 became 02:00.
    equal(read("23:00", "2026-10-25T10:00:00Z"), "2026-10-24T21:00:00.000Z");
    equal(read("1d", "2026-10-25T10:00:00Z"), "2026-10-24T10:00:00.000Z");
  }));

Deno.test("periodOf(): a time without a date takes its date from the other end of the period", () =>
  inZone("UTC", () => {
    const cases: [string | undefined, string | undefined, string, string][] = [
      ["2026-12-21 01:30", "06:00", "21T01:30", "21T06:00"],
      ["2026-12-21 23:00", "06:00", "21T23:00", "22T06:00"],
      ["yesterday", "06:00", "23T00:00", "23T06:00"],
      ["23:00", "06:00", "23T23:00", "24T06:00"],
      ["11:00", "13:00", "24T11:00", "24T12:00"],
      ["01:30", "2026-12-21 06:00", "21T01:30", "21T06:00"],
      ["7d", "06:00", "17T12:00", "24T06:00"],
      ["11:00", "10m", "24T11:00", "24T11:50"],
      [undefined, "06:00", "23T12:00", "24T06:00"],
      [undefined, "2026-12-21", "20T00:00", "21T00:00"],
      [undefined, undefined, "23T12:00", "24T12:00"],
    ];
    const nowMs = Date.parse("2026-12-24T12:00Z");
    const text = (ms: number) => new Date(ms).toISOString().slice(8, 16);
    for (const [since, until, ...expected] of cases) {
      const { beginMs, endMs } = periodOf(since, until, nowMs);
      deepEqual([text(beginMs), text(endMs)], expected, `${since} to ${until}`);
    }
    deepEqual(periodOf("x", "06:00", nowMs).beginMs, NaN);
    deepEqual(periodOf("01:00", "25:00", nowMs), { beginMs: nowMs - 11 * 3_600_000, endMs: NaN });
  }));
