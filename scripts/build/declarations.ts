/** Writes the library's type declarations for the npm package. */
import { dirname, join } from "node:path";
import ts from "typescript";
import { BuildError } from "./executable/run.ts";

/** The library's entry points in the project root, without the `.ts` extension. */
export const LIBRARY = ["mod", "testing"] as const;

const RELATIVE_IMPORT = /(?<=\bfrom ")(\.[^"]+)\.ts(?=")/g;
/** `transpileDeclaration` declares a member such as `[Symbol.asyncDispose]` twice, first as a property. That does not compile. */
const SURPLUS_PROPERTY = /^( +(?:static )?\[Symbol\.\w+\]): .*\n(?=(?: .*\n)*?\1[(:])/gm;

/**
 * Writes type declarations for the entry points and every file that they import types from. Omits exports tagged
 * `@internal`.
 *
 * @param root the project's directory.
 * @param directory the output directory, which mirrors the layout of the sources.
 * @param entries the entry points relative to `root`, without the `.ts` extension.
 * @returns the written files, without the `.d.ts` extension.
 * @throws {BuildError} if an export has no explicit type annotation.
 */
export async function writeDeclarations(
  root: string,
  directory: string,
  entries: readonly string[],
): Promise<string[]> {
  const files = new Set(entries);
  for (const file of files) { // also visits the files that the loop adds
    const text = declarationsOf(`${file}.ts`, await Deno.readTextFile(`${root}/${file}.ts`));
    for (const [imported] of text.matchAll(RELATIVE_IMPORT)) {
      files.add(join(dirname(file), imported.slice(0, -".ts".length)));
    }
    await Deno.mkdir(dirname(`${directory}/${file}`), { recursive: true });
    // TypeScript resolves an import of `x.js` to `x.d.ts`.
    await Deno.writeTextFile(`${directory}/${file}.d.ts`, text.replace(RELATIVE_IMPORT, "$1.js"));
  }
  return [...files];
}

function declarationsOf(fileName: string, source: string): string {
  const compilerOptions = { stripInternal: true };
  const options = { fileName, compilerOptions, reportDiagnostics: true };
  const { outputText, diagnostics } = ts.transpileDeclaration(source, options);
  const [fault] = diagnostics ?? [];
  if (fault === undefined) return outputText.replace(SURPLUS_PROPERTY, "");
  const line = source.slice(0, fault.start).split("\n").length;
  throw new BuildError(`${fileName}:${line}: ${ts.flattenDiagnosticMessageText(fault.messageText, "\n")}`);
}
