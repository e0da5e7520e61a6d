/** A set that this member keeps, whole or in part. */
import type { Random } from "../base/ports.ts";
import type { Sending } from "./choice.ts";
import { decodeFileList, type FileList, LIST_BYTES_MAX, type Piece } from "./file_list.ts";
import type { FileSet } from "./file_set.ts";
import { PeerTable } from "./peer_table.ts";
import type { PieceStore } from "./piece_store.ts";

export class HeldSet {
  readonly set: FileSet;
  readonly peers: PeerTable;
  /** By the index of the piece. */
  readonly sent = new Map<number, Sending>();
  /** True while the roll-out lasts for which a command has uploaded it. */
  isOrigin = false;
  /** Undefined until it is read or fetched. */
  list: FileList | undefined = undefined;
  /** Those of all files, in their order. */
  pieces: readonly Piece[] = [];
  readonly #store: PieceStore;
  #isDropped = false;

  constructor(set: FileSet, store: PieceStore, random: Random) {
    this.set = set;
    this.peers = new PeerTable(random);
    this.#store = store;
    store.pin(set.digest);
  }

  /** The indexes of the pieces that the store lacks; undefined if it lacks the list. */
  get missing(): number[] | undefined {
    if (this.list === undefined || !this.#store.has(this.set.digest)) return undefined;
    return this.indexes((_, isPresent) => !isPresent);
  }

  /** Damage is noticed only when a piece is read. */
  get isWhole(): boolean {
    return this.missing?.length === 0;
  }

  get presentBytes(): number {
    return this.pieces.reduce((sum, { hash, bytes }) => this.#store.has(hash) ? sum + bytes : sum, 0);
  }

  /** Those of the list and of the pieces. */
  get hashes(): string[] {
    return [this.set.digest, ...this.pieces.map(({ hash }) => hash)];
  }

  indexes(isWanted: (index: number, isPresent: boolean) => boolean): number[] {
    const found: number[] = [];
    this.pieces.forEach(({ hash }, index) => {
      if (isWanted(index, this.#store.has(hash))) found.push(index);
    });
    return found;
  }

  /** Reads the list from the store, if it is there. */
  async load(): Promise<void> {
    const encoded = this.list === undefined ? await this.readList() : undefined;
    if (encoded !== undefined) this.takeList(encoded);
  }

  readList(): Promise<Uint8Array | undefined> {
    return this.#store.read(this.set.digest, LIST_BYTES_MAX);
  }

  /** @param encoded has the digest of the set. @throws {Error} if it has other files than the set has announced. */
  takeList(encoded: Uint8Array): void {
    if (this.list !== undefined || this.#isDropped) return;
    const list = decodeFileList(encoded);
    const textOf = ({ files }: Pick<FileSet, "files">) =>
      files.map(({ name, bytes }) => `${name}/${bytes}`).join("/");
    if (textOf(list) !== textOf(this.set)) throw new Error("the list has other files than were announced");
    this.list = list;
    this.pieces = list.files.flatMap(({ pieces }) => pieces);
    for (const { hash } of this.pieces) this.#store.pin(hash);
  }

  /** Lets the store delete the pieces. */
  drop(): void {
    this.#isDropped = true;
    for (const hash of this.hashes) this.#store.unpin(hash);
  }
}
