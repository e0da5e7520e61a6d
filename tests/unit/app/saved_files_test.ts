/** `.env` and the Procfile, as people save them. */
import { parseEnvFile } from "../../../lib/app/env_file.ts";
import { parseProcfile } from "../../../lib/app/procfile.ts";
import { deepEqual, equal, ok, throws } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const variables = (text: string) => Object.fromEntries(parseEnvFile(bytes(text)));
const commands = (text: string) => Object.fromEntries(parseProcfile(bytes(text)));

const ENV = `# a comment
export PLAIN=a b
  SPACED = x  # a comment
EMPTY=
COMMENTED= # nothing
SINGLE='a#b $HOME \\n "x"'
DOUBLE="one\\ntwo # 'x'" # a comment
PATH_OF_WINDOWS='C:\\dir\\'
URL=postgres://u:p=q@db/x?a=b\\c
KEY="-----BEGIN KEY-----
AB=

# CD
-----END KEY-----"
TWICE=1
TWICE=2
LAST=caf\u00e9`;

const VARIABLES = {
  PLAIN: "a b",
  SPACED: "x",
  EMPTY: "",
  COMMENTED: "",
  SINGLE: 'a#b $HOME \\n "x"',
  DOUBLE: "one\ntwo # 'x'",
  PATH_OF_WINDOWS: "C:\\dir\\",
  URL: "postgres://u:p=q@db/x?a=b\\c",
  KEY: "-----BEGIN KEY-----\nAB=\n\n# CD\n-----END KEY-----",
  TWICE: "2",
  LAST: "caf\u00e9",
};

Deno.test(".env can have export, comments, quotes, backslashes and values of several lines", () => {
  deepEqual(variables(ENV), VARIABLES);
  deepEqual(variables(""), {});
});

Deno.test(".env can have CRLF, a byte order mark, or UTF-16 in either byte order", () => {
  const saved = `\ufeff${ENV.replaceAll("\n", "\r\n")}\r\n`;
  deepEqual(variables(saved), VARIABLES);
  const utf16 = new Uint8Array(Uint16Array.from(saved, (char) => char.charCodeAt(0)).buffer);
  deepEqual(Object.fromEntries(parseEnvFile(utf16)), VARIABLES);
  const bigEndian = utf16.map((_, index) => utf16[index ^ 1]);
  deepEqual(Object.fromEntries(parseEnvFile(bigEndian)), VARIABLES);
});

Deno.test("an error in .env gives the line number, but never the line's contents", () => {
  const faults = [
    ["hunter2", /expected NAME=VALUE/],
    ["a.b=hunter2", /expected NAME=VALUE/],
    ["$(hunter2)=x", /expected NAME=VALUE/],
    ["A: hunter2", /expected NAME=VALUE/],
    ['A="hunter2', /close the quote/],
    ["A='hunter2'x", /close the quote/],
    ['A="hunter\\"2"', /close the quote/],
    ["A=hunter2#3", /quote a value that contains '#'/],
    ["A=#hunter2", /quote a value that contains '#'/],
    ["A=hunter2\0", /not valid text/],
  ];
  for (const [line, advice] of faults) {
    throws(() => variables(`KEY="a\nb"\n\n${line}\nB="c"\n`), ({ message }) => {
      ok(
        message.startsWith(".env, line 4: ") && advice.test(message) && !message.includes("hunter"),
        message,
      );
      return true;
    }, line);
  }
  throws(() => parseEnvFile(Uint8Array.of(...bytes("A=1\nB=caf"), 0xe9)), /line 2: not valid text/);
});

Deno.test("any single-quoted value in .env is read unchanged", async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a #"`\\$=\n\tn\u00e9') });
  await fc.assert(
    fc.property(text, text, (a, b) => deepEqual(variables(`A='${a}'\nB='${b}'\n`), { A: a, B: b })),
  );
});

Deno.test("a value of the largest size is read", () => {
  equal(variables(`A="${"x".repeat(131_000)}"`).A.length, 131_000);
  throws(() => variables(`A="${'\\"x'.repeat(43_000)}`), /line 1: close the quote/);
});

Deno.test("a Procfile can have CRLF, a byte order mark and comments, and its commands stay as they are", () => {
  deepEqual(commands("\ufeffweb: run -b :$PORT '#1' \r\n\r\n # no\r\nwork_2:a: b\r\nbuild : make"), {
    web: "run -b :$PORT '#1'",
    work_2: "a: b",
    build: "make",
  });
});

Deno.test("an error in a Procfile gives the line number", () => {
  for (const line of ["run it", "worker:", "../../x: run", ".env: run", "a b: run"]) {
    throws(() => commands(`web: a\n\n${line}\n`), {
      message: "Procfile, line 3: expected NAME: COMMAND on one line",
    });
  }
  throws(() => commands("web: a\nweb: b"), /line 2: web is defined twice/);
});

Deno.test("an error in a Procfile names the invisible character that causes it", () => {
  const noBreak = "a no-break space (U+00A0). Replace it with an ordinary space";
  const color = "a color code or another escape sequence (U+001B). Remove it";
  for (
    const [line, found] of [
      ["web:\u00a0run", noBreak],
      ["web: \u00a0run", noBreak],
      ["web\u00a0: run", noBreak],
      ["web:\u202frun", "a special space (U+202F). Replace it with an ordinary space"],
      ["\x1b[32mweb\x1b[0m: run", color],
      ["web\x1b[0m: run", color],
      ["w\u200beb: run", "an invisible character (U+200B). Remove it"],
      ["\u{e0001}web: run", "an invisible character (U+E0001). Remove it"],
    ]
  ) throws(() => commands(line), { message: `Procfile, line 1: expected NAME: COMMAND, but found ${found}` });
  for (const line of ["run it\u00a0now", "caf\u00e9: run"]) {
    throws(() => commands(line), /COMMAND on one line$/);
  }
  deepEqual(commands("web: echo \x1b[1ma\u00a0b"), { web: "echo \x1b[1ma\u00a0b" });
});
