/** A user's project, in which npm installs the package. */
import { runCommand } from "../lab/agents.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { ENV, inFolder } from "../support/installation.ts";

/** The JavaScript blocks of docs/library.md, in their order. */
export const LIBRARY_PROGRAMS = ["cache.js", "divide.js", "worker.js", "partition.js", "proxy.js"];
/** A release of the oldest Deno that the library supports. Its modules for Node.js are less complete. */
const OLD_DENO = "deno@2.4.2";

/** Runs a command, which must succeed. @returns the standard output. */
export async function run(folder: string, command: string, ...args: string[]): Promise<string> {
  const options = { cwd: folder, env: ENV, timeoutMs: 300_000 };
  const { code, stdout, stderr } = await runCommand(command, args, options);
  equal(code, 0, `${command} ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout;
}

/**
 * Makes a project that has the programs of a page, and removes it afterwards.
 * @param programs the file names for the page's JavaScript blocks, in their order.
 */
export async function inProject(
  page: string,
  programs: readonly string[],
  use: (folder: string) => Promise<void>,
): Promise<void> {
  const blocks = codeBlocks(await readDocument(page)).filter(({ language }) => language === "js");
  equal(blocks.length, programs.length);
  await inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/package.json`, '{ "type": "module" }');
    for (const [index, { text }] of blocks.entries()) {
      await Deno.writeTextFile(`${folder}/${programs[index]}`, text);
    }
    await use(folder);
  });
}

/** Installs the package from npm's archive, and further packages. @returns the path of the archive. */
export async function installArchive(folder: string, ...packages: string[]): Promise<string> {
  const name = (await run(folder, "npm", "pack", `--pack-destination=${folder}`, ROOT)).trim().split("\n").at(
    -1,
  );
  await run(folder, "npm", "install", "--no-audit", "--prefer-offline", `./${name}`, ...packages);
  return `${folder}/${name}`;
}

/** Copies files from the folder of this file to the top of a project. */
export async function copyPrograms(folder: string, ...paths: string[]): Promise<void> {
  for (const path of paths) {
    await Deno.copyFile(`${import.meta.dirname}/${path}`, `${folder}/${path.split("/").at(-1)}`);
  }
}

/** The path of the executable. `npx` would not pass signals on. */
export async function oldDeno(): Promise<string> {
  return (await run(ROOT, "npx", "-y", OLD_DENO, "eval", "--no-config", "console.log(Deno.execPath())"))
    .trim();
}
