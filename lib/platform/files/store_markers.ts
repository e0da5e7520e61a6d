/**
 * Detects when two agents store their deployment files in the same directory. Each agent writes a small _marker_
 * file there, and checks for markers from other agents.
 *
 * Agents can reach the same directory by different paths, for example through a bind mount, so each agent records the
 * path that it uses. The marker also records which file set each of the agent's deployments used.
 */
import { crc32 } from "node:zlib";
import { parseJson } from "../../base/json.ts";
import { objectOf, type Of, readStored, TEXT } from "../../base/schema.ts";
import { removeQuietly } from "./file_writing.ts";

/**
 * A marker's name is this prefix plus eight hex digits. It looks like the name of a piece, but no real hash starts with
 * so many zeros.
 */
const NAME_PREFIX = "0".repeat(56);
const MARKER = objectOf({ path: TEXT, text: TEXT });
type Marker = Of<typeof MARKER>;

export function isMarkerName(name: string): boolean {
  return name.startsWith(NAME_PREFIX) && /^[0-9a-f]{64}$/.test(name);
}

export function markerNameOf(path: string): string {
  return NAME_PREFIX + crc32(path).toString(16).padStart(8, "0");
}

export function encodeMarker(marker: Marker): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(marker));
}

/** @returns undefined if the file is missing or damaged. */
export async function readMarker(file: string): Promise<Marker | undefined> {
  const json = await Deno.readTextFile(file).catch(() => "");
  return readStored(MARKER, parseJson(json));
}

/**
 * Deletes stale markers, such as those left after the snapshot was moved.
 * @returns the path of another agent that has a marker in this directory.
 */
export async function findOtherUser(directory: string, ownPath: string): Promise<string | undefined> {
  const ownName = markerNameOf(ownPath);
  for await (const { name } of Deno.readDir(directory)) {
    if (!isMarkerName(name) || name === ownName) continue;
    const path = (await readMarker(`${directory}/${name}`))?.path;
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
