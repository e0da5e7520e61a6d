/**
 * The interfaces that lib/transfer uses to handle large files. This module contains only types, which platform.ts
 * re-exports.
 */

export interface FilePorts {
  readonly crypto: FileCrypto;
  /**
   * Creates nothing before the first write.
   * @param path undefined for a temporary directory, which {@linkcode FileDisk.close} removes.
   */
  openDisk(path: string | undefined): FileDisk;
  /** The disk space available to a directory, which need not exist yet. Undefined if the OS does not report it. */
  roomAt(path: string): Promise<DiskRoom | undefined>;
}

export interface DiskRoom {
  readonly freeBytes: number;
  /** The size of the whole file system. */
  readonly diskBytes: number;
}

/**
 * Blocks the main thread only briefly, so that gossip is not delayed. Don't modify the arguments until the promise
 * settles.
 */
export interface FileCrypto {
  sha256(bytes: Uint8Array): Promise<Uint8Array>;
  /** AES-GCM. @returns the ciphertext and the tag, in any number of parts. */
  seal(key: Uint8Array, nonce: Uint8Array, plaintext: Uint8Array, aad: Uint8Array): Promise<Uint8Array[]>;
  /** @returns undefined if the key is wrong, or the data was changed. */
  open(
    key: Uint8Array,
    nonce: Uint8Array,
    sealed: Uint8Array,
    aad: Uint8Array,
  ): Promise<Uint8Array | undefined>;
}

/**
 * A directory that only this user can enter. Names are single entries, never paths. Errors have Go's text, such as
 * `write PATH: no space left on device`.
 */
export interface FileDisk {
  /** For messages. */
  readonly path: string;
  /**
   * Call this method first. The result omits markers.
   * @throws {Error} if the directory, or a link to it, belongs to a user that is not trusted.
   */
  list(): Promise<DiskEntry[]>;
  /** Revokes other users' permissions on the directory, where possible. Never rejects. */
  restrict(): Promise<void>;
  /** @returns undefined if the file is missing, or the device cannot read it. A longer file is cut at `bytesMax`. */
  read(name: string, bytesMax: number): Promise<Uint8Array | undefined>;
  /** Replaces a file atomically. Until {@linkcode sync}, a power failure can leave it empty or damaged. */
  write(name: string, bytes: Uint8Array): Promise<void>;
  /** Flushes a written file to disk. A missing file is not an error. */
  sync(name: string): Promise<void>;
  /** Flushes the directory entries to disk, if the OS supports it. Never rejects. */
  syncDirectory(): Promise<void>;
  /** Creates a subdirectory, unless it exists. @returns its absolute path. */
  makeSubdirectory(name: string): Promise<string>;
  /** Opens a new file in a subdirectory, creating the subdirectory if necessary. */
  create(directory: string, name: string): Promise<NewFile>;
  /**
   * Removes a file, or a subdirectory and its contents, without crossing mount points. A missing path is not an error.
   * @throws {Error} naming an entry that could not be removed, after removing everything that could.
   */
  remove(name: string): Promise<void>;
  /**
   * The text of this agent's marker in the directory; "" if it has none. Works before {@linkcode list}. Never rejects.
   */
  readMarker(): Promise<string>;
  /**
   * Replaces and syncs this agent's marker, which also tells other agents that it stores file sets here. Pass undefined
   * to remove the marker.
   */
  writeMarker(text: string | undefined): Promise<void>;
  /** The path through which another agent stores file sets in this directory; undefined if there is no such agent. */
  findOtherUser(): Promise<string | undefined>;
  /** Infinity if the OS does not report it. */
  freeBytes(): Promise<number>;
  /** Blocks on disk I/O, because the process is about to exit. */
  close(): void;
}

export interface DiskEntry {
  readonly name: string;
  /** A symbolic link is `other`. */
  readonly type: "file" | "directory" | "other";
  readonly bytes: number;
}

/** A file that is written once, from its beginning. */
export interface NewFile {
  /** The absolute path of its directory. */
  readonly directory: string;
  append(bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** A file that a command reads once. */
export interface FileInput {
  /** Undefined for a pipe. */
  readonly size: number | undefined;
  /** Fills `buffer`. @returns the number of bytes, which is smaller only at the end of the file. */
  read(buffer: Uint8Array): Promise<number>;
  /** True if a regular file was written since it was opened. */
  hasChanged(): Promise<boolean>;
  close(): void;
}
