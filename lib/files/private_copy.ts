/** Puts the files of a set together for a handler, which may then change or move them. */
import { NO_BYTES } from "../base/bytes.ts";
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
    path = await disk.append(directory, name, NO_BYTES);
    for (let at = 0; at < pieces.length; at += PARALLEL) {
      if (!isWanted()) return undefined;
      const contents = await Promise.all(
        pieces.slice(at, at + PARALLEL).map((piece) => readExactly(store, piece)),
      );
      isIntact &&= !contents.includes(undefined);
      if (!isIntact) continue;
      for (const content of contents) await disk.append(directory, name, content!);
      for (const content of contents) discard(content!);
    }
  }
  return isIntact ? path : undefined;
}

async function readExactly(store: PieceStore, { hash, bytes }: Piece): Promise<Uint8Array | undefined> {
  const content = await store.read(hash, bytes);
  if (content !== undefined && content.length !== bytes) {
    throw new Error("the list of the files has a wrong size");
  }
  return content;
}
