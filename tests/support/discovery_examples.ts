/** The configurations in docs/discovery.md, for the tests that run them with real programs. */
import { ok } from "./assert.ts";
import { codeBlocks, readDocument } from "./documents.ts";

const BLOCKS = codeBlocks(await readDocument("docs/discovery.md"));

/** The line that gives HAProxy the agent of another host as a second name server. */
export const SECOND_NAME_SERVER = BLOCKS.findLast(({ language }) => language === "haproxy")!.text;

/** The first block in this language. @param changes texts of the block, and what a test needs in their place. */
export function example(language: string, changes: Readonly<Record<string, string>> = {}): string {
  let { text } = BLOCKS.find((block) => block.language === language)!;
  for (const [old, replacement] of Object.entries(changes)) {
    ok(text.includes(old), `the example for ${language} has ${old}`);
    text = text.replace(old, replacement);
  }
  return text;
}
