/** A `.env` or Procfile that was written for another program is read as intended, or refused. */
import { encodeBase64 } from "../../../lib/base/base64.ts";
import { doubtsAbout } from "../../../lib/app/env_doubts.ts";
import { parseEnvFile } from "../../../lib/app/env_file.ts";
import { editEnvFile } from "../../../lib/app/variables.ts";
import { attempt } from "../../../lib/base/attempt.ts";
import { deepEqual, equal, match, ok, throws } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";
import { testHost } from "./step_host.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const variables = (text: string) => Object.fromEntries(parseEnvFile(bytes(text), "/data"));
const edit = (text: string, changes) =>
  new TextDecoder().decode(editEnvFile(bytes(text), new Map(Object.entries(changes))).bytes);

const FIRST_LINE = "Zm9vYmFyhunter2+YmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFy";
const WRAPPED = `KEY=${FIRST_LINE}\nhunterYmF6cXV4Zm9vYmFg==\n`;

const MISREAD = [
  [WRAPPED, /rest of the value above\. Join the two lines/],
  [`KEY=base64:${FIRST_LINE}\nYmE=`, /rest of the value above/],
  ["KEY=\nhunterYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6c=", /rest of the value above/],
  ["\nS=$(hunter rand -hex 32)", /commands are not run\. Write out the value, or use single quotes/],
  ['\nS="a$(hunter)"', /commands are not run/],
  ["\nS=`hunter rand -hex 32`", /commands are not run/],
  ['\nS="`hunter`"', /commands are not run/],
  ["\nS=`hunter -e \"require('crypto')\"`", /commands are not run.* # serf: literal/],
  ["\nP=${hunter}", /only a plain \$\{NAME\} is expanded.* or use single quotes/],
  ["\nP=${hunter}\nhunter=1", /only a plain \$\{NAME\} is expanded/],
  ["hunter=1\nP=${hunter:-x}", /only a plain \$\{NAME\} is expanded/],
  ["hunter=1\nP=$${hunter}", /only a plain \$\{NAME\} is expanded/],
  ...["${hunter%/}", "${hunter:0:7}", '"${#hunter}"', "${hunter^^}", "${1}", "${hunter}${", "${hunter"]
    .map((value) => [`hunter=1\nP=${value}`, /only a plain \$\{NAME\} is expanded/]),
  ["PORT=3000\nURL=hunter:${PORT}", /except PORT/],
  ["hunter=1\nP=$hunter", /\$NAME is not expanded/],
  ["\nPATH=hunter:$PATH", /\$NAME is not expanded/],
  ["\nDB=$DATA_DIR/hunter", /\$NAME is not expanded/],
  ...['"hunter\\$fox"', '"hunter\\\\fox"', '"hunter\\\\nora"', '"C:\\temp\\hunter"', "hunter\\$fox"]
    .map((value) => [`\nP=${value}`, /loaders disagree .* use single quotes/]),
  ...["PWD", "IFS", "RANDOM", "OLDPWD", "_"].map((name) => [`\n${name}='hunter'`, /shell overwrites/]),
];

testHost("a rollout refuses a line that would be misread, and does not quote it", async (host) => {
  const version = await host.pack("v1");
  for (const [env, message] of MISREAD) {
    await Deno.writeTextFile(`${version.directory}/.env`, env);
    const output = await host.refusal(version);
    match(output, /^\.env, line 2: (?!.*hunter).{1,170}\n$/, env);
    match(output, message, env);
  }
  deepEqual(await host.takeLog(), []);
});

Deno.test("passwords, empty variables and literal values stay valid", () => {
  for (
    const text of [
      "A=1\nEMPTY=\nAPI=",
      `A=${"0f".repeat(32)}\nAPI=`,
      `A=${FIRST_LINE}\nVERSION=\nB=${FIRST_LINE}\nAPI=''\nC=${FIRST_LINE}\n\nAPI=`,
      `A=${FIRST_LINE}\nAPI_KEY=\nB=${FIRST_LINE}\nMAILGUN_KEY=`,
      "A=\nSOME_VERY_LONG_NAME_OF_A=\nB=",
      "A=pa$$word\nB=$2b$12$abc\nC=a$(b\nD=a$ {\nE=$HOME\nF=a`b\nG=$",
      'A="one\\ntwo"\nB="^\\d+\\.$"\nC=CORP\\nora',
      "A='$(id) ${B} $A \\\\ `id`'",
      'A=`{"name": "it\'s"}`',
      "UID=1000\nDB_PWD=1\nPORT=${PORT:-3000}",
    ]
  ) deepEqual(doubtsAbout(text), [], text);
  equal(doubtsAbout("UID=1000", true).length, 1);
});

Deno.test("wrapped base64 of any length is never read as two variables", async () => {
  await fc.assert(fc.property(
    fc.uint8Array({ minLength: 58, maxLength: 160 }),
    fc.constantFrom(/.{1,64}/g, /.{1,76}/g),
    (noise, line) => {
      const secret = encodeBase64(noise.map((byte, at) => byte ^ at * 37));
      const text = `KEY=${secret.match(line).join("\n")}\n`;
      ok(attempt(() => doubtsAbout(text).length) !== 0, text);
    },
  ));
});

Deno.test("${NAME} is expanded for an earlier variable and DATA_DIR, except in single quotes", () => {
  deepEqual(
    variables("A='$& ${B}'\nB=\"${A}!\"\nC=${DATA_DIR}/db\nD='${A}'\nA=${A}2\nDATA_DIR=/srv\nE=${DATA_DIR}"),
    { A: "$& ${B}2", B: "$& ${B}!", C: "/data/db", D: "${A}", DATA_DIR: "/srv", E: "/srv" },
  );
  throws(() => variables(`A=x\n${"A=${A}${A}\n".repeat(40)}`), /line \d+: the expanded values are too long/);
});

testHost("a variable is refused if it expands to more than a process can receive", async (host) => {
  const half = "\u00e9".repeat(32_767);
  const withSuffix = (suffix: string) =>
    host.pack("v1", { env: `A=${half}\nB=\${A}\${A}${suffix}`, procfile: "web: printenv B | wc -c" });
  match(
    await host.refusal(await withSuffix("xx")),
    /^\.env, line 2: the expanded variable exceeds .* 128 KiB/,
  );
  await host.deploy(await withSuffix("x"));
  equal(await host.runWeb(), "131070");
});

testHost("an old line blocks no rotation, rollback or catch-up", async (host) => {
  const procfile = "web: printenv DB S\nworker: true \\\n";
  const env = `${WRAPPED}S=$(date)\nPWD=x\nDB=\${DATA_DIR}/\${GONE}\nP=a$NEW\nTOKEN=1\n`;
  const pack = (label, text, lines = procfile) => host.pack(label, { env: text, procfile: lines });
  await host.deploy(await pack("v0", "A=1", "web: x"));
  const first = await host.deploy(await pack("v1", env), "catch-up");
  match(first, /line 3: commands are not run.*\nChanged in \.env: KEY, S, /);
  await host.deploy(await pack("v2", edit(env, { TOKEN: "2", NEW: "1" })));
  equal(await host.runWeb(), `${host.root}/data/\${GONE}\n$(date)`);

  const changed = await pack("v3", env.replace("date", "uuidgen"), `${procfile}release: a \\\n  db:migrate`);
  match(await host.refusal(changed), /^\.env, line 3: commands are not run/);
  await host.deploy(changed, "rollback");
  const fixed = await host.deploy(await pack("v4", "KEY=1"));
  ok(!(first + fixed).includes("hunter"), fixed);
});

testHost("an old line is refused once the variable that it refers to is gone", async (host) => {
  const env = "APP=shop\nMAIL=${APP}\n";
  await host.deploy(await host.pack("v1", { env }));
  match(
    await host.refusal(await host.pack("v1", { env: "MAIL=${APP}\n" })),
    /^\.env, line 1: only a plain \$\{NAME\}/,
  );
  throws(() => edit(env, { APP: undefined }), /The value of MAIL refers to a variable that would be removed/);
  equal(edit(env, { APP: undefined, MAIL: "${APP}" }), "MAIL='${APP}'\n");
});

testHost("a rollout refuses a Procfile line that ends with a backslash", async (host) => {
  for (const next of ["  db:migrate", "  --force"]) {
    match(
      await host.refusal(await host.pack("v1", { procfile: `web: x\nrelease: ./task \\\n${next}` })),
      /^Procfile, line 2: a backslash cannot continue a command\. Put it on one line/,
    );
  }
  await host.deploy(await host.pack("v1", { procfile: "# \\\nweb: echo a\\\\" }));
});

Deno.test("what serf app env writes is neither expanded nor refused", async () => {
  const part = fc.constantFrom("'", '"', "`", "\\", "\\n", "\r", "id ", "$B", "${B}", "$(id)", "${X}");
  let storedCount = 0;
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 5 }), (parts) => {
      const value = parts.join("");
      const text = attempt(() => edit("B=2\nA=1 # why\n", { A: value, C: value }));
      if (text === undefined) return ok(value.includes("'") || value.includes("\r"), value);
      storedCount++;
      deepEqual([variables(text), doubtsAbout(text)], [{ B: "2", A: value, C: value }, []]);
      equal(edit(text, { A: "x", C: undefined }), "B=2\nA='x' # why\n");
    }),
    { numRuns: 1_000 },
  );
  ok(storedCount > 900, `${storedCount}`);
  for (const value of ["it's ${B}", 'id "it\'s" $(id)', 'it\'s `id` "${B}"']) {
    equal(variables(edit("B=2\n", { A: value })).A, value);
  }
});
