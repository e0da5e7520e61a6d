/**
 * The sets of files of one member. It keeps those that are claimed or listed by {@linkcode FileSets.keep}, gives their
 * pieces to other members, and deletes all else. It knows nothing of roll-outs. See protocol.md D.16.
 */
import { errorText } from "../base/error_text.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import type { MetricsSink } from "../base/metrics.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { FileDisk } from "../platform/platform.ts";
import { Download } from "./download.ts";
import { faultOfFiles, type FileSet, PIECE_BYTES, totalBytes } from "./file_set.ts";
import { FileFrames, type FrameParts } from "./frames.ts";
import { HeldSet } from "./held_set.ts";
import type { FileCounters, TransferParts } from "./parts.ts";
import { PieceServer } from "./piece_server.ts";
import { PieceStore } from "./piece_store.ts";
import { makeCopy, type PrivateCopy } from "./private_copy.ts";
import type { SharedPort } from "./shared_port.ts";
import { newCopyName } from "./store_layout.ts";
import { Upload } from "./upload.ts";

/** A disk that damages a set this often while one copy is made will not keep it. */
const COPY_TRIES = 4;
const RELEASED_TEXT = "the files are no longer needed";

const METRICS: Readonly<Record<keyof FileCounters, string>> = {
  sentBytes: "agent.files.sent",
  receivedBytes: "agent.files.received",
  rejectedPieces: "agent.files.rejected",
  damagedPieces: "agent.files.damaged",
  refusedRequests: "agent.files.refused",
};

export interface FileSetsParts
  extends FrameParts, Pick<TransferParts, "clock" | "transport" | "self" | "addressOf"> {
  readonly port: SharedPort;
  readonly disk: FileDisk;
  readonly logger: Logger;
  readonly metrics: MetricsSink;
  readonly setBytesMax: number;
  /** Simulations use small pieces. @default {PIECE_BYTES} */
  readonly pieceBytes?: number;
  /** Finds some members that have the set. They name further ones. Must not reject. */
  findHolders(set: FileSet): Promise<readonly string[]>;
}

export interface Progress {
  readonly presentBytes: number;
  readonly isWhole: boolean;
  /** The time without a new piece; 0 unless it is fetching. */
  readonly idleMs: number;
  /** Why the last download has failed; "" if it has not. */
  readonly failure: string;
}

/** Keeps a set, and fetches what is missing of it. */
export interface Claim {
  readonly set: FileSet;
  readonly progress: Progress;
  /** Resolves when {@linkcode progress} counts the pieces that the disk had already. */
  readonly loaded: Promise<unknown>;
  /**
   * Waits without a time limit until the set is whole, and makes a verified copy. The kept set then survives
   * a power failure.
   * @throws {Error} without room, after another failure of the disk, and after {@linkcode release}.
   */
  copy(): Promise<PrivateCopy>;
  /** Idempotent. Copies stay. */
  release(): void;
}

interface Entry {
  readonly held: HeldSet;
  readonly claims: Set<Claim>;
  isKept: boolean;
  download: Download | undefined;
  failure: string;
}

export class FileSets {
  readonly counters: FileCounters = {
    sentBytes: 0,
    receivedBytes: 0,
    rejectedPieces: 0,
    damagedPieces: 0,
    refusedRequests: 0,
  };
  readonly #parts: FileSetsParts;
  readonly #transfer: TransferParts;
  readonly #store: PieceStore;
  /** By digest. The caller bounds its claims and what it keeps. */
  readonly #entries = new Map<string, Entry>();
  #isClosed = false;

  /** @param kept see {@linkcode keep}. @throws {Error} if the directory cannot be read. */
  static async open(parts: FileSetsParts, kept: readonly FileSet[]): Promise<FileSets> {
    const sets = new FileSets(parts);
    await sets.#store.load();
    await sets.keep(kept);
    parts.port.files = new PieceServer(sets.#transfer, (digest) => sets.#entries.get(digest)?.held);
    return sets;
  }

  private constructor(parts: FileSetsParts) {
    const { clock, logger, metrics } = parts;
    const log = new LogLimiter(clock, logger, 20, 0.2);
    const warn = (text: string) => log.log(LogLevel.warn, `agent: ${text}`);
    const count = (counter: keyof FileCounters, amount: number) => {
      this.counters[counter] += amount;
      if (amount > 0) metrics.counter(METRICS[counter], amount);
    };
    this.#parts = parts;
    this.#store = new PieceStore({ ...parts, warn, onDamaged: (hash) => this.#onDamaged(hash) });
    this.#transfer = { ...parts, frames: new FileFrames(parts), store: this.#store, count, warn };
  }

  /** The size of all sets on the disk. Pieces that they share count for each. */
  get keptBytes(): number {
    return this.#entries.values().reduce((sum, { held }) => sum + held.presentBytes, 0);
  }

  /** Damage is noticed only when a piece is read. */
  hasWhole({ digest }: Pick<FileSet, "digest">): boolean {
    return this.#entries.get(digest)?.held.isWhole ?? false;
  }

  /** Like {@linkcode hasWhole}, but it also notices a deleted directory: it looks for the list and the last piece. */
  async isOnDisk(set: Pick<FileSet, "digest">): Promise<boolean> {
    if (!this.hasWhole(set)) return false;
    const ends = [set.digest, this.#entries.get(set.digest)!.held.hashes.at(-1)!];
    const found = await Promise.all(
      ends.map((hash) => this.#parts.disk.read(hash, 1).catch(() => undefined)),
    );
    return !found.includes(undefined);
  }

  hasPart({ digest }: Pick<FileSet, "digest">): boolean {
    return this.#entries.has(digest) && this.#store.has(digest);
  }

  /** Begins a new set. Claim it before the upload is closed. */
  upload(): Upload {
    const { random, setBytesMax, pieceBytes = PIECE_BYTES } = this.#parts;
    return new Upload({
      store: this.#store,
      random,
      setBytesMax,
      pieceBytes,
      onClosed: () => void this.#sweep(),
    });
  }

  /** @param isOrigin true for a set that was just uploaded, and that many members are about to fetch. */
  claim(set: FileSet, isOrigin = false): Claim {
    const entry = this.#entryOf(set);
    // A download may have long been without a holder, and whoever claims the set now may bring one.
    entry.download?.renew();
    const released = Promise.withResolvers<string>();
    const progressOf = () => this.#progressOf(entry);
    const claim: Claim = {
      set,
      loaded: entry.held.load().catch(() => {}),
      get progress() {
        return progressOf();
      },
      copy: () => this.#copy(entry, claim, released.promise),
      release: () => {
        if (!entry.claims.delete(claim)) return;
        released.resolve(RELEASED_TEXT);
        if (isOrigin) entry.held.isOrigin = false;
        if (entry.claims.size === 0) entry.download?.end(RELEASED_TEXT);
        void this.#sweep();
      },
    };
    entry.claims.add(claim);
    entry.held.isOrigin ||= isOrigin;
    void this.#fetch(entry);
    return claim;
  }

  /** Replaces the sets that stay without a claim. Their missing pieces are fetched only after damage. Never rejects. */
  async keep(sets: readonly FileSet[]): Promise<void> {
    for (const entry of this.#entries.values()) entry.isKept = false;
    for (const set of sets) this.#entryOf(set).isKept = true;
    await this.#loadLists();
    await this.#sweep();
  }

  /** Ends all downloads, and deletes nothing more but a temporary directory. */
  close(): void {
    this.#isClosed = true;
    this.#parts.port.files = undefined;
    for (const { download } of this.#entries.values()) download?.end("the agent has stopped");
    this.#parts.disk.close();
  }

  #entryOf(set: FileSet): Entry {
    const entry = this.#entries.get(set.digest) ?? {
      held: new HeldSet(set, this.#store, this.#parts.random),
      claims: new Set(),
      isKept: false,
      download: undefined,
      failure: "",
    };
    this.#entries.set(set.digest, entry);
    return entry;
  }

  #progressOf({ held, download, failure }: Entry): Progress {
    const idleMs = download?.isOver === false ? this.#parts.clock.nowMs() - download.progressAtMs : 0;
    return { presentBytes: held.presentBytes, isWhole: held.isWhole, idleMs, failure };
  }

  /** Starts a download, unless one runs. @returns its result. */
  async #fetch(entry: Entry): Promise<string> {
    const { held } = entry;
    if (entry.download?.isOver === false) return await entry.download.ended;
    entry.failure = this.#isClosed ? "the agent has stopped" : this.#refusal(held);
    if (entry.failure !== "") return entry.failure;
    const download = new Download(this.#transfer, held, () => this.#parts.findHolders(held.set));
    entry.download = download;
    const failure = await download.ended;
    if (entry.download === download) entry.failure = failure;
    return failure;
  }

  /** A lower limit does not apply to a set that is there already. */
  #refusal(held: HeldSet): string {
    return faultOfFiles(held.set.files, held.isWhole ? totalBytes(held.set) : this.#parts.setBytesMax);
  }

  async #copy(entry: Entry, claim: Claim, released: Promise<string>): Promise<PrivateCopy> {
    const isWanted = () => entry.claims.has(claim) && !this.#isClosed;
    for (let tries = 0; tries < COPY_TRIES; tries++) {
      const failure = entry.claims.has(claim)
        ? await Promise.race([this.#fetch(entry), released])
        : RELEASED_TEXT;
      if (failure !== "") throw new Error(failure);
      // An earlier handler can have left a directory that this user cannot delete.
      const directory = newCopyName(this.#parts.random);
      const [copy] = await Promise.all([
        makeCopy({ store: this.#store, disk: this.#parts.disk, directory, isWanted }, entry.held.list!),
        this.#store.sync(entry.held.hashes),
      ]);
      if (copy !== undefined) return copy;
    }
    throw new Error("its disk damages the files again and again. Check the disk");
  }

  #onDamaged(hash: string): void {
    this.#transfer.count("damagedPieces", 1);
    for (const entry of this.#entries.values().filter(({ held }) => held.hashes.includes(hash))) {
      this.#transfer.warn(
        `The kept files ${entry.held.set.id} are damaged, and are fetched again. Check the disk`,
      );
      void this.#fetch(entry);
    }
  }

  #sweep(): Promise<void> {
    for (const [digest, entry] of this.#entries) {
      if (entry.isKept || entry.claims.size > 0) continue;
      entry.download?.end(RELEASED_TEXT);
      entry.held.drop();
      this.#entries.delete(digest);
    }
    return this.#store.sweep(async () => !this.#isClosed && await this.#loadLists());
  }

  /** @returns false if a list cannot be read now. Nobody knows then which pieces it needs. */
  async #loadLists(): Promise<boolean> {
    let isComplete = true;
    for (const { held } of this.#entries.values().filter(({ held }) => held.list === undefined)) {
      await held.load().catch((error) => {
        this.#transfer.warn(`The files ${held.set.id} cannot be read: ${errorText(error)}`);
        isComplete = false;
      });
    }
    return isComplete;
  }
}
