/** The ports of lib/transfer in memory, with faults. Each result is ready in the same moment of virtual time. */
import { createHash } from "node:crypto";
import { concatBytes, NO_BYTES } from "../../../lib/base/bytes.ts";
import type { Random } from "../../../lib/base/ports.ts";
import type {
  DiskEntry,
  DiskRoom,
  FileCrypto,
  FileDisk,
  FileInput,
  FilePorts,
} from "../../../lib/platform/platform.ts";
import {
  CIPHER_NONCE_BYTES,
  CIPHER_OVERHEAD_BYTES,
  openSealed,
  sealInto,
} from "../../../lib/wire/packet_cipher.ts";

/** WebCrypto answers from other threads, in real time. */
export const IMMEDIATE_CRYPTO: FileCrypto = {
  sha256: (bytes) => Promise.resolve(new Uint8Array(createHash("sha256").update(bytes).digest())),
  seal(key, nonce, plaintext, aad) {
    const sealed = new Uint8Array(plaintext.length + CIPHER_OVERHEAD_BYTES);
    sealInto(sealed, 0, key, nonce, plaintext, aad);
    return Promise.resolve([sealed.subarray(1 + CIPHER_NONCE_BYTES)]);
  },
  open(key, nonce, sealed, aad) {
    const whole = concatBytes([Uint8Array.of(1), nonce, sealed]);
    return Promise.resolve(openSealed(key, whole, 0, whole.length, aad) ?? undefined);
  },
};

/** A directory, which outlives the processes that open it. */
export class MemoryDisk {
  /** By the path within the directory. */
  readonly files = new Map<string, Uint8Array>();
  capacityBytes = Infinity;
  /** If it is not "", each read fails with this text. */
  readFault = "";
  /** If it is not "", each removal of a handler's copy fails with this text. */
  removalFault = "";
  /** The sync of each of these files fails. */
  syncFaults: readonly string[] = [];
  /** The text of the agent's note. It counts only while the directory has files. */
  note = "";
  readonly #unsynced = new Set<string>();
  readonly #unsyncedNames = new Set<string>();
  #process: object = {};

  constructor(readonly path: string) {}

  get usedBytes(): number {
    return this.files.values().reduce((sum, { length }) => sum + length, 0);
  }

  /** The names of the pieces and lists. */
  get pieces(): string[] {
    return [...this.files.keys()].filter((name) => !name.includes("/"));
  }

  /** The files in a subdirectory, by name. @param path as a handler gets it. */
  filesIn(path: string): Map<string, Uint8Array> {
    const prefix = `${path.slice(this.path.length + 1)}/`;
    const inside = [...this.files].filter(([name]) => name.startsWith(prefix));
    return new Map(inside.map(([name, bytes]) => [name.slice(prefix.length), bytes]));
  }

  /** Changes, cuts or deletes a random piece, or the given one. */
  damage(random: Random, name = this.pieces[random.below(Math.max(1, this.pieces.length))]): void {
    const bytes = name === undefined ? undefined : this.files.get(name)?.slice();
    if (bytes === undefined) return;
    const how = random.below(3);
    bytes[random.below(bytes.length)]! ^= 1;
    if (how === 0) this.files.delete(name!);
    else this.files.set(name!, how === 1 ? bytes : bytes.subarray(0, bytes.length - 1));
  }

  /** Empties the pieces that were not synced, and deletes those whose names were not. */
  losePower(): void {
    for (const name of this.#unsynced) if (this.files.has(name)) this.files.set(name, NO_BYTES);
    for (const name of this.#unsyncedNames) this.files.delete(name);
  }

  /** Ends the access of the previous process: its calls never return. */
  open(isTemporary = false): FileDisk {
    const process = this.#process = {};
    const act = <T>(work: () => T) =>
      new Promise<T>((resolve) => process === this.#process && resolve(work()));
    const readMarker = () => act(() => this.files.size === 0 ? "" : this.note);
    const writeMarker = (text = "") => act(() => void (this.note = text));
    return {
      path: this.path,
      list: () => act(() => this.#entries),
      restrict: () => act(() => {}),
      read: (name, bytesMax) => act(() => this.#read(name)?.slice(0, bytesMax)),
      write: (name, bytes) =>
        act(() => {
          this.#put(name, bytes.slice());
          this.#unsynced.add(name);
          this.#unsyncedNames.add(name);
        }),
      sync: (name) => act(() => this.#sync(name)),
      syncDirectory: () => act(() => this.#unsyncedNames.clear()),
      makeSubdirectory: (name) => act(() => `${this.path}/${name}`),
      create: (directory, name) =>
        act(() => {
          const path = `${directory}/${name}`;
          this.#put(path, NO_BYTES);
          return {
            directory: `${this.path}/${directory}`,
            append: (bytes) => act(() => this.#append(path, bytes)),
            close() {},
          };
        }),
      remove: (name) => act(() => this.#remove(name)),
      readMarker,
      writeMarker,
      // The last release runs on this disk too, and uses these names.
      ...{ readNote: readMarker, writeNote: writeMarker },
      findOtherUser: () => act(() => undefined),
      freeBytes: () => act(() => this.freeBytes),
      close: () => void act(() => isTemporary && this.files.clear()),
    };
  }

  get #entries(): DiskEntry[] {
    const names = new Set(this.files.keys().map((path) => path.split("/")[0]!));
    return Array.from(names, (name) => {
      const bytes = this.files.get(name)?.length;
      return { name, type: bytes === undefined ? "directory" : "file", bytes: bytes ?? 0 };
    });
  }

  get freeBytes(): number {
    return this.capacityBytes === Infinity ? Infinity : Math.max(0, this.capacityBytes - this.usedBytes);
  }

  #read(name: string): Uint8Array | undefined {
    if (this.readFault !== "") throw new Error(`read ${this.path}: ${this.readFault}`);
    return this.files.get(name);
  }

  #sync(name: string): void {
    if (this.syncFaults.includes(name)) throw new Error(`sync ${this.path}: input/output error`);
    this.#unsynced.delete(name);
  }

  #put(name: string, bytes: Uint8Array): void {
    if (bytes.length - (this.files.get(name)?.length ?? 0) > this.freeBytes) {
      throw new Error(`write ${this.path}: no space left on device`);
    }
    this.files.set(name, bytes);
  }

  /** As on a real disk, a file that was deleted while it is open does not come back. */
  #append(name: string, bytes: Uint8Array): void {
    const earlier = this.files.get(name);
    if (earlier !== undefined) this.#put(name, concatBytes([earlier, bytes]));
  }

  #remove(name: string): void {
    if (this.removalFault !== "" && !this.files.has(name)) {
      throw new Error(`remove ${this.path}/${name}/inner: ${this.removalFault}`);
    }
    for (const path of this.files.keys()) {
      if (path === name || path.startsWith(`${name}/`)) this.files.delete(path);
    }
  }
}

/** The ports of one simulated host, which has one directory. */
export class MemoryFilePorts implements FilePorts {
  readonly crypto = IMMEDIATE_CRYPTO;
  readonly disk = new MemoryDisk("/files");
  /** What commands can read, by path. */
  readonly inputs = new Map<string, Uint8Array>();
  readonly #onOpened: (path: string) => void;

  /** @param onOpened can show the directory in the host's other file system. */
  constructor(onOpened: (path: string) => void = () => {}) {
    this.#onOpened = onOpened;
  }

  openDisk(path: string | undefined): FileDisk {
    if (path !== undefined) this.#onOpened(path);
    return this.disk.open(path === undefined);
  }

  roomAt(): Promise<DiskRoom | undefined> {
    const { freeBytes, capacityBytes: diskBytes } = this.disk;
    return Promise.resolve(diskBytes === Infinity ? undefined : { freeBytes, diskBytes });
  }

  openInput(path: string): Promise<FileInput> {
    let rest = this.inputs.get(path);
    if (rest === undefined) return Promise.reject(new Error(`open ${path}: no such file or directory`));
    const read = (buffer: Uint8Array) => {
      const part = rest!.subarray(0, buffer.length);
      buffer.set(part);
      rest = rest!.subarray(part.length);
      return Promise.resolve(part.length);
    };
    const hasChanged = () => Promise.resolve(false);
    return Promise.resolve({ size: path === "-" ? undefined : rest.length, read, hasChanged, close() {} });
  }
}
