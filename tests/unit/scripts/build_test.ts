/** How a build handles a failed optional step, a blocked download, and an existing executable. */
import {
  removeRecord,
  reusableBuild,
  warningsOf,
  writeRecord,
} from "../../../scripts/build/executable/build_record.ts";
import { downloadFailure } from "../../../scripts/build/executable/compile.ts";
import { applyOptionalSteps } from "../../../scripts/build/executable/optional_steps.ts";
import { checkDenoVersion } from "../../../scripts/build/executable/parts.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";

/** Applies steps whose names say how they fail. @returns the executable's content, followed by the warnings. */
async function buildWith(names: string[], isStrict = false): Promise<string[]> {
  let content = "plain";
  const failIf = (text: string, word: string) =>
    text.includes(word) ? Promise.reject(new Error(`it ${word}`)) : Promise.resolve();
  const executable = {
    write: (recipe: string) => failIf(content = recipe, "miscompiles"),
    check: () => failIf(content, "crashes"),
  };
  const steps = names.map((name) => ({
    failure: "lost",
    effect: "it is slow",
    improve: (recipe: string) => failIf(name, "throws").then(() => `${recipe} ${name}`),
  }));
  const warnings = await applyOptionalSteps(executable, content, steps, isStrict);
  return [content, ...warnings];
}

Deno.test("a failed optional step is undone with a warning, and stops only a strict build", async () => {
  deepEqual(await buildWith(["a", "b"], true), ["plain a b"]);
  for (const failure of ["throws", "miscompiles", "crashes"]) {
    const message = `lost, so it is slow. Cause: it ${failure}`;
    deepEqual(await buildWith(["a", failure]), ["plain a", message]);
    deepEqual(await buildWith([failure, "b"]), ["plain b", message]);
    await rejects(buildWith(["a", failure], true), { name: "BuildError", message: `lost: it ${failure}` });
  }
});

Deno.test("a build is reused with its warnings, unless it is stale, unfinished or ruled out by a flag", async () => {
  const directory = await Deno.makeTempDir();
  const file = `${directory}/serf`;
  const reuse = async (policy = {}, sourceMs = 0) => {
    const record = await reusableBuild(file, sourceMs, { mayFallBack: true, isStrict: false, ...policy });
    return record && warningsOf(record).join();
  };
  try {
    await Deno.writeTextFile(file, "");
    await writeRecord(file, { failedSteps: [] });
    equal(await reuse({ mayFallBack: false, isStrict: true }), "");
    equal(await reuse({}, Infinity), undefined);

    await writeRecord(file, { fallbackCause: "proxy said no", failedSteps: [] });
    match(await reuse({ isStrict: true }), /fallback runtime[^]*proxy said no[^]*--no-fallback/);
    equal(await reuse({ mayFallBack: false }), undefined);

    await writeRecord(file, { failedSteps: ["no cache"] });
    equal(await reuse({ mayFallBack: false }), "no cache");
    equal(await reuse({ isStrict: true }), undefined);

    await removeRecord(file);
    equal(await reuse(), undefined);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("downloadFailure() extracts the cause of a failed download, and ignores other errors", () => {
  const failureOf = (...causes: string[]) => {
    const chain = causes.map((cause, i) => `    ${i}: ${cause}\n`).join("");
    return downloadFailure(`error: Writing\n\nCaused by:\n${chain}\nStack backtrace:\n   0: <unknown>\n`);
  };
  const setup = "Setting up base binary.";
  const blocked = "error sending request for url (https://example.com/denort-x.zip): unsuccessful tunnel";
  equal(failureOf(setup, blocked, "unsuccessful tunnel"), blocked);
  equal(failureOf(setup, "error reading a body", "end of file"), "error reading a body: end of file");
  equal(failureOf("Could not find denort at '/opt/denort-2'"), undefined);
  equal(failureOf("No space left on device"), undefined);
});

Deno.test("the build names the Deno version that it needs", () => {
  for (const version of ["1.46.3", "2.3.7"]) throws(() => checkDenoVersion(version), /Deno 2\.4 or newer/);
  for (const version of ["2.4.0", "2.10.1", "3.0.0+abc"]) checkDenoVersion(version);
});

Deno.test("the install guide never builds with the fallback runtime", async () => {
  const page = await Deno.readTextFile(`${ROOT}/docs/install.md`);
  for (const command of page.match(/task (?:build|release)\b[^`\n]*/g)!) {
    ok(command.includes("--no-fallback"), command);
  }
});
