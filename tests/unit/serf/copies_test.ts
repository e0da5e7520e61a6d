/** The copies of services in the metadata of a member. */
import { COPY_STATES, tagsOf } from "../../../lib/base/service_copy.ts";
import { decodeTags, encodeMeta, readCopies, readNews } from "../../../lib/serf/members/tags.ts";
import { fromHex, toHex } from "../../golden/sample.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const COPY = fc.record({
  service: fc.constantFrom("web", "db", "\u00fc", "9"),
  value: fc.constantFrom("", "80", "81", "x".repeat(150)),
  state: fc.constantFrom(...COPY_STATES),
  weight: fc.constantFrom(1, 100, 255),
}, { noNullPrototype: true });

Deno.test("service copies are encoded in the metadata completely or not at all, and never change the tags", async () => {
  await fc.assert(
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

Deno.test("a passing service copy takes three bytes of metadata", () => {
  const copies = [{ service: "web", value: "80", state: "passing", weight: 100 }] as const;
  equal(encodeMeta(tagsOf(copies), 5, copies).length - encodeMeta(tagsOf(copies), 5).length, 3);
});

Deno.test("random bytes after the extension level never decode to an invalid service copy", async () => {
  const start = encodeMeta(new Map([["web", "80"]]), 5).subarray(0, -1);
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 12 }), (rest) => {
    const copies = readCopies(Uint8Array.of(...start, 0x93, ...rest)) ?? [];
    ok(copies.every(({ state, weight }) => COPY_STATES.includes(state) && weight >= 1 && weight <= 255));
  }));
});

Deno.test("as the metadata fills up, the names of failed runs are dropped first, then the deployment status, then the service copies", () => {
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

Deno.test("service copies are still decoded if random bytes follow them", async () => {
  const copies = [{ service: "web", value: "80", state: "failing", weight: 100 }] as const;
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), fc.constantFrom(0x92, 0xdc, 0xdd), (rest, header) => {
      const news = readNews(Uint8Array.of(...encodeMeta(new Map(), 5, copies), header, ...rest))!;
      deepEqual(news.copies.map(({ state }) => state), ["failing"]);
    }),
  );
});

Deno.test("D.9: a service copy is encoded as a reference to a tag where possible, and an empty deployment status is omitted", () => {
  const tags = new Map([["web", "80"]]);
  const copies = [
    { service: "web", value: "80", state: "passing", weight: 100 },
    { service: "web", value: "81", state: "failing", weight: 2 },
    { service: "db", value: "80", state: "standby", weight: 255 },
  ] as const;
  const start = "ff81a3776562a23830" + "03" + "99" + "00c000" + "00a2383111" + "a26462a23830cd07fc";
  const atWork = [copies[0], { ...copies[1], isAtWork: true }, copies[2]];
  const cases = [[copies, [], ""], [atWork, [], "9101"], [copies, ["a"], "91a161"], [
    atWork,
    ["a"],
    "9201a161",
  ]] as const;
  for (const [copies, failedRuns, status] of cases) {
    equal(toHex(encodeMeta(tags, 5, copies, failedRuns)), start + status);
    deepEqual(readNews(fromHex(start + status)), { copies, failedRuns });
  }
});

Deno.test("service copies are decoded correctly for a member with more than 128 tags", () => {
  const keys = Array.from({ length: 130 }, (_, i) => i < 128 ? String.fromCharCode(i) : `\x7f${i}`);
  const copies = keys.slice(127).map((
    service,
  ) => ({ service, value: "", state: "passing", weight: 100 } as const));
  deepEqual(readCopies(encodeMeta(new Map(keys.map((key) => [key, ""])), 5, copies)), copies);
});

Deno.test("service copies are kept if the metadata is exactly 512 bytes long, and omitted if it would be longer", () => {
  const copies = [{ service: "a", value: "1", state: "failing", weight: 100 }] as const;
  const metaWith = (padding: number) => encodeMeta(new Map([["x", "x".repeat(padding)]]), 5, copies);
  deepEqual([metaWith(498).length, readCopies(metaWith(498))], [512, copies]);
  deepEqual([metaWith(499).length, readCopies(metaWith(499))], [507, undefined]);
});

Deno.test("readNews() drops duplicate copies and failed runs, reads an unrecognized state as unknown, and rejects a weight above 255", () => {
  const read = (hex: string) => readNews(fromHex(`ff81a161a131${hex}`));
  const copy = { service: "a", value: "1", state: "passing", weight: 100 };
  deepEqual(read("02" + "9600c00000c001" + "92a178a178"), { copies: [copy], failedRuns: ["x"] });
  deepEqual(read("02" + "9300c000" + "92a178"), { copies: [copy], failedRuns: [] }, "truncated status");
  deepEqual(read("02" + "9300c0cd07ff")!.copies, [{ ...copy, state: "unknown", weight: 255 }]);
  equal(read("02" + "9300c0cd0800"), undefined);
  deepEqual(read("02" + "93a161c000")!.copies, [{ ...copy, value: "" }], "nil without a tag");
  equal(read("01" + "9300c000"), undefined, "an extension level without services");
});
