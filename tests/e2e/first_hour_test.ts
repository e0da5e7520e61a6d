/**
 * Follows the first pages of the manual as a new user does: in order, in one directory, and without root.
 * documents_test.ts gives each chapter a new sandbox, so it cannot notice that one page gets in the way of the next.
 */
import { OURS } from "../lab/binaries.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import { equal, ok } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { faultOf } from "../support/document_runner.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const PAGES = ["quickstart", "cluster", "events", "handlers"];
const AS_READER = "setpriv --reuid=nobody --regid=nogroup --clear-groups";
/** Nothing reaps orphans in a sandbox, so a background agent that has exited remains as a zombie. */
const READERS_PROCESSES = "ps -u nobody -o stat=,args= | grep -v ^Z || true";

Deno.test({
  name: "e2e: the first pages of the manual work in sequence without root, and each stops its agents",
  ignore: OURS === undefined || !CAN_SANDBOX,
  fn: async () => {
    await using sandbox = await Sandbox.create(OURS!);
    await output(sandbox, "chmod 755 .; install -d -o nobody home");
    const reader = {
      run: (commands: string) => sandbox.run(`cd home; exec ${AS_READER} bash -euc ${quoted(commands)}`),
    };
    for (const page of PAGES) {
      const path = `docs/${page}.md`;
      // This includes the blocks marked `not run`, which stop the agents of an earlier chapter.
      const blocks = codeBlocks(await readDocument(path)).filter(({ language }) => language === "sh");
      for (const block of blocks) {
        const fault = await faultOf(block, reader);
        ok(fault === undefined, `${path}:${block.line}: ${fault}`);
      }
      await expectNothingRunning(sandbox, path);
    }
  },
});

Deno.test("e2e: each of the first pages of the manual ends with a link to the next", async () => {
  const order = [...PAGES, "install"];
  for (const [index, page] of PAGES.entries()) {
    const lastParagraph = (await readDocument(`docs/${page}.md`)).split("\n\n").at(-1)!;
    ok(lastParagraph.includes(`](${order[index + 1]}.md)`), `${page}.md ends with: ${lastParagraph}`);
  }
});

/** An agent exits shortly after `serf leave` returns, so this has to wait. */
async function expectNothingRunning(sandbox: Sandbox, path: string): Promise<void> {
  let running = "";
  await eventually(`${path} has stopped its agents`, PATIENCE_MS, async () => {
    running = await output(sandbox, READERS_PROCESSES);
    return running === "";
  }).catch((error) => {
    throw new Error(`${error.message}\n${running}`);
  });
}

async function output(sandbox: Sandbox, commands: string): Promise<string> {
  const child = sandbox.run(commands);
  equal(await child.ended(), 0, child.stdout);
  return child.stdout;
}
