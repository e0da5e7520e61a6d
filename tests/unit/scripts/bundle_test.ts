import { stop } from "esbuild";
import { scriptOf } from "../../../scripts/executable/bundle.ts";
import { deepEqual, rejects } from "../../support/assert.ts";

const PARTS = {
  "main.js": `globalThis.table = [() => import("./agent-1.js"), () => import("./services-2.js")];`,
  "agent-1.js": `export default () => import("./services-3.js");`,
  "services-2.js": `export default "the command";`,
  "services-3.js": `export default "the schema";`,
};

async function script(omitted: string[], parts = {}): Promise<string> {
  const directory = await Deno.makeTempDir();
  try {
    for (const [name, text] of Object.entries({ ...PARTS, ...parts })) {
      await Deno.writeTextFile(`${directory}/${name}`, text as string);
    }
    return await scriptOf(directory, omitted);
  } finally {
    await stop();
    await Deno.remove(directory, { recursive: true });
  }
}

// esbuild's process ends some time after `stop`.
const test = (name: string, fn: () => Promise<void>) =>
  Deno.test({ name, fn, sanitizeOps: false, sanitizeResources: false });

test("a script lacks an omitted command, and keeps another module with its name", async () => {
  const text = await script(["services"]);
  deepEqual([text.includes("the command"), text.includes("the schema")], [false, true]);
});

test("the build fails if a script can reach a module that it lacks", async () => {
  for (const load of [`import("./services-3.js")`, `import("node:dns")`, `import(globalThis.name)`]) {
    const main = `${PARTS["main.js"]} globalThis.load = () => ${load};`;
    await rejects(script(["services"], { "main.js": main }), /a script can reach a module that it lacks/);
  }
});

test("the build fails if the table has no row for an omitted command", async () => {
  await rejects(script(["force-leave"]), /has no import\("force-leave"\)/);
});
