/** The directory with the files of a set for one handler, which may change or move them. copy_draft.ts fills it. */
import type { GrowingFile } from "../platform/platform.ts";
import type { FileList, Piece } from "./file_list.ts";
import type { PieceStore } from "./piece_store.ts";

export interface PrivateCopy {
  /** The absolute path of the directory with the files. */
  readonly path: string;
  /** Never rejects. */
  remove(): Promise<void>;
}

/** A piece, and where it belongs. */
export interface Place extends Piece {
  /** The index of its file. */
  readonly file: number;
  readonly offset: number;
}

/** In the order of the pieces. */
export function placesOf({ files, pieceBytes }: FileList): Place[] {
  return files.flatMap(({ pieces }, file) =>
    pieces.map((piece, index) => ({ ...piece, file, offset: index * pieceBytes }))
  );
}

/** The open files of a copy. The first operation creates them. Operations take turns, and all fail after one has. */
export class CopyFiles {
  readonly #store: PieceStore;
  readonly #list: FileList;
  readonly #directory: string;
  readonly #files: GrowingFile[] = [];
  #lastOperation: Promise<unknown> | undefined = undefined;
  #removal: Promise<void> | undefined = undefined;

  /** @param directory the name of a new entry of the store's directory. */
  constructor(store: PieceStore, list: FileList, directory: string) {
    this.#store = store;
    this.#list = list;
    this.#directory = directory;
  }

  get isRemoved(): boolean {
    return this.#removal !== undefined;
  }

  write({ file, offset }: Place, content: Uint8Array): Promise<void> {
    return this.#inTurn(() => this.#files[file]!.write(offset, content));
  }

  read({ file, offset, bytes }: Place): Promise<Uint8Array> {
    return this.#inTurn(() => this.#files[file]!.read(offset, bytes));
  }

  /** @returns undefined if a file is missing or has the wrong size, as after an operator has cleaned up. */
  async close(): Promise<PrivateCopy | undefined> {
    const sizes = await this.#inTurn(() => Promise.all(this.#files.map((file) => file.sizeAtPath())));
    this.#closeFiles();
    if (this.#list.files.some(({ bytes }, at) => sizes[at] !== bytes)) return undefined;
    return { path: this.#files[0]!.directory, remove: () => this.remove() };
  }

  /** Idempotent, and never rejects. No other operation may follow. */
  remove(): Promise<void> {
    return this.#removal ??= this.#closeAndDelete();
  }

  #inTurn<T>(operation: () => Promise<T>): Promise<T> {
    const result = (this.#lastOperation ?? this.#createFiles()).then(operation);
    this.#lastOperation = result;
    return result;
  }

  async #createFiles(): Promise<void> {
    for (const { name } of this.#list.files) {
      this.#files.push(await this.#store.disk.create(this.#directory, name));
    }
  }

  #closeFiles(): void {
    for (const file of this.#files) file.close();
  }

  async #closeAndDelete(): Promise<void> {
    await this.#lastOperation?.catch(() => {});
    this.#closeFiles();
    await this.#store.removeEntry(this.#directory);
  }
}
