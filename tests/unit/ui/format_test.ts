import { ageText, countText, NONE, roundTripText, shortDuration, shortName } from "../../../lib/ui/format.ts";
import { deepEqual, equal } from "../../support/assert.ts";

Deno.test("durations and counts are formatted compactly", () => {
  const seconds = [-1, 59, 60, 3599, 3600, 47.9 * 3600, 48 * 3600];
  deepEqual(seconds.map((s) => shortDuration(1000 * s)), [
    "0 s",
    "59 s",
    "1 min",
    "59 min",
    "1 h",
    "47 h",
    "2 d",
  ]);
  equal(ageText(0, 1e12), NONE);
  deepEqual([0.421, 8.13, 120.4, undefined].map(roundTripText), ["0.42 ms", "8.1 ms", "120 ms", NONE]);
  deepEqual([countText(1, "site"), countText(1234567, "member")], ["1 site", "1,234,567 members"]);
});

Deno.test("shortName() keeps the end of a long name", () => {
  equal(shortName("web-nyc-08"), "web-nyc-08");
  equal(shortName("production-eu-central-1-web-nyc-08"), "production\u2026-1-web-nyc-08");
});
