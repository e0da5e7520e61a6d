/** Implements `FileDisk`, the storage directory for file transfers (lib/transfer), on the real file system. */
import { statfs, type StatsFs } from "node:fs";
import { errorText } from "../../base/error_text.ts";
import { systemErrorText } from "../go_errors.ts";
import type { DiskEntry, DiskRoom, FileDisk, NewFile } from "./file_ports.ts";
import { lstatOrUndefined, writeAll } from "./file_writing.ts";
import { ownDirectory } from "./new_files.ts";
import { findOwnDirectory, isOwn, PRIVATE_DIRECTORY_MODE, restrictDirectory } from "./private_directory.ts";
import { removeTree } from "./remove_tree.ts";
import { encodeMarker, findOtherUser, isMarkerName, markerNameOf, readMarker } from "./store_markers.ts";
import { TemporaryDirectory } from "./temporary_directory.ts";
import { absolutePath } from "./working_directory.ts";

const FILE_MODE = 0o600;
/** Matches the reserved device names of Windows, and names that end with a dot. Windows removes that dot. */
const SPECIAL_ON_WINDOWS = /^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)|\.$/i;

export class DenoFileDisk implements FileDisk {
  /** The path as the user gave it. May contain symlinks. */
  readonly #givenPath: string | undefined;
  /** The path with symlinks resolved. Undefined until the directory is found or created. */
  #path: string | undefined = undefined;
  #temporary: TemporaryDirectory | undefined = undefined;
  #creation: Promise<string> | undefined = undefined;
  #isClosed = false;

  /** @param path an absolute path; undefined for a temporary directory. */
  constructor(path: string | undefined) {
    this.#givenPath = path;
  }

  get path(): string {
    return this.#givenPath ?? this.#path ?? "";
  }

  async list(): Promise<DiskEntry[]> {
    if (this.#givenPath === undefined) return [];
    try {
      this.#path = await findOwnDirectory(this.#givenPath);
      return this.#path === undefined ? [] : await readEntries(this.#path);
    } catch (error) {
      throw pathError("open", this.#givenPath, error);
    }
  }

  async restrict(): Promise<void> {
    // Some file systems don't support modes. If others can still write to the directory, the first write reports it.
    if (this.#path !== undefined) await restrictDirectory(this.#path).catch(() => {});
  }

  async read(name: string, bytesMax: number): Promise<Uint8Array | undefined> {
    if (this.#path === undefined) return undefined;
    const path = `${this.#path}/${name}`;
    try {
      // One call to another thread is cheaper than a separate open, read and close. Only this agent writes the files.
      return (await Deno.readFile(path)).subarray(0, bytesMax);
    } catch (error) {
      const isLost = error instanceof Deno.errors.NotFound || systemErrorText(error) === "input/output error";
      if (isLost) return undefined;
      throw pathError("read", path, error);
    }
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    const writeIn = (directory: string) => replacePiece(`${directory}/${name}`, bytes);
    const isWritten = await this.#creation?.then(writeIn).then(() => true, () => false);
    if (!isWritten) await writeIn(await this.#ensureDirectory());
  }

  async sync(name: string): Promise<void> {
    const path = `${this.#path}/${name}`;
    let file: Deno.FsFile | undefined;
    try {
      // Windows syncs only a file that is open for writing.
      file = await Deno.open(path, { write: true });
      await file.syncData();
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw pathError("sync", path, error);
    } finally {
      file?.close();
    }
  }

  async syncDirectory(): Promise<void> {
    const directory = this.#path === undefined
      ? undefined
      : await Deno.open(this.#path).catch(() => undefined);
    await directory?.sync().catch(() => {});
    directory?.close();
  }

  async makeSubdirectory(name: string): Promise<string> {
    // Handlers receive this path, and Windows commands treat a slash as the start of an option.
    const path = absolutePath(`${await this.#ensureDirectory()}/${name}`);
    const explain = (error: unknown) => Promise.reject(pathError("mkdir", path, error));
    await Deno.mkdir(path, { recursive: true, mode: PRIVATE_DIRECTORY_MODE }).catch(explain);
    return path;
  }

  async create(directory: string, name: string): Promise<NewFile> {
    if (Deno.build.os === "windows" && SPECIAL_ON_WINDOWS.test(name)) {
      throw new Error(
        `Windows does not allow the file name '${name}'. Use -file=NAME=PATH to choose another name`,
      );
    }
    const path = await this.makeSubdirectory(directory);
    const explain = (error: unknown) => Promise.reject(pathError("write", `${path}/${name}`, error));
    const options = { write: true, create: true, truncate: true, mode: FILE_MODE };
    const file = await Deno.open(`${path}/${name}`, options).catch(explain);
    return {
      directory: path,
      append: (bytes) => writeAll(file, bytes).catch(explain),
      close: () => file.close(),
    };
  }

  async remove(name: string): Promise<void> {
    if (this.#path === undefined) return;
    await removeTree(`${this.#path}/${name}`).catch((error) =>
      Promise.reject(new Error(withoutHash(errorText(error))))
    );
  }

  async readMarker(): Promise<string> {
    const path = this.#givenPath;
    const directory = path && await findOwnDirectory(path).catch(() => undefined);
    return directory ? (await readMarker(`${directory}/${markerNameOf(path)}`))?.text ?? "" : "";
  }

  async writeMarker(text: string | undefined): Promise<void> {
    const path = this.#givenPath;
    if (path === undefined || this.#isClosed) return;
    const name = markerNameOf(path);
    if (text === undefined) return await this.remove(name);
    await this.write(name, encodeMarker({ path, text }));
    await this.sync(name);
    await this.syncDirectory();
  }

  async findOtherUser(): Promise<string | undefined> {
    if (this.#givenPath === undefined || this.#path === undefined) return undefined;
    // An operator may have deleted the directory.
    return await findOtherUser(this.#path, this.#givenPath).catch(() => undefined);
  }

  async freeBytes(): Promise<number> {
    const known = await this.#creation?.then(roomOf, () => undefined);
    const room = known ?? await roomOf(await this.#ensureDirectory());
    return room?.freeBytes ?? Infinity;
  }

  close(): void {
    this.#isClosed = true;
    this.#temporary?.remove();
  }

  /** An operator may delete the directory at any time. Per-piece operations check for it only after a failure. */
  async #ensureDirectory(): Promise<string> {
    const known = this.#creation;
    const path = await known?.catch(() => undefined);
    if (
      path !== undefined &&
      await Deno.lstat(path).then((info) => info.isDirectory && isOwn(info), () => false)
    ) return path;
    if (this.#isClosed) throw new Error("the agent has stopped");
    if (this.#creation === known) this.#creation = this.#makeDirectory();
    return await this.#creation!;
  }

  async #makeTemporary(): Promise<string> {
    this.#temporary?.remove();
    this.#temporary = await TemporaryDirectory.create();
    return this.#temporary.path;
  }

  async #makeDirectory(): Promise<string> {
    try {
      this.#path = this.#givenPath === undefined
        ? await this.#makeTemporary()
        : await ownDirectory(this.#givenPath, PRIVATE_DIRECTORY_MODE);
      return this.#path;
    } catch (error) {
      throw pathError("mkdir", this.#givenPath ?? "in the temporary directory", error);
    }
  }
}

/** Undefined if the directory is missing, or if its file system reports no blocks at all, as ramfs does. */
export function roomOf(directory: string): Promise<DiskRoom | undefined> {
  return new Promise((resolve) =>
    statfs(directory, (error, facts) => resolve(error ? undefined : roomIn(facts)))
  );
}

function roomIn({ blocks, bavail, bsize }: StatsFs): DiskRoom | undefined {
  return blocks === 0 ? undefined : { freeBytes: bavail * bsize, diskBytes: blocks * bsize };
}

async function readEntries(directory: string): Promise<DiskEntry[]> {
  const entries: DiskEntry[] = [];
  for await (const { name } of Deno.readDir(directory)) {
    if (isMarkerName(name)) continue;
    // This fails for a name that is not UTF-8.
    const info = await lstatOrUndefined(Deno, `${directory}/${name}`);
    const type = info?.isFile ? "file" : info?.isDirectory ? "directory" : "other";
    entries.push({ name, type, bytes: info?.size ?? 0 });
  }
  return entries;
}

async function replacePiece(path: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${path}.part`;
  try {
    await Deno.writeFile(temporary, bytes, { mode: FILE_MODE });
    await Deno.rename(temporary, path);
  } catch (error) {
    await Deno.remove(temporary).catch(() => {});
    throw pathError("write", temporary, error);
  }
}

function pathError(operation: string, path: string, cause: unknown): Error {
  return new Error(withoutHash(`${operation} ${path}: ${systemErrorText(cause)}`));
}

/** Strips the hash from the end of a path. A guest who saw it in an error could use it to verify guesses of a secret. */
function withoutHash(error: string): string {
  return error.replace(/\/[0-9a-f]{64}[^/:]*: /, ": ");
}
