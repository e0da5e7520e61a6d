/** Puts the files of a set together for a handler, which may then change or move them. */
import type { FileDisk } from "../platform/platform.ts";
import { PARALLEL } from "./choice.ts";
import { discard } from "./discard.ts";
import type { FileList, Piece } from "./file_list.ts";
import { totalBytes } from "./file_set.ts";
import type { PieceStore } from "./piece_store.ts";

export interface PrivateCopy {
  /** The directory with the files, from the root directory. */
  readonly path: string;
  /** Never rejects. */
  remove(): Promise<void>;
}

export interface CopyParts {
  readonly store: PieceStore;
  readonly disk: FileDisk;
  /** The name of a new entry of the disk. */
  readonly directory: string;
  isWanted(): boolean;
}

/** Verifies each piece. @returns undefined if one is damaged, or the copy is no longer wanted. Nothing is left then. */
export async function makeCopy(parts: CopyParts, list: FileList): Promise<PrivateCopy | undefined> {
  const remove = () => parts.store.removeEntry(parts.directory);
  let path: string | undefined;
  try {
    await parts.store.checkRoom(totalBytes(list));
    path = await writeFiles(parts, list);
    return path === undefined ? undefined : { path, remove };
  } finally {
    if (path === undefined) await remove();
  }
}

/** Reads on after a damaged piece, so that one further download gets all of them. */
async function writeFiles(parts: CopyParts, { files }: FileList): Promise<string | undefined> {
  const { store, disk, directory, isWanted } = parts;
  let path = "";
  let isIntact = true;
  for (const { name, pieces } of files) {
    const file = await disk.create(directory, name);
    path = file.directory;
    try {
      for await (const content of readAhead(store, pieces)) {
        if (!isWanted()) return undefined;
        if (content === undefined) isIntact = false;
        else if (isIntact) await file.append(content);
        if (content !== undefined) discard(content);
      }
    } finally {
      file.close();
    }
  }
  return isIntact ? path : undefined;
}

/** Other threads hash the next pieces while the caller writes one. */
async function* readAhead(
  store: PieceStore,
  pieces: readonly Piece[],
): AsyncGenerator<Uint8Array | undefined> {
  const reads: Promise<Uint8Array | undefined>[] = [];
  for (const piece of pieces) {
    const read = readExactly(store, piece);
    // Its error is thrown at its turn, if it comes to that.
    read.catch(() => {});
    if (reads.push(read) === PARALLEL) yield reads.shift();
  }
  yield* reads;
}

async function readExactly(store: PieceStore, { hash, bytes }: Piece): Promise<Uint8Array | undefined> {
  const content = await store.read(hash, bytes);
  if (content !== undefined && content.length !== bytes) {
    throw new Error("the list of the files has a wrong size");
  }
  return content;
}
