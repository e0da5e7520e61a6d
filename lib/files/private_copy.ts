/** Puts the files of a set together for a handler, which may then change or move them. */
import type { GrowingFile } from "../platform/platform.ts";
import { freeBuffer } from "./free_buffer.ts";
import type { FileList, Piece } from "./file_list.ts";
import { DISK_CONCURRENCY, type PieceStore } from "./piece_store.ts";

export interface PrivateCopy {
  /** The absolute path of the directory with the files. */
  readonly path: string;
  /** Never rejects. */
  remove(): Promise<void>;
}

/** A piece, and where it belongs. */
interface Place extends Piece {
  /** The index of its file. */
  readonly file: number;
  readonly offset: number;
}

/**
 * A copy that is not complete yet. A download adds each piece that it has verified, so that the piece need not be read
 * and hashed again. {@linkcode finish} takes all others from the store.
 */
export class CopyDraft {
  isDiscarded = false;
  readonly #store: PieceStore;
  readonly #list: FileList;
  readonly #directory: string;
  /** By the index of the piece. */
  readonly #missing: Map<number, Place>;
  readonly #files: GrowingFile[] = [];
  /** The last operation on the files. They take turns, and all fail after one has. */
  #last: Promise<void> | undefined = undefined;
  #removal: Promise<void> | undefined = undefined;

  /** @param directory the name of a new entry of the store's directory. */
  constructor(store: PieceStore, list: FileList, directory: string) {
    this.#store = store;
    this.#list = list;
    this.#directory = directory;
    this.#missing = new Map(placesOf(list).entries());
  }

  /** Never rejects: a failure discards the draft. @param content must be verified. */
  async add(index: number, content: Uint8Array): Promise<void> {
    const place = this.#missing.get(index);
    if (place === undefined || this.isDiscarded) return;
    this.#missing.delete(index);
    await this.#write(place, content).catch(() => this.discard());
  }

  /**
   * Verifies each piece that it takes from the store.
   * @returns undefined if a piece or the draft is damaged, or the copy is no longer wanted. The draft is discarded then.
   */
  async finish(isWanted: () => boolean): Promise<PrivateCopy | undefined> {
    let isComplete = false;
    try {
      await this.#store.checkRoom(this.#missing.values().reduce((sum, { bytes }) => sum + bytes, 0));
      isComplete = await this.#addMissing(isWanted) && await this.#hasAllFiles();
    } finally {
      if (isComplete) this.#closeFiles();
      else await this.discard();
    }
    return isComplete ? { path: this.#files[0]!.directory, remove: () => this.discard() } : undefined;
  }

  /** Deletes the files. Idempotent, and never rejects. */
  discard(): Promise<void> {
    this.isDiscarded = true;
    return this.#removal ??= this.#remove();
  }

  async #remove(): Promise<void> {
    await this.#last?.catch(() => {});
    this.#closeFiles();
    await this.#store.removeEntry(this.#directory);
  }

  #closeFiles(): void {
    for (const file of this.#files) file.close();
  }

  /** After a damaged piece, it still reads the others. So one further download gets all that are damaged. */
  async #addMissing(isWanted: () => boolean): Promise<boolean> {
    let isIntact = true;
    for await (const [place, content] of readAhead(this.#store, this.#missing.values())) {
      if (!isWanted()) return false;
      if (content === undefined) isIntact = false;
      else if (isIntact) await this.#write(place, content);
      if (content !== undefined) freeBuffer(content);
    }
    return isIntact;
  }

  /** A draft can wait long for its handler, and an operator can delete it meanwhile. */
  async #hasAllFiles(): Promise<boolean> {
    await this.#written();
    const sizes = await Promise.all(this.#files.map((file) => file.sizeAtPath()));
    return this.#list.files.every(({ bytes }, at) => sizes[at] === bytes);
  }

  #write({ file, offset }: Place, content: Uint8Array): Promise<void> {
    return this.#last = this.#written().then(() => this.#files[file]!.write(offset, content));
  }

  /** Resolves when the files exist, and all earlier writes have ended. */
  #written(): Promise<void> {
    return this.#last ??= this.#createFiles();
  }

  async #createFiles(): Promise<void> {
    for (const { name } of this.#list.files) {
      this.#files.push(await this.#store.disk.create(this.#directory, name));
    }
  }
}

function placesOf({ files, pieceBytes }: FileList): Place[] {
  return files.flatMap(({ pieces }, file) =>
    pieces.map((piece, index) => ({ ...piece, file, offset: index * pieceBytes }))
  );
}

/** The content is undefined if the piece is damaged. */
type ReadPiece = readonly [place: Place, content: Uint8Array | undefined];

/** Reads the next pieces while the caller writes one. */
async function* readAhead(store: PieceStore, places: Iterable<Place>): AsyncGenerator<ReadPiece> {
  const reads: Promise<ReadPiece>[] = [];
  for (const place of places) {
    const read = readExactly(store, place);
    // The caller gets the error when it reaches this piece. If it stops earlier, the error must not be unhandled.
    read.catch(() => {});
    if (reads.push(read) === DISK_CONCURRENCY) yield reads.shift()!;
  }
  yield* reads;
}

async function readExactly(store: PieceStore, place: Place): Promise<ReadPiece> {
  const content = await store.read(place.hash, place.bytes);
  if (content !== undefined && content.length !== place.bytes) {
    throw new Error("the list of the files has a wrong size");
  }
  return [place, content];
}
