/** How a build handles a failed optional step, a blocked download, and an existing executable. */
import { parseBuildArguments } from "../../../scripts/build/build_arguments.ts";
import {
  removeRecord,
  reusableBuild,
  warningsOf,
  writeRecord,
} from "../../../scripts/build/executable/build_record.ts";
import { downloadFailure } from "../../../scripts/build/executable/compile.ts";
import { removeDenoWrapper, writeDenoWrapper } from "../../../scripts/build/executable/deno_wrapper.ts";
import { applyOptionalSteps } from "../../../scripts/build/executable/optional_steps.ts";
import { checkDenoVersion } from "../../../scripts/build/executable/parts.ts";
import { measuredSerf } from "../../../scripts/measure/measured_serf.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";
import { inFolder } from "../../support/installation.ts";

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
    const record = await reusableBuild(file, sourceMs, { ...parseBuildArguments([]), ...policy });
    return record && warningsOf(record).join();
  };
  try {
    await Deno.writeTextFile(file, "");
    await writeRecord(file, { kind: "dynamic", failedSteps: [] });
    equal(await reuse({ mayFallBack: false, isStrict: true }), "");
    equal(await reuse({}, Infinity), undefined);

    await writeRecord(file, { kind: "dynamic", fallbackCause: "proxy said no", failedSteps: [] });
    match(await reuse({ isStrict: true }), /fallback runtime[^]*proxy said no[^]*--no-fallback/);
    equal(await reuse({ mayFallBack: false }), undefined);

    await writeRecord(file, { kind: "dynamic", failedSteps: ["no cache"] });
    equal(await reuse({ mayFallBack: false }), "no cache");
    equal(await reuse({ isStrict: true }), undefined);

    await removeRecord(file);
    equal(await reuse(), undefined);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("--if-needed reuses only the requested kind of build, and never a script that was moved", () =>
  inFolder(async (folder) => {
    const flags = {
      dynamic: "--if-needed",
      static: "--static",
      script: "--run-with-deno",
      any: "--any-kind",
    };
    const reusedFor = async (file: string) => {
      const kinds = [];
      for (const [kind, flag] of Object.entries(flags)) {
        if (await reusableBuild(file, 0, parseBuildArguments([flag]))) kinds.push(kind);
      }
      return kinds;
    };
    await Deno.mkdir(`${folder}/old`);
    await writeDenoWrapper({ entry: `${ROOT}/main.ts`, included: [] }, `${folder}/old/serf`);
    for (const kind of ["dynamic", "static", "script"]) {
      await writeRecord(`${folder}/old/serf`, { kind, fallbackCause: "no network", failedSteps: [] });
      deepEqual(await reusedFor(`${folder}/old/serf`), [kind, "any"]);
    }
    await Deno.rename(`${folder}/old`, `${folder}/new`);
    deepEqual(await reusedFor(`${folder}/new/serf`), []);

    await Deno.writeTextFile(`${folder}/new/mine`, "#!/bin/bash\n");
    for (const name of ["serf", "mine"]) await removeDenoWrapper(`${folder}/new/${name}`);
    deepEqual(Array.from(Deno.readDirSync(`${folder}/new`), ({ name }) => name).sort(), [
      ".serf-build.json",
      "mine",
      "serf.files",
    ]);
  }));

Deno.test("a build has only one kind, and a static build for all targets covers only Linux", () => {
  throws(
    () => parseBuildArguments(["--static", "--run-with-deno"]),
    /--static cannot be used with --run-with-deno/,
  );
  const { targets } = parseBuildArguments(["--static", "--target", "all"]);
  deepEqual(targets, ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"]);
});

Deno.test("the measuring tools accept a script only in SERF_BINARY", () =>
  inFolder(async (root) => {
    const file = `${root}/dist/serf`;
    await Deno.mkdir(`${root}/dist`);
    await Deno.writeTextFile(file, "\x7fELF");
    equal(measuredSerf(root, ""), file);
    throws(() => measuredSerf(root, `${file}-typo`), /Correct or unset SERF_BINARY/);
    await Deno.writeTextFile(file, "#!/bin/bash");
    throws(() => measuredSerf(root, ""), /is a script.* Run 'deno task build'/);
    equal(measuredSerf(root, file), file);
  }));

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

Deno.test("the install guides never build with the fallback runtime", async () => {
  for (const name of ["install-by-hand", "containers"]) {
    const page = await Deno.readTextFile(`${ROOT}/docs/${name}.md`);
    for (const command of page.match(/task (?:build|release)\b[^`\n]*/g)!) {
      ok(command.includes("--no-fallback"), command);
    }
  }
});
