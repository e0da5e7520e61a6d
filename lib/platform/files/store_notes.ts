/**
 * Detects when two agents store their deployment files in the same directory. Each agent writes a small marker file
 * there, called a _note_, and checks for notes from other agents.
 *
 * Agents can reach the same directory by different paths, for example through a bind mount, so each agent records the
 * path that it uses. The note also records which file set each of the agent's deployments used.
 */
import { crc32 } from "node:zlib";
import { attempt } from "../../base/attempt.ts";
import { objectOf, type Of, readStored, TEXT } from "../../base/schema.ts";
import { removeQuietly } from "./file_writing.ts";

/**
 * A note's name is this prefix plus eight hex digits. It looks like the name of a piece, but no real hash starts with
 * so many zeros. After a downgrade, the older agent therefore deletes the note. Any other kind of name would stop that
 * agent from cleaning the directory.
 */
const NAME_PREFIX = "0".repeat(56);
const NOTE = objectOf({ path: TEXT, text: TEXT });
type Note = Of<typeof NOTE>;

export function isNoteName(name: string): boolean {
  return name.startsWith(NAME_PREFIX) && /^[0-9a-f]{64}$/.test(name);
}

export function noteNameOf(path: string): string {
  return NAME_PREFIX + crc32(path).toString(16).padStart(8, "0");
}

export function encodeNote(note: Note): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(note));
}

/** @returns undefined if the file is missing or damaged. */
export async function readNote(file: string): Promise<Note | undefined> {
  const json = await Deno.readTextFile(file).catch(() => "");
  return readStored(NOTE, attempt(() => JSON.parse(json)));
}

/**
 * Deletes stale notes, such as those left after the snapshot was moved.
 * @returns the path of another agent that has a note in this directory.
 */
export async function findOtherUser(directory: string, ownPath: string): Promise<string | undefined> {
  const ownName = noteNameOf(ownPath);
  for await (const { name } of Deno.readDir(directory)) {
    if (!isNoteName(name) || name === ownName) continue;
    const path = (await readNote(`${directory}/${name}`))?.path;
    if (path && await mayLeadTo(path, directory) && !await isSameEntry(path, ownPath)) return path;
    await removeQuietly(Deno, `${directory}/${name}`);
  }
  return undefined;
}

/** Also true if this process cannot resolve the path right now, because the other agent may still be able to. */
function mayLeadTo(path: string, directory: string): Promise<boolean> {
  return isSameDirectory(path, directory).catch((error) => !(error instanceof Deno.errors.NotFound));
}

/** True if `a` and `b` are two spellings of the same agent's path. */
async function isSameEntry(a: string, b: string): Promise<boolean> {
  const { basename, dirname } = process.getBuiltinModule("node:path");
  return basename(a) === basename(b) && await isSameDirectory(dirname(a), dirname(b)).catch(() => false);
}

async function isSameDirectory(a: string, b: string): Promise<boolean> {
  return await identityOf(a) === await identityOf(b);
}

/** Only the inode shows that a bind mount is the same directory. Windows may not report one. */
async function identityOf(path: string): Promise<string> {
  const { dev, ino } = await Deno.stat(path);
  return ino ? `${dev} ${ino}` : await Deno.realPath(path);
}
