/** Reads the project's documents for tests. */
import { ROOT } from "../../scripts/support/root.ts";

/** The pages and pictures of the manual. */
export const MANUAL_FILES: readonly string[] = ["docs", "docs/reference"].flatMap((folder) =>
  Array.from(Deno.readDirSync(`${ROOT}/${folder}`))
    .filter(({ isFile }) => isFile)
    .map(({ name }) => `${folder}/${name}`)
).sort();

/** All documents for users and developers. */
export const DOCUMENTS: readonly string[] = [
  ...["README.md", "CONTRIBUTING.md", "SECURITY.md", "lib/README.md", "tests/README.md"],
  "lib/deploy/README.md",
  "tests/interop/SURFACE.md",
  ...MANUAL_FILES.filter((path) => path.endsWith(".md")),
];

/** A fenced block of code. */
export interface CodeBlock {
  /** The line of the opening fence, counted from 1. */
  readonly line: number;
  /** The heading (`##`) of the chapter with this block; empty before the first chapter. */
  readonly chapter: string;
  readonly language: string;
  readonly text: string;
  /** The reason why no test runs the block, from a comment `<!-- not run: REASON -->` before it. */
  readonly notRun: string | undefined;
  /** Commands for what the reader does by hand before the block, from a comment `<!-- first: COMMANDS -->`. */
  readonly first: string | undefined;
  /** The expected output, from a `text` block directly after this block. */
  readonly output: string | undefined;
}

export async function readDocument(path: string): Promise<string> {
  return await Deno.readTextFile(`${ROOT}/${path}`);
}

/** Finds all fenced blocks of code in a document. */
export function codeBlocks(markdown: string): CodeBlock[] {
  const fence =
    /(?:<!-- (?:not run: ([^>]*)|first: (.*)) -->\n\n)?^```(\w*)\n([^]*?)^```\n(?:\n```text\n([^]*?)^```\n)?/gm;
  return Array.from(markdown.matchAll(fence), (match) => {
    const [, notRun, first, language, text, output] = match;
    const before = markdown.slice(0, match.index);
    const chapter = before.match(/^## .*$/gm)?.at(-1)?.slice(3) ?? "";
    const line = before.split("\n").length;
    return { line, chapter, language: language!, text: text!, notRun, first, output };
  });
}

/** True if `printed` has every line of `expected`, in any order. `...` matches any text. */
export function prints(printed: string, expected: string): boolean {
  const lines = printed.split("\n").map((line) => line.trimEnd());
  return expected.trimEnd().split("\n").every((line) => {
    const parts = line.trimEnd().split("...").map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
    const pattern = new RegExp(`^${parts.join(".*")}$`);
    const index = lines.findIndex((candidate) => pattern.test(candidate));
    if (index >= 0) lines.splice(index, 1);
    return index >= 0;
  });
}
