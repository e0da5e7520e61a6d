import { deepEqual, equal } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import {
  announcesExtensions,
  decodeTags,
  encodeMeta,
  encodeTags,
  extensionLevelOf,
  hasSameTags,
} from "../../../../lib/serf/members/tags.ts";
import { fromHex, toHex } from "../../../golden/sample.ts";
import { unicodeText } from "../../../support/unicode_text.ts";
import { makeNode } from "../../../support/fakes/serf.ts";

const decode = (hex: string) => Object.fromEntries(decodeTags(fromHex(hex)));
const encode = (tags: Record<string, string>, protocol = 5) =>
  toHex(encodeTags(new Map(Object.entries(tags)), protocol));

Deno.test("encodeTags() writes the marker byte 0xff, followed by a map sorted by key", () => {
  equal(encode({}), "ff80");
  equal(encode({ role: "web", dc: "eu" }), "ff82a26463a26575a4726f6c65a3776562");
  equal(encode({ dc: "eu", role: "web" }, 3), encode({ role: "web", dc: "eu" }));
  // The order in UTF-8, which differs from that in UTF-16.
  const keys = [...decodeTags(encodeTags(new Map([["\u{1f600}", "1"], ["\uff5e", "2"]]), 5)).keys()];
  deepEqual(keys, ["\uff5e", "\u{1f600}"]);
});

Deno.test("encodeTags() writes only the role in protocol 2", () => {
  equal(encode({ role: "web", dc: "eu" }, 2), "776562");
  equal(encode({ dc: "eu" }, 2), "");
});

Deno.test("decodeTags() treats metadata that does not start with 0xff as the role, even if it is empty", () => {
  deepEqual(decode("776562"), { role: "web" });
  deepEqual(decode(""), { role: "" });
  deepEqual(decode("81a161a162"), { role: "\udc81\udca1a\udca1b" });
});

Deno.test("decodeTags() returns the tags before an error", () => {
  deepEqual(decode("ff80"), {});
  deepEqual(decode("ffc0"), {});
  deepEqual(decode("ff"), {});
  deepEqual(decode("ff90"), {});
  deepEqual(decode("ff82a161a162"), { a: "b" });
  deepEqual(decode("ffdfffffffffa161a162"), { a: "b" });
  deepEqual(decode("ff82a161a162c40163a164"), { a: "b" });
  deepEqual(decode("ff82a161a162a163c40164"), { a: "b" });
  deepEqual(decode("ff82a161a162a1"), { a: "b" });
  deepEqual(decode("ff82a161a162a161a163"), { a: "c" });
  // Bytes after the last pair are ignored.
  deepEqual(decode("ff81a161a162a163a164"), { a: "b" });
});

Deno.test("tags are unchanged after encoding and decoding", async () => {
  const text = unicodeText(40);
  await fc.assert(fc.property(fc.array(fc.tuple(text, text), { maxLength: 30 }), (pairs) => {
    const tags = new Map(pairs);
    const again = decodeTags(encodeTags(tags, 5));
    equal(again.size, tags.size);
    for (const [key, value] of tags) equal(again.get(key), value);
  }));
});

Deno.test("announcesExtensions() finds the extension level only after a complete map of tags", () => {
  const announces = (hex: string) => announcesExtensions(makeNode("a", "127.0.0.1", 7946, fromHex(hex)));
  equal(toHex(encodeMeta(new Map(), 5)), "ff800390");
  for (const hex of ["ff8001", "ff81a161a16201", "ff800200"]) equal(announces(hex), true, hex);
  for (const hex of ["", "01", "ff", "ff80", "ff8000", "ff81a161a101", "ff82a161a16201", "77656201"]) {
    equal(announces(hex), false, hex);
  }
});

Deno.test("announcesExtensions() falls back on the protocol versions only if the tags leave no room for the extension level", () => {
  for (const [bytes, pMin, expected] of [[512, 2, true], [512, 1, false], [511, 2, false]] as const) {
    const { meta, versions } = makeNode(
      "a",
      "127.0.0.1",
      7946,
      encodeTags(new Map([["k", "v".repeat(bytes - 7)]]), 5),
    );
    equal(
      announcesExtensions({ meta, versions: { ...versions, pMin } }),
      expected,
      `${bytes} bytes, ${pMin}`,
    );
  }
});

Deno.test("encodeMeta() adds the extension level from protocol 3 on, if the tags leave room for it", () => {
  const role = new Map([["role", "web"]]);
  equal(toHex(encodeMeta(role, 2)), "776562");
  equal(extensionLevelOf(encodeMeta(role, 3)), 3);
  for (const [bytes, level] of [[511, 3], [512, 0]] as const) {
    const meta = encodeMeta(new Map([["k", "v".repeat(bytes - 7)]]), 5);
    deepEqual([meta.length, extensionLevelOf(meta)], [512, level]);
  }
});

Deno.test("a protocol 2 role is never mistaken for an announcement of extensions", () => {
  equal(extensionLevelOf(fromHex("778003")), 0);
  const { meta, versions } = makeNode("a", "127.0.0.1", 7946, new Uint8Array(512).fill(0x77));
  equal(announcesExtensions({ meta, versions: { ...versions, pMin: 2 } }), false);
});

Deno.test("hasSameTags() ignores what follows the tags, and compares malformed tags byte for byte", () => {
  const isSame = (a: string, b: string) => hasSameTags(fromHex(a), fromHex(b));
  equal(isSame("ff81a161a16202", "ff81a161a1620390"), true);
  equal(isSame("ff81a161a16203", "ff81a161a16303"), false);
  equal(isSame("ff82a161a162", "ff82a161a163"), false);
});
