/** Writes the types of the npm package, for programs that import it and for those that require it. */
import { LIBRARY, writeDeclarations } from "../declarations.ts";

/** What the library's types need beyond ES2022, for programs without the types of Node.js or of the web. */
const GLOBALS = `declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
  interface AbortSignal {}
}
`;

/**
 * Writes a single set of declarations, because TypeScript treats two copies of a class with private fields as different
 * types. They are marked as CommonJS, so that both kinds of module can import them.
 */
export async function writeTypes(root: string, directory: string): Promise<void> {
  await writeDeclarations(root, `${directory}/types`, LIBRARY);
  await Deno.writeTextFile(`${directory}/types/package.json`, '{ "type": "commonjs" }\n');
  for (const entry of LIBRARY) {
    await Deno.writeTextFile(`${directory}/types/${entry}.d.ts`, GLOBALS, { append: true });
    for (const ending of ["d.ts", "d.cts"]) {
      await Deno.writeTextFile(`${directory}/${entry}.${ending}`, `export * from "./types/${entry}.js";\n`);
    }
  }
}
