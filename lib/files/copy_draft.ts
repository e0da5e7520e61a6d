/**
 * Puts the copy for a handler together. A download adds each piece that it has just verified, which saves reading and
 * hashing it again. The other pieces come from the store.
 */
import type { FileList } from "./file_list.ts";
import { totalBytes } from "./file_set.ts";
import { freeBuffer } from "./free_buffer.ts";
import { DISK_CONCURRENCY, type PieceStore, VERIFIED_MS } from "./piece_store.ts";
import { CopyFiles, type Place, placesOf, type PrivateCopy } from "./private_copy.ts";
import { newCopyName } from "./store_layout.ts";
import type { TransferContext } from "./transfer_context.ts";

/** A download adds nothing if the copy needs more than this part of the free room, because its run may be far off. */
const ROOM_SHARE_MAX = 1 / 10;

export class CopyDraft {
  readonly #context: TransferContext;
  readonly #bytes: number;
  readonly #files: CopyFiles;
  /** By the index of the piece. */
  readonly #missing: Map<number, Place>;
  /** When the download has added each piece. */
  readonly #addedAtMs = new Map<Place, number>();
  #freeBytes: Promise<number> | undefined = undefined;
  #lastAddition: Promise<void> | undefined = undefined;

  constructor(context: TransferContext, list: FileList) {
    this.#context = context;
    this.#bytes = totalBytes(list);
    // The name is random, because a copy that could not be deleted must not be used again.
    this.#files = new CopyFiles(context.store, list, newCopyName(context.random));
    this.#missing = new Map(placesOf(list).entries());
  }

  get isDiscarded(): boolean {
    return this.#files.isRemoved;
  }

  /** Never rejects: a failure discards the draft. @param content must be verified. */
  add(index: number, content: Uint8Array): Promise<void> {
    const earlier = this.#lastAddition ?? Promise.resolve();
    return this.#lastAddition = earlier.then(() => this.#add(index, content)).catch(() => this.discard());
  }

  /** @returns undefined if a piece or the draft is damaged, or the copy is no longer wanted. It is discarded then. */
  async finish(isWanted: () => boolean): Promise<PrivateCopy | undefined> {
    let copy: PrivateCopy | undefined;
    try {
      await this.#lastAddition;
      const isWritten = !this.isDiscarded && await this.#verifyAdded(isWanted) &&
        await this.#addMissing(isWanted);
      if (isWritten && isWanted()) copy = await this.#files.close();
      return copy;
    } finally {
      if (copy === undefined) await this.discard();
    }
  }

  /** Idempotent, and never rejects. */
  discard(): Promise<void> {
    return this.#files.remove();
  }

  async #add(index: number, content: Uint8Array): Promise<void> {
    const { clock, store } = this.#context;
    this.#freeBytes ??= store.disk.freeBytes();
    if (this.#bytes > ROOM_SHARE_MAX * await this.#freeBytes) return;
    const place = this.#missing.get(index);
    if (place === undefined || this.isDiscarded) return;
    this.#missing.delete(index);
    this.#addedAtMs.set(place, clock.nowMs());
    await this.#files.write(place, content);
  }

  /** Reads back the pieces that have waited long, as they do if the turn of this host comes late. */
  async #verifyAdded(isWanted: () => boolean): Promise<boolean> {
    const { clock, store } = this.#context;
    const nowMs = clock.nowMs();
    for (const [place, addedAtMs] of this.#addedAtMs) {
      if (nowMs - addedAtMs < VERIFIED_MS) continue;
      const content = await this.#files.read(place).catch(() => undefined);
      if (content === undefined || await store.hashOf(content) !== place.hash || !isWanted()) return false;
      freeBuffer(content);
    }
    return true;
  }

  /** After a damaged piece, it still reads the others. So one further download gets all that are damaged. */
  async #addMissing(isWanted: () => boolean): Promise<boolean> {
    const { store } = this.#context;
    await store.checkRoom(this.#missing.values().reduce((sum, { bytes }) => sum + bytes, 0));
    let isIntact = true;
    for await (const [place, content] of readAhead(store, this.#missing.values())) {
      if (!isWanted()) return false;
      if (content === undefined) isIntact = false;
      else if (isIntact) await this.#files.write(place, content);
      if (content !== undefined) freeBuffer(content);
    }
    return isIntact;
  }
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
