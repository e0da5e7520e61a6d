/**
 * Runs every command and every configuration in the documents, and compares the output with the documents.
 *
 * Each chapter has its own sandbox. A block that starts an agent keeps running. Other blocks are repeated until they
 * print the expected output, because gossip takes time. An agent is started with the configuration in each JSON block.
 * Blocks that cannot run here have a comment with the reason.
 */
import { OURS } from "../lab/binaries.ts";
import { faultOf } from "../support/document_runner.ts";
import { type CodeBlock, codeBlocks, DOCUMENTS, readDocument } from "../support/documents.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";
import { ok } from "../support/assert.ts";

/** The number of chapters that run at the same time. */
const PARALLEL = 4;
/** first_hour_test.ts already runs this page in a new sandbox. */
const QUICKSTART = "docs/quickstart.md";

Deno.test({
  name: "e2e: documents: every command and configuration works as described",
  ignore: OURS === undefined || !CAN_SANDBOX,
  fn: () => runDocuments(OURS!),
});

Deno.test({
  name:
    "e2e: documents: the example that sends a payload over HTTP works even if base64 would wrap the payload",
  ignore: OURS === undefined || !CAN_SANDBOX,
  fn: async () => {
    const blocks = codeBlocks(await readDocument("docs/reference/interfaces.md"));
    const example = blocks.find(({ text }) => text.includes("| base64"))!;
    const payload = "x".repeat(200);
    const text = example.text.replace("printf v1.2.3", `printf ${payload}`);
    ok(text !== example.text, "the example has another payload");
    await using sandbox = await Sandbox.create(OURS!);
    const start =
      "serf agent -node=one -bind=127.0.0.1 -http-addr=:7380 -event-handler='user:deploy=cat > got'";
    for (const each of [start, text, `until grep -qx ${payload} got; do sleep 0.1; done`]) {
      const fault = await faultOf({ ...example, text: each, output: undefined }, sandbox);
      ok(fault === undefined, fault);
    }
  },
});

async function runDocuments(ours: string): Promise<void> {
  const chapters: Chapter[] = [];
  const left: string[] = [];
  for (const document of DOCUMENTS.filter((path) => path !== QUICKSTART)) {
    // tests/packages/library_test.ts runs the programs in JavaScript.
    const blocks = codeBlocks(await readDocument(document))
      .filter(({ language }) => !["text", "js", "ts"].includes(language));
    for (const { line, notRun } of blocks) {
      if (notRun !== undefined) left.push(`${document}:${line}: ${notRun}`);
    }
    const runnable = Map.groupBy(
      blocks.filter(({ notRun }) => notRun === undefined),
      (block) => block.chapter,
    );
    for (const blocks of runnable.values()) chapters.push({ document, blocks });
  }
  const count = chapters.reduce((sum, { blocks }) => sum + blocks.length, 0);
  console.log(`documents: ${count} blocks run, ${left.length} do not:\n${left.join("\n")}`);
  const failures: string[] = [];
  const work = async () => {
    for (let chapter = chapters.shift(); chapter !== undefined; chapter = chapters.shift()) {
      await runChapter(chapter, ours).catch((error) => failures.push(error.message));
    }
  };
  await Promise.all(Array.from({ length: PARALLEL }, work));
  ok(failures.length === 0, failures.join("\n\n"));
}

interface Chapter {
  readonly document: string;
  readonly blocks: readonly CodeBlock[];
}

async function runChapter({ document, blocks }: Chapter, ours: string): Promise<void> {
  await using sandbox = await Sandbox.create(ours);
  for (const block of blocks) {
    const fault = await faultOf(block, sandbox);
    if (fault !== undefined) throw new Error(`${document}:${block.line}: ${fault}`);
  }
}
