/** The copies of services in the metadata of a member. */
import { COPY_STATES, tagsOf } from "../../../lib/base/service_copy.ts";
import { decodeTags, encodeMeta, readCopies, readNews } from "../../../lib/serf/members/tags.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const COPY = fc.record({
  service: fc.constantFrom("web", "db", "\u00fc", "9"),
  value: fc.constantFrom("", "80", "81", "x".repeat(150)),
  state: fc.constantFrom(...COPY_STATES),
  weight: fc.constantFrom(1, 100, 255),
}, { noNullPrototype: true });

Deno.test("copies come back whole or not at all, and never change the tags", () => {
  fc.assert(
    fc.property(
      fc.uniqueArray(COPY, {
        maxLength: 6,
        selector: ({ service, value }) => `${service}=${value}`,
      }),
      (copies) => {
        const tags = new Map([["role", "x"], ...tagsOf(copies.slice(0, 3))]);
        const meta = encodeMeta(tags, 5, copies);
        ok(meta.length <= 512);
        deepEqual(decodeTags(meta), tags);
        deepEqual(readCopies(meta) ?? copies, copies);
        if (copies.every(({ value }) => value.length < 3)) ok(readCopies(meta) !== undefined);
      },
    ),
  );
});

Deno.test("a passing copy needs three bytes", () => {
  const copies = [{ service: "web", value: "80", state: "passing", weight: 100 }] as const;
  equal(encodeMeta(tagsOf(copies), 5, copies).length - encodeMeta(tagsOf(copies), 5).length, 3);
});

Deno.test("any bytes after the extension level give copies or none", () => {
  const start = encodeMeta(new Map([["web", "80"]]), 5).subarray(0, -1);
  fc.assert(fc.property(fc.uint8Array({ maxLength: 12 }), (rest) => {
    const copies = readCopies(Uint8Array.of(...start, 0x93, ...rest)) ?? [];
    ok(copies.every(({ state, weight }) => COPY_STATES.includes(state) && weight >= 1 && weight <= 255));
  }));
});

Deno.test("failed runs and copies at work follow the copies, and lose their names first if room is short", () => {
  const copies = [{ service: "web", value: "80", state: "drained", weight: 100, isAtWork: true }] as const;
  const newsWith = (padding: number) =>
    readNews(encodeMeta(new Map([["x", "x".repeat(padding)]]), 5, copies, ["deploy", "config"]));
  const { isAtWork: _, ...plain } = copies[0];
  const seen = new Set(Array.from({ length: 500 }, (_, padding) => JSON.stringify(newsWith(padding))));
  deepEqual([...seen].map((json) => json && JSON.parse(json)), [
    { copies, failedRuns: ["deploy", "config"] },
    { copies, failedRuns: [""] },
    { copies: [plain], failedRuns: [] },
    undefined,
  ]);
});

Deno.test("any bytes after the copies leave them whole", () => {
  const copies = [{ service: "web", value: "80", state: "failing", weight: 100 }] as const;
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), fc.constantFrom(0x92, 0xdc, 0xdd), (rest, header) => {
      const news = readNews(Uint8Array.of(...encodeMeta(new Map(), 5, copies), header, ...rest))!;
      deepEqual(news.copies.map(({ state }) => state), ["failing"]);
    }),
  );
});
