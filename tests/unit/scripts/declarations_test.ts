import { deepEqual, match, rejects } from "../../support/assert.ts";
import { LIBRARY, writeDeclarations } from "../../../scripts/build/declarations.ts";
import { ROOT } from "../../../scripts/support/root.ts";

Deno.test("the types of the library do not mention the engine", () =>
  inFolder(async (folder) => {
    const files = await writeDeclarations(ROOT, folder, LIBRARY);
    deepEqual(files.filter((file) => !/^(mod$|testing$|lib\/(library|testing)\/)/.test(file)), []);
  }));

Deno.test("writeDeclarations() also writes the files of the public types, and finds missing types", () =>
  inFolder(async (folder) => {
    await Deno.mkdir(`${folder}/lib`);
    const write = (file: string, text: string) => Deno.writeTextFile(`${folder}/${file}`, text);
    const imports = 'import type { A } from "./lib/a.ts";\nimport type { B } from "./lib/b.ts";\n';
    await write("mod.ts", `${imports}export const a: A = 1;\n/** @internal */\nexport const b: B = 1;\n`);
    await write("lib/a.ts", "export type A = number;\n");
    deepEqual(await writeDeclarations(folder, `${folder}/out`, ["mod"]), ["mod", "lib/a"]);
    match(await Deno.readTextFile(`${folder}/out/mod.d.ts`), /from "\.\/lib\/a\.js";/);
    await write("lib/a.ts", "export type A = number;\nexport const b = Math.random();\n");
    await rejects(() => writeDeclarations(folder, `${folder}/out`, ["mod"]), /^BuildError: lib\/a\.ts:2: /);
  }));

Deno.test("writeDeclarations() declares a method whose name is a symbol once, and keeps such a property", () =>
  inFolder(async (folder) => {
    const withProperty = "export class A { [Symbol.dispose]: () => void = () => {}; }";
    const withMethod = "export class B { b = 1; [Symbol.dispose](): void {} }";
    await Deno.writeTextFile(`${folder}/mod.ts`, `${withProperty}\n${withMethod}\n`);
    await writeDeclarations(folder, folder, ["mod"]);
    const text = await Deno.readTextFile(`${folder}/mod.d.ts`);
    deepEqual(text.match(/class \w|dispose\]./g), ["class A", "dispose]:", "class B", "dispose]("]);
  }));

async function inFolder(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir();
  try {
    await run(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
