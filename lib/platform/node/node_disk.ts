/** Adapts `node:fs` to match Deno's file system API. */
import * as fs from "node:fs";
import type { Disk, FileInfo, OpenFile, OpenOptions } from "../files/disk.ts";
import { systemError } from "./system_error.ts";

const { O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;

/**
 * Calls a function of `node:fs` with a callback.
 * @throws {Error} with the system's text only.
 */
function call<T = void>(start: (done: (error: Error | null, result?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, result) => error ? reject(systemError(error)) : resolve(result!));
  });
}

function infoOf(stats: fs.Stats): FileInfo {
  const { size, mode, uid, gid, dev, ino } = stats;
  const kinds = {
    isFile: stats.isFile(),
    isDirectory: stats.isDirectory(),
    isSymlink: stats.isSymbolicLink(),
  };
  return { ...kinds, size, mode, uid, gid, dev, ino };
}

class NodeFile implements OpenFile {
  readonly #descriptor: number;
  #readAt = 0;

  static async open(path: string, { write, append, createNew, mode }: OpenOptions): Promise<NodeFile> {
    const access = write || append ? O_RDWR : O_RDONLY;
    const flags = access | (append ? O_APPEND : 0) | (createNew ? O_CREAT | O_EXCL : 0);
    return new NodeFile(await call<number>((done) => fs.open(path, flags, mode ?? 0o666, done)));
  }

  private constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  async read(bytes: Uint8Array): Promise<number | null> {
    const count = await call<number>((done) =>
      fs.read(this.#descriptor, bytes, 0, bytes.length, this.#readAt, done)
    );
    this.#readAt += count;
    return count ? count : null;
  }

  write(bytes: Uint8Array): Promise<number> {
    return call((done) => fs.write(this.#descriptor, bytes, 0, bytes.length, null, done));
  }

  truncate(length: number): Promise<void> {
    return call((done) => fs.ftruncate(this.#descriptor, length, done));
  }

  async stat(): Promise<FileInfo> {
    return infoOf(await call((done) => fs.fstat(this.#descriptor, done)));
  }

  sync(): Promise<void> {
    return call((done) => fs.fsync(this.#descriptor, done));
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }
}

export const nodeDisk: Disk = {
  build: { os: process.platform === "win32" ? "windows" : process.platform },
  uid: () => process.getuid?.() ?? null,
  open: NodeFile.open,
  lstat: async (path) => infoOf(await call((done) => fs.lstat(path, done))),
  readLink: (path) => call((done) => fs.readlink(path, done)),
  rename: (from, to) => call((done) => fs.rename(from, to, done)),
  remove: (path) => call((done) => fs.unlink(path, done)),
};
