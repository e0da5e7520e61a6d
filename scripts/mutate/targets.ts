/** Finds the lines to mutate. */
import { run } from "../build/executable/run.ts";

/** Line numbers start at 1, and both ends are included. */
export interface LineRange {
  readonly first: number;
  readonly last: number;
}

/** The lines to mutate in each file, by its path in the project. */
export type Targets = Map<string, LineRange[]>;

const WHOLE_FILE: LineRange = { first: 1, last: Number.MAX_SAFE_INTEGER };
const SOURCE_FILE = /\.tsx?$/;

async function git(root: string, args: readonly string[]): Promise<string> {
  const { ok, text } = await run(root, "git", ["-c", "core.quotePath=false", ...args]);
  if (!ok) throw new RangeError(`git ${args[0]} failed: ${text.split("\n")[0]}`);
  return text;
}

async function listSources(root: string, args: readonly string[]): Promise<string[]> {
  const text = await git(root, ["ls-files", "--others", "--exclude-standard", ...args]);
  return text.split("\n").filter((file) => SOURCE_FILE.test(file)).sort();
}

function add(targets: Targets, file: string, range: LineRange): void {
  targets.set(file, [...targets.get(file) ?? [], range]);
}

/** @param names each is a folder, a file, `FILE:LINE` or `FILE:FIRST-LAST`. */
export async function namedLines(root: string, names: readonly string[]): Promise<Targets> {
  const targets: Targets = new Map();
  for (const name of names) {
    const [, path = name, first, last = first] = /^(.+):(\d+)(?:-(\d+))?$/.exec(name) ?? [];
    const files = await listSources(root, ["--cached", "--", path]);
    if (files.length === 0) throw new RangeError(`No TypeScript file found at ${path}. Check the path`);
    const range = first === undefined ? WHOLE_FILE : { first: Number(first), last: Number(last) };
    for (const file of files) add(targets, file, range);
  }
  return targets;
}

/** The lines in `paths` that were added or changed since a commit, including uncommitted changes and new files. */
export async function changedLines(root: string, commit: string, paths: readonly string[]): Promise<Targets> {
  const targets: Targets = new Map();
  const format = ["--unified=0", "--no-prefix", "--no-color", "--no-ext-diff"];
  const diff = await git(root, ["diff", ...format, "--end-of-options", commit, "--", ...paths]);
  for (const section of diff.split(/^diff --git /m)) {
    const file = /^\+\+\+ (.+?)\t?$/m.exec(section)?.[1] ?? "";
    if (!SOURCE_FILE.test(file)) continue;
    for (const [, first, count = 1] of section.matchAll(/^@@ \S+ \+(\d+)(?:,(\d+))? @@/gm)) {
      if (count !== "0") {
        add(targets, file, { first: Number(first), last: Number(first) + Number(count) - 1 });
      }
    }
  }
  for (const file of await listSources(root, ["--", ...paths])) add(targets, file, WHOLE_FILE);
  return targets;
}
