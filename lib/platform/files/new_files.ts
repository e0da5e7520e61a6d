/** Creates new files without overwriting existing ones. See file_writing.ts for how symlink attacks are prevented. */
import { attempt } from "../../base/attempt.ts";
import type { NewFile } from "./files.ts";
import {
  createFile,
  followLinks,
  giveToOwner,
  lstatOrUndefined,
  removeQuietly,
  writeAll,
} from "./file_writing.ts";
import type { OpenFile } from "./disk.ts";
import { accountOf } from "./other_user.ts";

const WRITABLE_BY_OTHERS = 0o022;

/** Creates a file and its missing directories. If that fails, no file is left behind. @param path is absolute. */
export async function createNewFile({ path, text, mode, user }: NewFile): Promise<void> {
  const { basename, dirname, join } = process.getBuiltinModule("node:path");
  const directory = await followLinks(Deno, dirname(path));
  const target = join(directory, basename(path));
  await withUsualUmask(async () => {
    await provideDirectory(directory, user);
    await fill(target, await createFile(Deno, target, mode), text, directory);
  });
}

/** See `Files.ownDirectory`. @param path is absolute. @returns the path without links. */
export async function ownDirectory(path: string, mode: number): Promise<string> {
  const directory = await followLinks(Deno, path);
  await withUsualUmask(() => Deno.mkdir(directory, { recursive: true, mode }));
  // Windows has neither user ids nor modes. A directory inherits the access rules of its parent.
  if (Deno.build.os === "windows") return directory;
  const found = await Deno.lstat(directory);
  if (found.uid !== Deno.uid() || (found.mode! & WRITABLE_BY_OTHERS) !== 0) {
    throw new Error(
      "another user can write to this directory. Choose one that only the agent's user can write to",
    );
  }
  return directory;
}

/** A strict umask would make a file unreadable to its intended users. Windows has no umask. */
async function withUsualUmask(work: () => Promise<void>): Promise<void> {
  const umask = attempt(() => Deno.umask(WRITABLE_BY_OTHERS));
  try {
    await work();
  } finally {
    if (umask !== undefined) Deno.umask(umask);
  }
}

async function provideDirectory(directory: string, user: string | undefined): Promise<void> {
  if (await lstatOrUndefined(Deno, directory) !== undefined) return;
  await Deno.mkdir(directory, { recursive: true });
  const account = user === undefined ? undefined : accountOf(user);
  if (account !== undefined) await giveToOwner(Deno, directory, await Deno.lstat(directory), account);
}

async function fill(path: string, file: OpenFile, text: string, directory: string): Promise<void> {
  try {
    await giveToOwner(Deno, path, await file.stat(), await Deno.stat(directory));
    await writeAll(file, new TextEncoder().encode(text));
    await file.sync();
  } catch (error) {
    await removeQuietly(Deno, path);
    throw error;
  } finally {
    file.close();
  }
}
