import { equal } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";
import { decodeText, encodeText, encodeTextInto } from "../../../lib/wire/text.ts";
import { fromHex, toHex } from "../../golden/sample.ts";
import { unicodeText } from "../../support/unicode_text.ts";

const decode = (bytes: Uint8Array) => decodeText(bytes, 0, bytes.length);

Deno.test("decodeText() equals TextDecoder for valid UTF-8, and keeps a byte order mark", async () => {
  await fc.assert(fc.property(unicodeText(100), (text) => {
    equal(decode(new TextEncoder().encode(text)), text);
    equal(toHex(encodeText(text)), toHex(new TextEncoder().encode(text)));
  }));
  equal(decode(fromHex("efbbbf61")), "\ufeffa");
});

Deno.test("decodeText() returns a string for any bytes, and encodeText() returns the same bytes", async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 80 }),
      (bytes) => equal(toHex(encodeText(decode(bytes))), toHex(bytes)),
    ),
    { numRuns: 500 },
  );
  // Invalid UTF-8: overlong, a surrogate, too large, cut off, or a single continuation byte.
  for (
    const hex of ["c080", "e08080", "eda080", "f4908080", "f08080", "e282", "80", "c3", "ff61fe", "f7bfbfbf"]
  ) {
    const text = decode(fromHex(hex));
    equal(toHex(encodeText(text)), hex);
    equal(text.isWellFormed(), false);
  }
  equal(decode(fromHex("61ffc3a9")), "a\udcff\u00e9");
});

Deno.test("decodeText() decodes the valid parts of invalid text, for every length of sequence", () => {
  const text = "a\u007f\u0080\u07ff\u0800\ud7ff\ue000\uffff\u{10000}\u{1f600}\u{10ffff}";
  const bytes = new TextEncoder().encode(text);
  equal(decode(Uint8Array.of(...bytes, 0xff, ...bytes)), `${text}\udcff${text}`);
  const long = new Uint8Array(20_001).fill(0x78).with(10_000, 0x80);
  equal(decode(long), "x".repeat(10_000) + "\udc80" + "x".repeat(10_000));
});

Deno.test("decodeText() calls TextDecoder only once for invalid text, because peers can send it", () => {
  const original = TextDecoder.prototype.decode;
  let calls = 0;
  TextDecoder.prototype.decode = function (...args) {
    calls++;
    return original.apply(this, args);
  };
  try {
    decode(new Uint8Array(60_000).fill(0x61).with(0, 0xff));
  } finally {
    TextDecoder.prototype.decode = original;
  }
  equal(calls, 1);
});

Deno.test("encodeText() replaces a lone surrogate that does not represent a byte", () => {
  equal(toHex(encodeText("a\ud800b")), "61efbfbd62");
  equal(toHex(encodeText("\udc7f\udd00")), "efbfbdefbfbd");
});

Deno.test("decodeText() returns the right string even when its cache of interned strings overflows", () => {
  // More names than the table has slots, so that the table grows and names displace each other.
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 10_000; i++) {
      const name = `node-${i}`;
      equal(decode(new TextEncoder().encode(name)), name);
    }
  }
  for (const length of [63, 64, 65, 1000]) {
    equal(decode(new Uint8Array(length).fill(0x78)), "x".repeat(length));
  }
});

Deno.test("encodeTextInto() writes only at its offset", () => {
  const target = new Uint8Array(12).fill(0xee);
  equal(encodeTextInto("ab\u00e9", target, 2), 4);
  equal(toHex(target), "eeee6162c3a9eeeeeeeeeeee");
});
