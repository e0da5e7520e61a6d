/**
 * Manages the file sets stored on this member. Callers reserve a set with {@linkcode FileSets.claim} or
 * {@linkcode FileSets.keep}. Reserved sets stay on disk and are served to other members. All other sets are deleted.
 * See protocol.md D.16.
 */
import { errorText } from "../base/error_text.ts";
import type { MetricsSink } from "../base/metrics.ts";
import type { Clock, Logger, Random } from "../base/ports.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { ChannelTransport, FileCrypto, FileDisk } from "../platform/platform.ts";
import { Download } from "./download.ts";
import { countEvicted } from "./eviction.ts";
import { type FileList } from "./file_list.ts";
import { faultOfFiles, type FileSet, namesText, PIECE_BYTES, totalBytes } from "./file_set.ts";
import { FrameCodec } from "./frames.ts";
import { PieceServer } from "./piece_server.ts";
import { PieceStore, type UntilUnused } from "./piece_store.ts";
import { makeCopy, type PrivateCopy } from "./private_copy.ts";
import { ReceiveWindow } from "./receive_window.ts";
import { type FileCounters, Reporter } from "./reporter.ts";
import type { SharedPort } from "./shared_port.ts";
import type { StoreDirectory } from "./store_directory.ts";
import { newCopyName } from "./store_layout.ts";
import { StoredSet } from "./stored_set.ts";
import type { MemberDirectory, TransferContext } from "./transfer_context.ts";
import { type SetLimits, Upload, type UploadUse } from "./upload.ts";

/** Copying fails after this many attempts have found damaged pieces. */
const COPY_TRIES = 4;
const RELEASED_TEXT = "the files are no longer needed";
const STOPPED_TEXT = "the agent has stopped";

export interface FileSetsOptions extends MemberDirectory {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: ChannelTransport;
  readonly port: SharedPort;
  readonly disk: FileDisk;
  readonly crypto: FileCrypto;
  readonly keyring: Keyring | undefined;
  readonly label: string;
  readonly logger: Logger;
  readonly metrics: MetricsSink;
  readonly setBytesMax: number;
  /**
   * Returns text for the next process to read with {@linkcode FileDisk.readMarker}. Kept as long as any set is stored.
   */
  readonly marker?: () => string;
  /** See {@linkcode PieceStore.load}. */
  readonly untilUnused?: UntilUnused;
  /** Simulations use small pieces. @default {PIECE_BYTES} */
  readonly pieceBytes?: number;
}

/** Identifies a set by its content. */
interface Digested {
  readonly digest: string;
}

export interface Progress {
  readonly presentBytes: number;
  readonly isWhole: boolean;
  /** The time since the download last made progress, or 0 if no download is running. */
  readonly idleMs: number;
  /** Why the last download failed, or "" if it did not. */
  readonly failure: string;
  /** Why requests to a member that has the set are failing, even though the download continues. */
  readonly holderError?: string | undefined;
}

/** The sets to keep on disk even if they are not claimed. */
export interface KeptSets {
  readonly required: readonly FileSet[];
  /** Sets that are deleted in this order when the disk is full, unless they are also required. */
  readonly spare: readonly FileSet[];
}

export interface ClaimOptions {
  /** A member that probably has the set. */
  readonly holder?: string;
  /** True for a set that was just uploaded, and that many members are about to fetch. */
  readonly isOrigin?: boolean;
  /** True to fetch only the file list. Pieces that are already stored are still kept and served to other members. */
  readonly isListOnly?: boolean;
  /** How many handlers need a copy at once. Old sets are evicted only if all the copies would then fit. @default {1} */
  readonly copies?: number;
}

/** Some files of a set. */
export interface CopyPart {
  readonly set: FileSet;
  readonly names: readonly string[];
}

/** Keeps a set on disk, and fetches any missing pieces. */
export interface Claim {
  readonly set: FileSet;
  readonly progress: Progress;
  /** Resolves once {@linkcode progress} includes the pieces that were already on disk. */
  readonly loaded: Promise<unknown>;
  /**
   * Waits until the set is complete, with no timeout, and makes a verified copy. Also syncs the stored set, so that it
   * survives a power failure.
   * @param parts the files to copy instead of this set's. The caller must have claimed their sets.
   * @throws {Error} if the disk is full or fails, or if {@linkcode release} was called.
   */
  copy(parts?: readonly CopyPart[]): Promise<PrivateCopy>;
  /** Waits for the file list, with no timeout. @throws {Error} in the same cases as {@linkcode copy}. */
  list(): Promise<FileList>;
  /** Idempotent. Does not delete the copies. */
  release(): void;
}

interface Entry {
  readonly stored: StoredSet;
  /** The number of copies for each claim; 0 if it needs only the list. */
  readonly claims: Map<Claim, number>;
  isKept: boolean;
  download: Download | undefined;
  failure: string;
}

export class FileSets {
  readonly #context: TransferContext;
  readonly #port: SharedPort;
  readonly #limits: SetLimits;
  readonly #store: PieceStore;
  readonly #window = new ReceiveWindow();
  /** Keyed by digest. The caller limits how many sets it claims and keeps. */
  readonly #entries = new Map<string, Entry>();
  /** The kept sets that may be deleted to free up space, in eviction order. */
  #spare = new Set<Entry>();
  #isClosed = false;

  /** @param kept see {@linkcode keep}. @throws {Error} if the directory cannot be read. */
  static async open(options: FileSetsOptions, kept: KeptSets): Promise<FileSets> {
    const sets = new FileSets(options);
    await sets.#store.load(options.untilUnused);
    await sets.keep(kept);
    options.port.files = new PieceServer(sets.#context, (digest) => sets.#entries.get(digest)?.stored);
    return sets;
  }

  private constructor(options: FileSetsOptions) {
    const { clock, random, transport, crypto, setBytesMax, pieceBytes = PIECE_BYTES } = options;
    const reporter = new Reporter(clock, options.logger, options.metrics);
    const codec = new FrameCodec(crypto, random, options.keyring, options.label);
    this.#store = new PieceStore(options.disk, crypto, clock, reporter, {
      onChanged: (hash) => this.#entries.forEach(({ stored }) => stored.onStoreChanged(hash)),
      marker: options.marker ?? (() => ""),
      onDamaged: (hash) => this.#onDamaged(hash),
      canFree: (bytes) => this.#evictedFor(bytes).length > 0,
      free: (bytes) => this.#free(bytes),
    });
    this.#context = { clock, random, transport, members: options, codec, store: this.#store, reporter };
    this.#port = options.port;
    this.#limits = { setBytesMax, pieceBytes };
  }

  get counters(): Readonly<FileCounters> {
    return this.#context.reporter.counters;
  }

  /** The total size of the stored sets. A shared piece is counted once for each set. */
  get keptBytes(): number {
    return this.#entries.values().reduce((sum, { stored }) => sum + stored.presentBytes, 0);
  }

  get directory(): Pick<StoreDirectory, "unremoved"> {
    return this.#store.directory;
  }

  /** Damage is noticed only when a piece is read. */
  hasWhole({ digest }: Digested): boolean {
    return this.#entries.get(digest)?.stored.isWhole ?? false;
  }

  /** Like {@linkcode hasWhole}, but also detects a deleted directory by looking for the list and the last piece. */
  async isOnDisk(set: Digested): Promise<boolean> {
    if (!this.hasWhole(set)) return false;
    const ends = [set.digest, this.#entries.get(set.digest)!.stored.hashes.at(-1)!];
    const found = await Promise.all(
      ends.map((hash) => this.#store.disk.read(hash, 1).catch(() => undefined)),
    );
    return !found.includes(undefined);
  }

  /** Undefined unless this member has the list. */
  listOf({ digest }: Digested): FileList | undefined {
    return this.#entries.get(digest)?.stored.list;
  }

  hasPart({ digest }: Digested): boolean {
    return this.#entries.has(digest) && this.#store.has(digest);
  }

  /** Starts uploading a new set. Claim the set before closing the upload. */
  upload(use: UploadUse = {}): Upload {
    return new Upload(
      this.#store,
      this.#context.random,
      { ...this.#limits, ...use },
      () => void this.#sweep(),
    );
  }

  /** Creates an empty directory for a handler. */
  async emptyCopy(): Promise<PrivateCopy> {
    const directory = newCopyName(this.#context.random);
    const path = await this.#store.disk.makeSubdirectory(directory);
    return { path, remove: () => this.#store.directory.remove(directory) };
  }

  claim(
    set: FileSet,
    { holder = "", isOrigin = false, isListOnly = false, copies = 1 }: ClaimOptions = {},
  ): Claim {
    const entry = this.#entryOf(set);
    if (this.#context.members.addressOf(holder) !== undefined) entry.stored.peers.addHolder(holder);
    // A download that cannot find a holder backs off. Reset the backoff, because the new claim may know of a holder.
    entry.download?.renew();
    const released = Promise.withResolvers<string>();
    const progressOf = () => this.#progressOf(entry);
    const claim: Claim = {
      set,
      loaded: entry.stored.load().catch(() => {}),
      get progress() {
        return progressOf();
      },
      copy: (parts = [{ set, names: set.files.map(({ name }) => name) }]) =>
        this.#copy(parts, () => entry.claims.has(claim), released.promise),
      list: () => this.#list(entry),
      release: () => {
        if (!entry.claims.delete(claim)) return;
        released.resolve(RELEASED_TEXT);
        if (isOrigin) entry.stored.isOrigin = false;
        if (entry.claims.size === 0) entry.download?.end(RELEASED_TEXT);
        void this.#sweep();
      },
    };
    entry.claims.set(claim, isListOnly ? 0 : Math.max(1, copies));
    entry.stored.isOrigin ||= isOrigin;
    void this.#fetch(entry);
    return claim;
  }

  /**
   * Replaces the list of sets to keep without a claim. Their missing pieces are fetched only if corruption is detected.
   * Never rejects.
   */
  async keep({ required, spare }: KeptSets): Promise<void> {
    for (const entry of this.#entries.values()) entry.isKept = false;
    for (const set of [...required, ...spare]) this.#entryOf(set).isKept = true;
    this.#spare = new Set(spare.map((set) => this.#entryOf(set)));
    for (const set of required) this.#spare.delete(this.#entryOf(set));
    await this.#loadLists();
    await this.#sweep();
  }

  /** Call this when the text returned by the `marker` option changes. */
  saveMarker(): void {
    this.#store.saveMarker();
  }

  /** Stops all downloads. The pieces stay on disk, unless the directory is temporary. */
  close(): void {
    this.#isClosed = true;
    this.#port.files = undefined;
    for (const { download } of this.#entries.values()) download?.end(STOPPED_TEXT);
    this.#store.disk.close();
  }

  #entryOf(set: FileSet): Entry {
    const entry = this.#entries.get(set.digest) ?? {
      stored: new StoredSet(set, this.#store, this.#context.random),
      claims: new Map(),
      isKept: false,
      download: undefined,
      failure: "",
    };
    this.#entries.set(set.digest, entry);
    return entry;
  }

  #progressOf({ stored, download, failure }: Entry): Progress {
    const idleMs = download?.isOver === false ? this.#context.clock.nowMs() - download.progressAtMs : 0;
    return {
      presentBytes: stored.presentBytes,
      isWhole: stored.isWhole,
      idleMs,
      failure,
      holderError: download?.holderError,
    };
  }

  /** Starts a download, unless one is already running. @returns the download's failure, or "". */
  async #fetch(entry: Entry): Promise<string> {
    const { stored } = entry;
    if (entry.download?.isOver === false) return await entry.download.ended;
    entry.failure = this.#isClosed ? STOPPED_TEXT : this.#refusal(stored);
    if (entry.failure !== "") return entry.failure;
    const copies = () => entry.claims.size === 0 ? 1 : Math.max(...entry.claims.values());
    const download = new Download(this.#context, stored, this.#window, copies);
    entry.download = download;
    const failure = await download.ended;
    if (entry.download === download) entry.failure = failure;
    return failure;
  }

  /** Why the set must not be fetched, or "". The size limit does not apply to a set that is already complete. */
  #refusal(stored: StoredSet): string {
    return faultOfFiles(stored.set.files, stored.isWhole ? totalBytes(stored.set) : this.#limits.setBytesMax);
  }

  async #list(entry: Entry): Promise<FileList> {
    await entry.stored.load();
    const failure = entry.stored.list === undefined ? await this.#fetch(entry) : "";
    if (entry.stored.list === undefined) throw new Error(failure);
    return entry.stored.list;
  }

  async #copy(
    parts: readonly CopyPart[],
    isClaimed: () => boolean,
    released: Promise<string>,
  ): Promise<PrivateCopy> {
    if (!isClaimed()) throw new Error(RELEASED_TEXT);
    const entries = parts.map(({ set }) => this.#entryOf(set));
    // Reread the lists from disk. They are cached in memory, so nothing else would notice if a file were missing.
    await Promise.all(entries.map(({ stored }) => stored.readList()));
    for (let tries = 0; tries < COPY_TRIES; tries++) {
      for (const entry of entries) {
        const failure = isClaimed() ? await Promise.race([this.#fetch(entry), released]) : RELEASED_TEXT;
        if (failure !== "") throw new Error(failure);
      }
      const files = parts.flatMap(({ names }, index) =>
        entries[index]!.stored.list!.files.filter(({ name }) => names.includes(name))
      );
      // Use a random name, so that a copy that could not be deleted is never reused.
      const directory = newCopyName(this.#context.random);
      const [copy] = await Promise.all([
        makeCopy(this.#store, { files }, directory, () => isClaimed() && !this.#isClosed),
        this.#store.sync(entries.flatMap(({ stored }) => stored.hashes)),
      ]);
      if (copy !== undefined) return copy;
    }
    throw new Error("its disk keeps corrupting the files. Check the disk");
  }

  #onDamaged(hash: string): void {
    this.#context.reporter.count("damagedPieces");
    for (const entry of this.#entries.values().filter(({ stored }) => stored.contains(hash))) {
      this.#context.reporter.warn(
        `Stored file set ${namesText(entry.stored.set)} is damaged and will be fetched again. Check the disk`,
      );
      void this.#fetch(entry);
    }
  }

  /** The spare sets to delete in order to free `bytes`. Empty if even deleting all of them would not be enough. */
  #evictedFor(bytes: number): Entry[] {
    const candidates = [...this.#spare].filter(({ claims, stored }) =>
      claims.size === 0 && stored.presentBytes > 0
    );
    return candidates.slice(0, countEvicted(candidates.map(({ stored }) => stored), bytes, this.#store));
  }

  #free(bytes: number): Promise<void> {
    for (const entry of this.#evictedFor(bytes)) {
      entry.isKept = false;
      this.#spare.delete(entry);
      this.#context.reporter.warn(
        `Deleting old file set ${
          namesText(entry.stored.set)
        }, because the disk is full. Rolling back to it will require a copy from another host`,
      );
    }
    return this.#sweep();
  }

  #sweep(): Promise<void> {
    for (const [digest, entry] of this.#entries) {
      if (entry.isKept || entry.claims.size > 0) continue;
      entry.download?.end(RELEASED_TEXT);
      entry.stored.drop();
      this.#entries.delete(digest);
    }
    return this.#store.sweep(async () => !this.#isClosed && await this.#loadLists());
  }

  /** @returns false if a list cannot be read now. Its pieces are then unknown, so no piece may be deleted. */
  async #loadLists(): Promise<boolean> {
    let isComplete = true;
    for (const { stored } of this.#entries.values().filter(({ stored }) => stored.list === undefined)) {
      await stored.load().catch((error) => {
        this.#context.reporter.warn(`Cannot read file set ${namesText(stored.set)}: ${errorText(error)}`);
        isComplete = false;
      });
    }
    return isComplete;
  }
}
