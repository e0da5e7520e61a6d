import { deepEqual } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { type ConfigLayer, mergeLayers } from "../../../../lib/agent/config/config_layer.ts";

const CASES:
  readonly (readonly [what: string, earlier: ConfigLayer, later: ConfigLayer, merged: ConfigLayer])[] = [
    ["text: the later one wins", { bind: "a" }, { bind: "b" }, { bind: "b" }],
    ["text: an empty one does not", { bind: "a" }, { bind: "" }, { bind: "a" }],
    ["flag: true stays", { replayOnJoin: true }, { replayOnJoin: false }, { replayOnJoin: true }],
    ["flag: later true", { replayOnJoin: false }, { replayOnJoin: true }, { replayOnJoin: true }],
    ["flag that is true by default: the later one wins", { encryptVerifyIncoming: true }, {
      encryptVerifyIncoming: false,
    }, { encryptVerifyIncoming: false }],
    ["integer: 0 does not override", { retryMaxAttempts: 3 }, { retryMaxAttempts: 0 }, {
      retryMaxAttempts: 3,
    }],
    ["integer: a negative one does", { retryMaxAttempts: 3 }, { retryMaxAttempts: -1 }, {
      retryMaxAttempts: -1,
    }],
    ["protocol: only above 0", { protocol: 4 }, { protocol: -1 }, { protocol: 4 }],
    ["duration: 0 is a no-op", { retryIntervalMs: 5 }, { retryIntervalMs: 0 }, { retryIntervalMs: 5 }],
    ["duration: negative is not", { retryIntervalMs: 5 }, { retryIntervalMs: -5 }, { retryIntervalMs: -5 }],
    ["list: appended", { startJoin: ["a"] }, { startJoin: ["b", "a"] }, { startJoin: ["a", "b", "a"] }],
    [
      "map: per key",
      { tags: new Map([["a", "1"], ["b", "1"]]) },
      { tags: new Map([["b", "2"], ["c", ""]]) },
      { tags: new Map([["a", "1"], ["b", "2"], ["c", ""]]) },
    ],
    ["unset fields leave all alone", { bind: "a", protocol: 3 }, {}, { bind: "a", protocol: 3 }],
  ];

Deno.test("mergeLayers() merges each option by the rule for its type", () => {
  for (const [what, earlier, later, merged] of CASES) deepEqual(mergeLayers(earlier, later), merged, what);
});

Deno.test("mergeLayers() is associative", async () => {
  const layer: fc.Arbitrary<ConfigLayer> = fc.record({
    bind: fc.constantFrom("", "a", "b"),
    replayOnJoin: fc.boolean(),
    retryMaxAttempts: fc.integer({ min: -1, max: 2 }),
    protocol: fc.integer({ min: -1, max: 2 }),
    startJoin: fc.array(fc.constantFrom("x", "y")),
    tags: fc.dictionary(fc.constantFrom("k", "l"), fc.string()).map((tags) => new Map(Object.entries(tags))),
  }, { requiredKeys: [] });
  // An absent option has the same effect as an empty text, or as a protocol that is not above 0.
  const known = (merged: ConfigLayer) =>
    Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== undefined && value !== ""));
  const bare = (merged: ConfigLayer) => {
    const fields = known(merged);
    if (!(fields["protocol"] as number > 0)) delete fields["protocol"];
    return fields;
  };
  await fc.assert(fc.property(layer, layer, layer, (a, b, c) => {
    deepEqual(bare(mergeLayers(mergeLayers(a, b), c)), bare(mergeLayers(a, mergeLayers(b, c))));
  }));
});
