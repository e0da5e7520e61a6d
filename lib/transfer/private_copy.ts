/**
 * Reassembles stored pieces into files for a handler. Each handler gets its own copy, so it is free to modify or move
 * the files.
 */
import { freeBuffer } from "./free_buffer.ts";
import type { FileList, Piece } from "./file_list.ts";
import { totalBytes } from "./file_set.ts";
import { DISK_CONCURRENCY, type PieceStore } from "./piece_store.ts";

export interface PrivateCopy {
  /** The absolute path of the directory with the files. */
  readonly path: string;
  /** Never rejects. */
  remove(): Promise<void>;
}

/**
 * Assembles a copy of the files, verifying each piece.
 * @param directory the name of the subdirectory to create in the store.
 * @returns undefined if a piece is damaged or the copy is no longer wanted. The partial copy is then deleted.
 */
export async function makeCopy(
  store: PieceStore,
  list: Pick<FileList, "files">,
  directory: string,
  isWanted: () => boolean,
): Promise<PrivateCopy | undefined> {
  const remove = () => store.directory.remove(directory);
  let path: string | undefined;
  try {
    await store.makeRoom(totalBytes(list));
    path = await writeFiles(store, list, directory, isWanted);
    return path === undefined ? undefined : { path, remove };
  } finally {
    if (path === undefined) await remove();
  }
}

/** Keeps reading after a damaged piece, so that a single download can replace all damaged pieces. */
async function writeFiles(
  store: PieceStore,
  { files }: Pick<FileList, "files">,
  directory: string,
  isWanted: () => boolean,
): Promise<string | undefined> {
  let path = "";
  let isIntact = true;
  for (const { name, pieces } of files) {
    const file = await store.disk.create(directory, name);
    path = file.directory;
    try {
      for await (const content of readAhead(store, pieces)) {
        if (!isWanted()) return undefined;
        if (content === undefined) isIntact = false;
        else if (isIntact) await file.append(content);
        if (content !== undefined) freeBuffer(content);
      }
    } finally {
      file.close();
    }
  }
  return isIntact ? path : undefined;
}

/** Reads the next pieces while the caller writes one. */
async function* readAhead(
  store: PieceStore,
  pieces: readonly Piece[],
): AsyncGenerator<Uint8Array | undefined> {
  const reads: Promise<Uint8Array | undefined>[] = [];
  for (const piece of pieces) {
    const read = readExactly(store, piece);
    // The caller sees the error when it reaches this piece. Avoid an unhandled rejection if it stops before then.
    read.catch(() => {});
    if (reads.push(read) === DISK_CONCURRENCY) yield reads.shift();
  }
  yield* reads;
}

async function readExactly(store: PieceStore, { hash, bytes }: Piece): Promise<Uint8Array | undefined> {
  const content = await store.read(hash, bytes);
  if (content !== undefined && content.length !== bytes) {
    throw new Error("the file list contains an incorrect size");
  }
  return content;
}
