/** Receives files from a client, splits them into pieces, and stores them as a set that other members can download. */
import { compareBytewise } from "../base/go_text.ts";
import type { Random } from "../base/ports.ts";
import { freeBuffer } from "./free_buffer.ts";
import { encodeFileList, type FileList, type ListedFile, type Piece, PIECES_MAX } from "./file_list.ts";
import { faultOfFiles, type FileSet, type NamedSize, newSetId, totalBytes } from "./file_set.ts";
import { DISK_CONCURRENCY, type PieceStore } from "./piece_store.ts";

export interface SetLimits {
  readonly pieceBytes: number;
  readonly setBytesMax: number;
}

export interface UploadUse {
  /** True to store only the file list. The pieces are hashed but not stored. */
  readonly isDryRun?: boolean;
  /** How many copies the handlers of this host will get. @default {0} */
  readonly copies?: number;
}

interface UploadedFile {
  readonly name: string;
  bytes: number;
  /** These promises never reject. Failures are stored in `#error`. */
  readonly pieces: Promise<Piece>[];
}

/** Method calls must not overlap. After an error, the only useful call is {@linkcode close}. */
export class Upload {
  readonly #store: PieceStore;
  readonly #random: Random;
  readonly #options: SetLimits & UploadUse;
  readonly #onClosed: () => void;
  readonly #files: UploadedFile[] = [];
  /** The pieces that are being stored, oldest first. */
  readonly #storing: Promise<Piece>[] = [];
  readonly #pinned: string[] = [];
  /** Buffers small chunks until they fill a piece. */
  readonly #piece: Uint8Array;
  #pieceLength = 0;
  #error: unknown = undefined;
  #isClosed = false;

  /** @param onClosed called when the upload no longer pins its pieces. */
  constructor(store: PieceStore, random: Random, options: SetLimits & UploadUse, onClosed: () => void) {
    this.#store = store;
    this.#random = random;
    this.#options = options;
    this.#onClosed = onClosed;
    this.#piece = new Uint8Array(options.pieceBytes);
  }

  /**
   * Rejects invalid or oversized files before their contents are sent. Does not evict anything.
   * @param files the names and sizes. An unknown size is given as 0.
   */
  async announce(files: readonly NamedSize[]): Promise<void> {
    this.#check(files);
    await this.#store.checkRoom(totalBytes({ files }), this.#bytesOfCopies(files));
  }

  /**
   * Appends to the current file, or starts a new file if the name differs.
   * @param bytes must not change until the promise settles.
   */
  async append(name: string, bytes: Uint8Array): Promise<void> {
    if (this.#files.at(-1)?.name !== name) {
      await this.#endPiece();
      this.#files.push({ name, bytes: 0, pieces: [] });
    }
    this.#files.at(-1)!.bytes += bytes.length;
    this.#check(this.#files);
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + this.#piece.length - this.#pieceLength);
      at += part.length;
      // Fast path: the CLI sends whole pieces, which only need to be copied once.
      if (part.length === this.#piece.length) await this.#addPiece(new Uint8Array(part));
      else await this.#collect(part);
    }
  }

  /**
   * Creates the set, which the store keeps until {@linkcode close}. The digest does not depend on the file order.
   * @param base a list whose files are added to the set, without their pieces, unless an uploaded file has the same
   *   name. A later call may use a different base.
   * @param isIncluded selects the uploaded files. Each call may select others.
   */
  async finish(base?: FileList, isIncluded = (_name: string) => true): Promise<FileSet> {
    const { pieceBytes } = this.#options;
    await this.#endPiece();
    const uploaded = await Promise.all(
      this.#files.filter(({ name }) => isIncluded(name)).map(async (file) => ({
        ...file,
        pieces: await Promise.all(file.pieces),
      })),
    );
    const files = [...uploaded, ...this.#keptOf(base)].sort((a, b) => compareBytewise(a.name, b.name));
    this.#check(files);
    const { hash: digest } = await this.#storePiece(encodeFileList({ pieceBytes, files }), "list");
    this.#check(files);
    return { id: newSetId(this.#random), digest, files: files.map(({ name, bytes }) => ({ name, bytes })) };
  }

  /** The files of a base that no uploaded file replaces. */
  #keptOf(base: FileList | undefined): ListedFile[] {
    if (base === undefined) return [];
    if (base.pieceBytes !== this.#options.pieceBytes) {
      throw new Error("the kept files use a different piece size");
    }
    return base.files.filter(({ name }) => !this.#files.some((file) => file.name === name));
  }

  /** Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#error ??= new Error("the upload has ended");
    void Promise.all(this.#storing).then(() => {
      for (const hash of this.#pinned.splice(0)) this.#store.unpin(hash);
      this.#onClosed();
    });
  }

  #check(files: readonly NamedSize[]): void {
    const { setBytesMax, pieceBytes } = this.#options;
    const fault = faultOfFiles(files, Math.min(setBytesMax, PIECES_MAX * pieceBytes));
    if (fault !== "") this.#error ??= new Error(fault);
    if (this.#error !== undefined) throw this.#error;
  }

  #bytesOfCopies(files: readonly NamedSize[]): number {
    return (this.#options.copies ?? 0) * totalBytes({ files });
  }

  async #collect(part: Uint8Array): Promise<void> {
    this.#piece.set(part, this.#pieceLength);
    this.#pieceLength += part.length;
    if (this.#pieceLength === this.#piece.length) await this.#endPiece();
  }

  async #endPiece(): Promise<void> {
    if (this.#pieceLength === 0) return;
    const bytes = this.#piece.slice(0, this.#pieceLength);
    this.#pieceLength = 0;
    await this.#addPiece(bytes);
  }

  /** Waits only if several pieces are still being stored. */
  async #addPiece(bytes: Uint8Array): Promise<void> {
    this.#files.at(-1)!.pieces.push(this.#storePiece(bytes, "piece"));
    if (this.#storing.length < DISK_CONCURRENCY) return;
    await this.#storing[0];
    this.#storing.shift();
  }

  /** Verifies the piece if it is already stored, because it may be damaged and this upload may be its only source. */
  async #keep(hash: string, bytes: Uint8Array, kind: "piece" | "list"): Promise<void> {
    const store = this.#store;
    store.pin(hash);
    this.#pinned.push(hash);
    const kept = await store.read(hash, bytes.length);
    if (kept !== undefined) freeBuffer(kept);
    else if (kind === "list") await store.writeList(hash, bytes);
    else await store.write(hash, bytes, this.#bytesOfCopies(this.#files));
  }

  #storePiece(bytes: Uint8Array, kind: "piece" | "list"): Promise<Piece> {
    const work = async () => {
      const hash = await this.#store.hashOf(bytes);
      if (kind === "list" || !this.#options.isDryRun) await this.#keep(hash, bytes, kind);
      const piece = { hash, bytes: bytes.length };
      freeBuffer(bytes);
      return piece;
    };
    const stored = (this.#isClosed ? Promise.reject(this.#error) : work()).catch((error) => {
      this.#error ??= error;
      return { hash: "", bytes: 0 };
    });
    this.#storing.push(stored);
    return stored;
  }
}
