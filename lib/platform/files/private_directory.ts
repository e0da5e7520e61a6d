/** Checks that a directory is owned by the current user, and makes it inaccessible to other users. */
import { followLinks } from "./file_writing.ts";

export const PRIVATE_DIRECTORY_MODE = 0o700;
const GROUP_AND_OTHERS = 0o077;
/** The mode bit of a directory that several users share on purpose, such as /tmp. */
const STICKY = 0o1000;

/**
 * Resolves the links in `path` by the rules of file_writing.ts.
 * @returns undefined if there is no such directory.
 * @throws {Error} for a forbidden link, and for a directory of another user.
 */
export async function findOwnDirectory(path: string): Promise<string | undefined> {
  const directory = await followLinks(Deno, path);
  try {
    if (isOwn(await Deno.stat(directory))) return directory;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
  throw new Error("the directory belongs to another user. Make the agent's user its owner");
}

/** Removes all group and world permissions, unless the directory is shared on purpose. */
export async function restrictDirectory(path: string): Promise<void> {
  // Windows has no modes. A directory inherits the access rules of its parent.
  if (Deno.build.os === "windows") return;
  const fs = process.getBuiltinModule("node:fs");
  const { promisify } = process.getBuiltinModule("node:util");
  // `Deno.chmod` would follow a link that another user has just put there.
  const { O_RDONLY, O_NOFOLLOW, O_DIRECTORY } = fs.constants;
  const directory = await promisify(fs.open)(path, O_RDONLY | O_NOFOLLOW | O_DIRECTORY);
  try {
    const { mode, uid } = await promisify(fs.fstat)(directory);
    const isOpen = (mode & GROUP_AND_OTHERS) !== 0 && (mode & STICKY) === 0;
    if (isOpen && isOwn({ uid })) await promisify(fs.fchmod)(directory, PRIVATE_DIRECTORY_MODE);
  } finally {
    fs.closeSync(directory);
  }
}

/** Windows has no user ids. */
export function isOwn({ uid }: { readonly uid: number | null }): boolean {
  return Deno.build.os === "windows" || uid === Deno.uid();
}
