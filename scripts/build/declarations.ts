/** Writes the types of the library for the users of the npm package. */
import { dirname, join } from "node:path";
import ts from "typescript";
import { BuildError } from "./executable/run.ts";

/** The files in the project's directory that other programs import, without the ending `.ts`. */
export const LIBRARY = ["mod", "testing"] as const;

const RELATIVE_IMPORT = /(?<=\bfrom ")(\.[^"]+)\.ts(?=")/g;
/** `transpileDeclaration` declares a member such as `[Symbol.asyncDispose]` twice, first as a property. That does not compile. */
const SURPLUS_PROPERTY = /^( +(?:static )?\[Symbol\.\w+\]): .*\n(?=(?: .*\n)*?\1[(:])/gm;

/**
 * Writes the type declarations of the entry files, and of all files from which these take types. Omits exports with the tag
 * `@internal`.
 *
 * @param root the project's directory.
 * @param directory for the declarations. They have the same paths as their sources.
 * @param entries the entries' names in the project's directory, without the ending `.ts`.
 * @returns the written files, without the ending `.d.ts`.
 * @throws {BuildError} when an exported name has no written type.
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
    // TypeScript finds `x.d.ts` by the name `x.js`.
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
