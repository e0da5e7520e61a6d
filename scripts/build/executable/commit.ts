/** Finds the commit from which a program is built. */
import { existsSync } from "node:fs";
import { run } from "./run.ts";

/** `git archive` replaces this text by the hash of the commit: see .gitattributes. */
const ARCHIVED = "$Format:%H$";

/** `git rev-parse --short` is not used, because the length of its result differs between clones of a repository. */
const DIGITS = 8;

/**
 * @param root the project's directory.
 * @returns the beginning of the commit's hash, with `+CHANGES` if the clone has uncommitted changes; or `unknown`.
 */
export async function commitOf(root: string): Promise<string> {
  if (!ARCHIVED.startsWith("$")) return ARCHIVED.slice(0, DIGITS);
  // Without this check, git would report the commit of an enclosing repository.
  if (!existsSync(`${root}/.git`)) return "unknown";
  const commit = await run(root, "git", ["rev-parse", "HEAD"]).catch(() => undefined);
  if (commit === undefined || !commit.ok) return "unknown";
  const status = await run(root, "git", ["status", "--porcelain"]);
  return commit.text.slice(0, DIGITS) + (status.text.trim() === "" ? "" : "+CHANGES");
}
