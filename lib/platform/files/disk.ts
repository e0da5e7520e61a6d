/**
 * The interface through which the agent accesses its own files. Operations run on background threads, so a slow disk
 * does not block the process. On Deno, the `Deno` namespace implements this interface. For Node.js, see
 * lib/platform/node/node_disk.ts.
 */

/** File metadata. On Windows, some values are null. */
export interface FileInfo {
  readonly isFile: boolean;
  readonly isDirectory: boolean;
  readonly isSymlink: boolean;
  readonly size: number;
  readonly mode: number | null;
  readonly uid: number | null;
  readonly gid: number | null;
  /** With `ino`, identifies the file. */
  readonly dev: number;
  readonly ino: number | null;
}

export interface OpenOptions {
  readonly read?: boolean;
  readonly write?: boolean;
  /** Writes at the end of the file. */
  readonly append?: boolean;
  /** Creates the file. Fails if the name exists, even as a symlink. */
  readonly createNew?: boolean;
  /** The permissions of a new file. */
  readonly mode?: number;
}

export interface OpenFile {
  /** @returns null at the end of the file. */
  read(bytes: Uint8Array): Promise<number | null>;
  /** Writes some of `bytes`. */
  write(bytes: Uint8Array): Promise<number>;
  truncate(length: number): Promise<void>;
  stat(): Promise<FileInfo>;
  sync(): Promise<void>;
  /** Does not wait. @returns false if another process has the lock. Node.js has no locks. */
  tryLockSync?(isExclusive: boolean): boolean;
  close(): void;
}

export interface Disk {
  readonly build: { readonly os: string };
  /** The user of this process; null on Windows. */
  uid(): number | null;
  open(path: string, options: OpenOptions): Promise<OpenFile>;
  /** Does not follow `path` if it is a symbolic link. */
  lstat(path: string): Promise<FileInfo>;
  readLink(path: string): Promise<string>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}
