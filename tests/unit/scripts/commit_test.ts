/** What git does with the sources: the commit that a build names, and the line ends of a clone. */
import { pathToFileURL } from "node:url";
import { run } from "../../../scripts/build/executable/run.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { equal, ok } from "../../support/assert.ts";

const FILES = [".gitattributes", "scripts/build/executable/commit.ts", "scripts/build/executable/run.ts"];

/** Ignores the contributor's own settings, such as commit signing and hooks. */
const DEFAULT_GIT = { GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1" };

async function shell(directory: string, script: string): Promise<string> {
  const { ok: hasSucceeded, text } = await run(directory, "sh", ["-ec", script], DEFAULT_GIT);
  ok(hasSucceeded, text);
  return text.trim();
}

/** Calls the copy of `commitOf` that is in `sources`. */
async function commitOf(sources: string, root = sources): Promise<string> {
  const module = await import(pathToFileURL(`${sources}/scripts/build/executable/commit.ts`).href);
  return await module.commitOf(root);
}

/** Runs a test in a new repository with one commit. */
async function inRepository(test: (directory: string, commit: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    await Deno.mkdir(`${directory}/scripts/build/executable`, { recursive: true });
    for (const file of FILES) {
      // In a source archive, git has already replaced the placeholder with a commit hash.
      const text = (await Deno.readTextFile(`${ROOT}/${file}`)).replace(
        /"[0-9a-f]{40}"/,
        () => '"$Format:%H$"',
      );
      await Deno.writeTextFile(`${directory}/${file}`, text);
    }
    await shell(directory, "git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm first");
    await test(directory, (await shell(directory, "git rev-parse HEAD")).slice(0, 8));
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test("commitOf() names the commit of a clone, and uncommitted changes", () =>
  inRepository(async (directory, commit) => {
    equal(await commitOf(directory), commit);
    await Deno.writeTextFile(`${directory}/new.ts`, "");
    equal(await commitOf(directory), `${commit}+CHANGES`);
  }));

Deno.test("commitOf() does not name the commit of a repository that only contains the sources", () =>
  inRepository(async (directory) => equal(await commitOf(directory, `${directory}/scripts`), "unknown")));

Deno.test("commitOf() names the commit of an archive", () =>
  inRepository(async (directory, commit) => {
    await shell(directory, "git archive --prefix=unpacked/ HEAD | tar -x; rm -rf .git");
    equal(await commitOf(`${directory}/unpacked`), commit);
  }));

Deno.test("a clone made with Git's Windows settings still has Unix line endings", () =>
  inRepository(async (directory) => {
    await shell(directory, "git clone -q -c core.autocrlf=true . clone");
    for (const file of FILES) {
      ok(!(await Deno.readTextFile(`${directory}/clone/${file}`)).includes("\r"), file);
    }
  }));
