import { stop } from "esbuild";
import { MODULE_REQUIRE, scriptOf } from "../../../scripts/build/executable/bundle.ts";
import { deepEqual, match, rejects } from "../../support/assert.ts";

const PARTS = {
  "brief.js": `globalThis.table = [() => import("./members-1.js")];`,
  "engine.js": `globalThis.table = [() => import("./agent-2.js")];`,
  "members-1.js": `export default ["the command", () => import("./schema-3.js")];`,
  "agent-2.js": `export default "the agent";`,
  "schema-3.js": `export default "the schema";`,
};

async function briefScript(parts = {}, onDemand?: RegExp): Promise<string> {
  const directory = await Deno.makeTempDir();
  try {
    for (const [name, text] of Object.entries({ ...PARTS, ...parts })) {
      await Deno.writeTextFile(`${directory}/${name}`, text as string);
    }
    return await scriptOf(directory, "brief.js", onDemand);
  } finally {
    await stop();
    await Deno.remove(directory, { recursive: true });
  }
}

// esbuild's process ends some time after `stop`.
const test = (name: string, fn: () => Promise<void>) =>
  Deno.test({ name, fn, sanitizeOps: false, sanitizeResources: false });

test("a bundled script contains everything that its entry point can load, and nothing from other entry points", async () => {
  const text = await briefScript();
  deepEqual(["the command", "the schema", "the agent"].map((each) => text.includes(each)), [
    true,
    true,
    false,
  ]);
});

test("a bundled script can omit lazily loaded modules, and fails with a clear error if it needs one", async () => {
  const text = await briefScript({}, /members/);
  deepEqual(text.includes("the schema"), false);
  const scope = {};
  new Function("globalThis", text)(scope);
  const [command, loadSchema] = (await scope.table[0]()).default;
  deepEqual(command, "the command");
  await rejects(loadSchema(), /needs a module that is missing from its bundle/);
});

test("the build fails if a script can reach a module that it lacks", async () => {
  for (const load of [`import("node:dns")`, `import(globalThis.name)`]) {
    const brief = `${PARTS["brief.js"]} globalThis.load = () => ${load};`;
    await rejects(briefScript({ "brief.js": brief }), /brief\.js imports a module that is not bundled/);
  }
});

Deno.test("the build recognizes how both Deno 2.4 and Deno 2.9 define require()", () => {
  for (const imported of ["createRequire", "createRequire as __deno_internal_createRequire"]) {
    const name = imported.split(" ").at(-1);
    match(
      `import { ${imported} } from "node:module";\nvar __require = ${name}(import.meta.url);\n`,
      MODULE_REQUIRE,
    );
  }
});
