/** The files of a simulated host. */
import { FileError, NOT_REGULAR_TEXT } from "../../../lib/base/errors.ts";
import type { FileFacts, Files, NewFile } from "../../../lib/platform/platform.ts";

/** Files in memory. A path that ends in `/` is an empty directory. */
export class FakeFiles implements Files {
  /** Every write, in order. */
  readonly writes: { path: string; text: string; mode: number }[] = [];
  readonly #contents: Map<string, string>;
  /** The paths that cannot be written, with the text of the error. */
  readonly unwritable = new Map<string, string>();

  constructor(contents: Record<string, string> = {}) {
    this.#contents = new Map(Object.entries(contents));
  }

  set(path: string, text: string): void {
    this.#contents.set(path, text);
  }

  delete(path: string): void {
    this.#contents.delete(path);
  }

  /** The paths with a symbolic link that the agent does not follow. */
  readonly strayLinks = new Set<string>();

  /** The paths that are pipes, not regular files. */
  readonly pipes = new Set<string>();
  #refusesPipes = false;

  refusePipes(): void {
    this.#refusesPipes = true;
  }

  readText(path: string): string {
    if (this.#refusesPipes && this.pipes.has(path)) throw new FileError("open", path, NOT_REGULAR_TEXT);
    if (this.#isDirectory(path)) throw new FileError("read", path, "is a directory");
    const text = this.#contents.get(path);
    if (text === undefined) throw new FileError("open", path, "no such file or directory");
    return text;
  }

  listDirectory(path: string): { name: string; isDirectory: boolean }[] {
    const prefix = path.endsWith("/") ? path : `${path}/`;
    const names = new Map<string, boolean>();
    for (const key of this.#contents.keys()) {
      if (!key.startsWith(prefix) || key === prefix) continue;
      const [name, ...deeper] = key.slice(prefix.length).split("/");
      names.set(name!, deeper.length > 0);
    }
    const entries = [...names].map(([name, isDirectory]) => ({ name, isDirectory }));
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Files that every user may read. */
  readonly worldReadable = new Set<string>();

  stat(path: string): FileFacts | undefined {
    const isWorldReadable = this.worldReadable.has(path);
    if (this.#isDirectory(path)) return { isDirectory: true, isFile: false, isWorldReadable };
    return this.#contents.has(path) ? { isDirectory: false, isFile: true, isWorldReadable } : undefined;
  }

  /** What the user of the service must not do, such as `read /file`. */
  readonly forbidden = new Set<string>();

  isAllowed(_user: string, use: "read" | "write" | "enter", path: string): boolean {
    return !this.forbidden.has(`${use} ${path}`);
  }

  /** The directory of relative paths. */
  directory = "/";

  absolutePath(path: string): string {
    return path.startsWith("/") ? path : `${this.directory}${path}`;
  }

  checkLinks(path: string): Promise<void> {
    if (!this.strayLinks.has(path)) return Promise.resolve();
    return Promise.reject(new FileError("open", path, "the symbolic link belongs to another user"));
  }

  /** Writes wait for this promise. */
  stall: Promise<void> | undefined = undefined;

  async writeText(path: string, text: string, mode: number): Promise<void> {
    if (this.stall !== undefined) await this.stall;
    const cause = this.unwritable.get(path);
    if (cause !== undefined) throw new FileError("open", path, cause);
    this.writes.push({ path, text, mode });
    this.#contents.set(path, text);
  }

  async create(files: readonly NewFile[]): Promise<void> {
    for (const { path, text, mode } of files) await this.writeText(path, text, mode);
  }

  checkWritable(_path: string): Promise<void> {
    return Promise.resolve();
  }

  ownDirectory(path: string): Promise<void> {
    this.set(`${path}/`, "");
    return Promise.resolve();
  }

  makePrivate(path: string): Promise<void> {
    const cause = this.unwritable.get(path);
    if (cause !== undefined) return Promise.reject(new FileError("chmod", path, cause));
    this.worldReadable.delete(path);
    return Promise.resolve();
  }

  remove(path: string): Promise<void> {
    this.delete(path);
    return Promise.resolve();
  }

  #isDirectory(path: string): boolean {
    if (path === "") return false;
    const prefix = path.endsWith("/") ? path : `${path}/`;
    return [...this.#contents.keys()].some((key) => key.startsWith(prefix));
  }
}
