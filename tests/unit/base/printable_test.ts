import { equal } from "../../support/assert.ts";
import { printableLine, printableLines, printableText } from "../../../lib/base/printable.ts";

Deno.test("printableLine() escapes control characters in Go's form", () => {
  equal(printableLine("a\nb\r\t\x07\0"), "a\\nb\\r\\t\\a\\x00");
  equal(printableLine("\x1b[2K\x7f\x9b"), "\\x1b[2K\\x7f\\u009b");
  equal(printableLine("\u2028\u2029\u202a\u202e\u2066\u2069"), "\\u2028\\u2029\\u202a\\u202e\\u2066\\u2069");
  equal(printableLine("\udc9b\udcff\ud800"), "\\x9b\\xff\\ud800");
});

Deno.test("printableLine() escapes invisible characters, so that no name looks like another one", () => {
  equal(
    printableLine("m\u200ba\u2060\ufeff\u00ad\u034f\u061c"),
    "m\\u200ba\\u2060\\ufeff\\u00ad\\u034f\\u061c",
  );
  equal(printableLine("a\u200c\u200d\ufe0f"), "a\\u200c\\u200d\\ufe0f");
  equal(printableLine("db\u2800"), "db\\u2800");
  equal(printableLine("a\u3164\u{e0041}"), "a\\u3164\\U000e0041");
});

Deno.test("printableLine() keeps ordinary text of all languages unchanged", () => {
  for (
    const text of [
      "",
      "web-1",
      "C:\\n",
      '"',
      "\u6570\u636e\u5e93",
      "\u05d3\u05d1",
      "\u{1f469}\u200d\u{1f4bb}",
      "\u{1f469}\u200d\u2764\ufe0f\u200d\u{1f468}",
      "\u25b6\ufe0f \u2b06\ufe0f \u2139\ufe0f 1\ufe0f\u20e3",
      "\u0646\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645",
      "\u00e9\u00a0x",
    ]
  ) {
    equal(printableLine(text), text);
  }
});

Deno.test("printableText() keeps newlines and tabs", () => {
  equal(printableText("1 error occurred:\n\t* x\x1b\n\n"), "1 error occurred:\n\t* x\\x1b\n\n");
});

Deno.test("printableLines() begins each line after the first with exactly one tab", () => {
  equal(printableLines("a\nb\n\tc\n\nd\r\n"), "a\n\tb\n\tc\n\n\td\\r\n");
  equal(printableLines("\nb"), "\n\tb");
  equal(printableLines(printableLines("a\nb\n\n")), "a\n\tb\n\n");
});
