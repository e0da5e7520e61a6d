/**
 * Writes instrumented copies of the source files, using Stryker. A copy contains all mutants of its file, each behind a
 * switch, so that one process can test many mutants. An import map makes the tests load the copies.
 */
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { type babel, Instrumenter, type InstrumenterOptions } from "@stryker-mutator/instrumenter";
import type { Targets } from "./targets.ts";

export interface Mutant {
  readonly id: string;
  /** The path in the project. */
  readonly file: string;
  /** Starts at 1, like `column`. */
  readonly line: number;
  readonly column: number;
  readonly original: string;
  readonly replacement: string;
}

export interface Instrumented {
  readonly mutants: readonly Mutant[];
  /** The path of the import map. */
  readonly importMap: string;
}

type Logger = ConstructorParameters<typeof Instrumenter>[0];
const SILENT = new Proxy({}, { get: () => () => false }) as Logger;

/** Skips the text of log lines, and debug lines altogether. Removing any other log line still counts as a mutation. */
function logTextReason(path: babel.NodePath): string | undefined {
  const isLogging = (call: babel.NodePath, level: string) =>
    call.isCallExpression() && new RegExp(`^[\\w.#]+\\.log\\(LogLevel\\.${level}`).test(call.toString());
  const isText = path.listKey === "arguments" && isLogging(path.parentPath!, "");
  const isDebugLine = path.isExpressionStatement() && isLogging(path.get("expression"), "debug");
  return isText || isDebugLine ? "log text" : undefined;
}

const OPTIONS: InstrumenterOptions = {
  plugins: null,
  legacyDecorators: false,
  excludedMutations: [],
  ignorers: [{ shouldIgnore: logTextReason }],
};

interface Position {
  readonly line: number;
  readonly column: number;
}

function textBetween(source: string, start: Position, end: Position): string {
  const lines = source.split("\n").slice(start.line, end.line + 1);
  lines.push(lines.pop()!.slice(0, end.column));
  return lines.join("\n").slice(start.column);
}

/** @param directory receives the copies and the import map. Nothing in `root` is written. */
export async function instrument(root: string, targets: Targets, directory: string): Promise<Instrumented> {
  const sources = new Map(
    [...targets.keys()].map((file) => [file, Deno.readTextFileSync(`${root}/${file}`)]),
  );
  // Stryker's own ranges would skip a mutant that continues beyond the last line, such as a block.
  const files = Array.from(sources, ([name, content]) => ({ name, content, mutate: true }));
  const result = await new Instrumenter(SILENT).instrument(files, OPTIONS);
  const mutants = result.mutants.filter(({ status }) => status !== "Ignored")
    .map(({ id, fileName: file, location: { start, end }, replacement }) => {
      const original = textBetween(sources.get(file)!, start, end);
      // Stryker counts lines and columns from 0.
      return { id, file, line: start.line + 1, column: start.column + 1, original, replacement };
    })
    .filter(({ file, line }) => targets.get(file)!.some(({ first, last }) => line >= first && line <= last));
  return { mutants, importMap: await writeCopies(root, result.files, `${directory}/copies`) };
}

/** @returns the path of the import map. */
async function writeCopies(
  root: string,
  files: readonly { name: string; content: string }[],
  directory: string,
): Promise<string> {
  const url = (path: string) => pathToFileURL(path).href;
  const imports: Record<string, string> = JSON.parse(await Deno.readTextFile(`${root}/deno.json`)).imports ??
    {};
  // The relative imports in a copy must lead back to the project, unless their target has a copy too.
  imports[url(`${directory}/`)] = url(`${root}/`);
  await Deno.mkdir(directory);
  for (const { name, content } of files) {
    const copy = `${directory}/${name}`;
    await Deno.mkdir(dirname(copy), { recursive: true });
    await Deno.writeTextFile(copy, content);
    imports[url(`${root}/${name}`)] = imports[url(copy)] = url(copy);
  }
  await Deno.writeTextFile(`${directory}/imports.json`, JSON.stringify({ imports }));
  return `${directory}/imports.json`;
}
