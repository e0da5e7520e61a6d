/**
 * Tracks which pieces of a file set are stored on this member. Per-piece operations take constant time, regardless of
 * the size of the set.
 */
import type { Random } from "../base/ports.ts";
import { decodeFileList, type FileList, LIST_BYTES_MAX, type Piece } from "./file_list.ts";
import type { FileSet, NamedSize } from "./file_set.ts";
import { PeerTable } from "./peer_table.ts";
import { PiecePicker } from "./piece_picker.ts";
import type { PieceStore } from "./piece_store.ts";

/** How many missing pieces a download chooses from, and how many wanted pieces a reply chooses from (67 MB of data). */
const CHOICE_MAX = 128;

export class StoredSet {
  readonly set: FileSet;
  readonly peers: PeerTable;
  readonly picker: PiecePicker;
  /** True during a rollout on the member that received the upload. All targets ask this member first. */
  isOrigin = false;
  /** Undefined until it is read or fetched. */
  list: FileList | undefined = undefined;
  /** The pieces of all files, in order. */
  pieces: readonly Piece[] = [];
  presentBytes = 0;
  readonly #store: PieceStore;
  /** Identical pieces share a hash, so one hash can have several indexes. */
  #indexesByHash: ReadonlyMap<string, readonly number[]> = new Map();
  /** 1 for each piece that the store has, and 0 for the others. */
  #presence = new Uint8Array(0);
  /** No piece before this index is missing. */
  #missingFrom = 0;
  #isDropped = false;

  constructor(set: FileSet, store: PieceStore, random: Random) {
    this.set = set;
    this.peers = new PeerTable(random);
    this.picker = new PiecePicker(random);
    this.#store = store;
    store.pin(set.digest);
  }

  /** Damage is noticed only when a piece is read. */
  get isWhole(): boolean {
    return this.firstMissing(1)?.length === 0;
  }

  /** The distinct hashes of the file list and the pieces. */
  get hashes(): string[] {
    return [this.set.digest, ...this.#indexesByHash.keys()];
  }

  contains(hash: string): boolean {
    return hash === this.set.digest || this.#indexesByHash.has(hash);
  }

  /** The indexes of the first pieces that the store lacks; undefined if it lacks the list. */
  firstMissing(countMax = CHOICE_MAX): number[] | undefined {
    if (this.list === undefined || !this.#store.has(this.set.digest)) return undefined;
    const missing: number[] = [];
    for (let from = this.#missingFrom; missing.length < countMax;) {
      const index = this.#presence.indexOf(0, from);
      if (index < 0) break;
      missing.push(index);
      from = index + 1;
    }
    this.#missingFrom = missing[0] ?? this.#presence.length;
    return missing;
  }

  /** Returns up to `CHOICE_MAX` of these pieces that are in the store, in the order given. */
  firstPresent(indexes: Iterable<number>): number[] {
    const present: number[] = [];
    for (const index of indexes) {
      if (this.#presence[index] === 1) present.push(index);
      if (present.length === CHOICE_MAX) break;
    }
    return present;
  }

  /** Call this whenever the store gains or loses a piece, even one from another set. */
  onStoreChanged(hash: string): void {
    const presence = Number(this.#store.has(hash));
    for (const index of this.#indexesByHash.get(hash) ?? []) {
      this.presentBytes += (presence - this.#presence[index]!) * this.pieces[index]!.bytes;
      this.#presence[index] = presence;
      if (presence === 0) this.#missingFrom = Math.min(this.#missingFrom, index);
    }
  }

  /** Reads the list from the store, if it is there. */
  async load(): Promise<void> {
    const encoded = this.list === undefined ? await this.readList() : undefined;
    if (encoded !== undefined) this.setList(encoded);
  }

  readList(): Promise<Uint8Array | undefined> {
    return this.#store.read(this.set.digest, LIST_BYTES_MAX);
  }

  /**
   * @param encoded the file list. Its hash must match the set's digest.
   * @throws {Error} if the list does not match the files announced for the set.
   */
  setList(encoded: Uint8Array): void {
    if (this.list !== undefined || this.#isDropped) return;
    const list = decodeFileList(encoded);
    if (!areSameFiles(list.files, this.set.files)) {
      throw new Error("the file list does not match the announced files");
    }
    this.list = list;
    this.pieces = list.files.flatMap(({ pieces }) => pieces);
    this.#presence = new Uint8Array(this.pieces.length);
    this.#indexesByHash = Map.groupBy(this.pieces.keys(), (index) => this.pieces[index]!.hash);
    for (const hash of this.#indexesByHash.keys()) {
      this.#store.pin(hash);
      this.onStoreChanged(hash);
    }
  }

  /** Lets the store delete the pieces. */
  drop(): void {
    this.#isDropped = true;
    for (const hash of this.hashes) this.#store.unpin(hash);
  }
}

function areSameFiles(a: readonly NamedSize[], b: readonly NamedSize[]): boolean {
  return a.length === b.length &&
    a.every(({ name, bytes }, at) => name === b[at]!.name && bytes === b[at]!.bytes);
}
