import { parseEnvFile } from "../../../lib/app/env_file.ts";
import { editEnvFile } from "../../../lib/app/variables.ts";
import { attempt } from "../../../lib/base/attempt.ts";
import { deepEqual, equal, ok, throws } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const edit = (text: string, changes) =>
  editEnvFile(new TextEncoder().encode(text), new Map(Object.entries(changes)));

const EDITS = [
  [
    "keeps comments, spacing and export",
    "# top\n\n export A = 1  # why\nB=2\n",
    { A: "x" },
    "# top\n\n export A = 'x'  # why\nB=2\n",
  ],
  ["replaces a value of several lines", 'A="1\nB=#" # why\nB=2\n', { A: "x" }, "A='x' # why\nB=2\n"],
  ["ignores a name inside another value", "A='1\nB=2'\n", { B: "x" }, "A='1\nB=2'\nB='x'\n"],
  ["replaces every definition", "A=1\nAA=2\nA=\n", { A: "x" }, "A='x'\nAA=2\nA='x'\n"],
  ["removes every definition", "A='1\n2' # why\nB=2\nA=3", { A: undefined }, "B=2\n"],
  ["appends after a last line without a line ending", "# end", { A: "" }, "# end\nA=''\n"],
  ["starts an empty file", "", { A: "it's $&" }, 'A="it\'s $&" # serf: literal\n'],
  ["adds no comment to a value that needs none", "", { A: "it's\r" }, 'A="it\'s\\r"\n'],
  ["converts a file from Windows", "\ufeffA=1\r\nB=2\r\n", { A: "x" }, "A='x'\nB=2\n"],
];

for (const [title, before, changes, after] of EDITS) {
  Deno.test(`editEnvFile() ${title}`, () =>
    equal(new TextDecoder().decode(edit(before, changes).bytes), after));
}

Deno.test("editEnvFile() reports only the variables that really change", () => {
  deepEqual(edit("A=1\nB=2\nC=3\n", { A: "1", B: "x", C: undefined, D: undefined }).changed, ["B", "C"]);
});

Deno.test("editEnvFile() refuses binary values and oversized files, without quoting the value", () => {
  for (const value of ["s3cret\0", "s3cret\udc80", "s3cret'\"`#"]) {
    throws(() => edit("", { A: value }), /^(?!.*s3cret).*The value of A cannot be written/);
  }
  throws(() => edit("", { A: "x".repeat(128 * 1024) }), /longer than 128 KiB/);
});

Deno.test("editEnvFile() stores any value unchanged or refuses it, and never changes another variable", async () => {
  const part = fc.constantFrom("'", '"', "`", "\\", "\\n", "\r", "\n", " ", "#", "$A", "x", "\u2028", "\nB=");
  let storedCount = 0;
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 6 }), (parts) => {
      const value = parts.join("");
      const edited = attempt(() => edit('A=\'1\'# it\'s "old"\nB="2"\n', { A: value, C: value }));
      if (edited === undefined) return;
      storedCount++;
      deepEqual(Object.fromEntries(parseEnvFile(edited.bytes)), { A: value, B: "2", C: value });
    }),
    { numRuns: 500 },
  );
  ok(storedCount > 400, `${storedCount}`);
});
