/** Runs the commands that install the program, for the tests that have this machine's network. */
import { dirname } from "node:path";
import { runCommand } from "../lab/agents.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal } from "./assert.ts";
import { codeBlocks, readDocument } from "./documents.ts";

/** npm and Deno find their caches and the way to the registry in the environment. */
export const ENV = {
  ...Deno.env.toObject(),
  PATH: `${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`,
  NO_COLOR: "1",
};

/** Runs a shell command, which must succeed. It can download packages. @returns its standard output. */
export async function shell(
  folder: string,
  command: string,
  env: Record<string, string> = {},
): Promise<string> {
  const options = { cwd: folder, env: { ...ENV, ...env }, timeoutMs: 600_000 };
  const { code, stdout, stderr } = await runCommand("/bin/sh", ["-ec", command], options);
  equal(code, 0, `${command}\n${stdout}${stderr}`);
  return stdout;
}

export async function inFolder(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "serf-installed-" });
  try {
    await run(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** @returns the command of a page that installs the package from a clone, with this clone and no other package. */
export async function documentedInstall(page: string): Promise<string> {
  const text = codeBlocks(await readDocument(page)).map((block) => block.text).join("");
  return `${/^npm install .*(?="git\+file:)/m.exec(text)![0]}"git+file://${ROOT}"`;
}
