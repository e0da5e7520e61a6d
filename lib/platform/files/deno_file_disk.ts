/** The directory of lib/files on a real disk. */
import { statfs } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { systemErrorText } from "../go_errors.ts";
import type { FileDisk } from "./file_ports.ts";
import { ownDirectory } from "./new_files.ts";

const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;

export class DenoFileDisk implements FileDisk {
  readonly #isTemporary: boolean;
  /** Undefined until a temporary directory is created. */
  #path: string | undefined;
  #creation: Promise<string> | undefined = undefined;
  #isClosed = false;

  /** @param path from the root directory; undefined for a temporary directory. */
  constructor(path: string | undefined) {
    this.#path = path;
    this.#isTemporary = path === undefined;
  }

  async list(): Promise<string[]> {
    if (this.#path === undefined) return [];
    try {
      return await Array.fromAsync(Deno.readDir(this.#path), ({ name }) => name);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return [];
      throw pathError("open", this.#path, error);
    }
  }

  async read(name: string, bytesMax: number): Promise<Uint8Array | undefined> {
    if (this.#path === undefined) return undefined;
    const path = `${this.#path}/${name}`;
    let file: Deno.FsFile | undefined;
    try {
      file = await Deno.open(path);
      const bytes = new Uint8Array(bytesMax);
      return bytes.subarray(0, await fill(file, bytes));
    } catch (error) {
      const isLost = error instanceof Deno.errors.NotFound || systemErrorText(error) === "input/output error";
      if (isLost) return undefined;
      throw pathError("read", path, error);
    } finally {
      file?.close();
    }
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    const directory = await this.#create();
    const temporary = `${directory}/${name}.part`;
    try {
      await writeSynced(temporary, bytes);
      await Deno.rename(temporary, `${directory}/${name}`);
    } catch (error) {
      await Deno.remove(temporary).catch(() => {});
      throw pathError("write", temporary, error);
    }
  }

  async append(directory: string, name: string, bytes: Uint8Array): Promise<string> {
    const path = `${await this.#create()}/${directory}`;
    try {
      await Deno.mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
      await Deno.writeFile(`${path}/${name}`, bytes, { append: true, mode: FILE_MODE });
      return path;
    } catch (error) {
      throw pathError("write", `${path}/${name}`, error);
    }
  }

  async remove(name: string): Promise<void> {
    if (this.#path === undefined) return;
    const path = `${this.#path}/${name}`;
    await Deno.remove(path, { recursive: true }).catch((error) => {
      if (!(error instanceof Deno.errors.NotFound)) throw pathError("remove", path, error);
    });
  }

  async freeBytes(): Promise<number> {
    const path = await this.#create();
    return await new Promise((resolve) =>
      statfs(path, (error, facts) => resolve(error ? Infinity : facts.bavail * facts.bsize))
    );
  }

  close(): void {
    this.#isClosed = true;
    const path = this.#path;
    if (this.#isTemporary && path !== undefined) attempt(() => Deno.removeSync(path, { recursive: true }));
  }

  /** An operator can delete the directory at any time, so each write looks for it. */
  async #create(): Promise<string> {
    const known = this.#creation;
    const path = await known?.catch(() => undefined);
    if (path !== undefined && await Deno.stat(path).then(() => true, () => false)) return path;
    if (this.#isClosed) throw new Error("the agent has stopped");
    if (this.#creation === known) this.#creation = this.#makeDirectory();
    return await this.#creation!;
  }

  async #makeDirectory(): Promise<string> {
    try {
      if (this.#isTemporary) this.#path = await Deno.makeTempDir({ prefix: "serf-files-" });
      else await ownDirectory(this.#path!, DIRECTORY_MODE);
      return this.#path!;
    } catch (error) {
      throw pathError("mkdir", this.#path ?? "in the temporary directory", error);
    }
  }
}

/** Reads until `buffer` is full, or the file has ended. @returns the number of bytes. */
export async function fill(file: Pick<Deno.FsFile, "read">, buffer: Uint8Array): Promise<number> {
  let length = 0;
  while (length < buffer.length) {
    const count = await file.read(buffer.subarray(length));
    if (count === null) break;
    length += count;
  }
  return length;
}

async function writeSynced(path: string, bytes: Uint8Array): Promise<void> {
  const file = await Deno.open(path, { write: true, create: true, truncate: true, mode: FILE_MODE });
  try {
    for (let written = 0; written < bytes.length;) written += await file.write(bytes.subarray(written));
    await file.syncData();
  } finally {
    file.close();
  }
}

/** Leaves out the hash at the end of a path. With it, a guest who reads the error could test guesses of a secret. */
function pathError(operation: string, path: string, cause: unknown): Error {
  return new Error(`${operation} ${path.replace(/\/[0-9a-f]{64}[^/]*$/, "")}: ${systemErrorText(cause)}`);
}
