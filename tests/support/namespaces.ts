/** File systems and mounts that only some processes see. They need root, and some containers do not allow them. */
import { RunningChild } from "./running_child.ts";

const UNSHARE = "/usr/bin/unshare";
const NSENTER = "/usr/bin/nsenter";

/** True if this machine allows mounts that only some processes see. If not, the tests that need them are ignored. */
export const CAN_MOUNT: boolean = canMount();

function canMount(): boolean {
  try {
    const args = ["-m", "/bin/sh", "-c", "mount -t tmpfs -o size=64k tmpfs /mnt"];
    return new Deno.Command(UNSHARE, { args, stdout: "null", stderr: "null" }).outputSync().success;
  } catch {
    return false;
  }
}

/** A set of mounts that only chosen processes see. It exists until it is disposed of. */
export class MountNamespace {
  readonly #holder: RunningChild;
  readonly #pid: number;

  private constructor(holder: RunningChild, pid: number) {
    this.#holder = holder;
    this.#pid = pid;
  }

  /** Creates a namespace. @param preparation shell commands that mount something in it. */
  static async create(preparation: string): Promise<MountNamespace> {
    const script = `PATH=/usr/sbin:/usr/bin:/sbin:/bin; ${preparation} && echo "pid $$." && exec sleep 3600`;
    const holder = new RunningChild(UNSHARE, ["-m", "/bin/sh", "-c", script], "/tmp");
    if (!await holder.until(".\n")) throw new Error(`no mounts: ${holder.stderr}`);
    return new MountNamespace(holder, Number(/pid (\d+)\./.exec(holder.stdout)![1]));
  }

  /** Writes an executable at `path` that runs `binary` in the namespace. */
  async executable(path: string, binary: string): Promise<string> {
    const script = `#!/bin/sh\nexec ${NSENTER} -m -t ${this.#pid} ${binary} "$@"\n`;
    await Deno.writeTextFile(path, script, { mode: 0o755 });
    return path;
  }

  /** Converts the path of a file in the namespace to a path that processes outside can open. */
  path(inside: string): string {
    return `/proc/${this.#pid}/root${inside}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#holder.kill();
  }
}

/** A disk of 64 KiB, for tests in which the disk is full. */
export class SmallDisk {
  readonly #namespace: MountNamespace;

  /** @param directory the mount point in `namespace`. */
  private constructor(namespace: MountNamespace, readonly directory: string) {
    this.#namespace = namespace;
  }

  /** Mounts a new disk. @param directory an empty directory. */
  static async mount(directory: string): Promise<SmallDisk> {
    return new SmallDisk(
      await MountNamespace.create(`mount -t tmpfs -o size=64k tmpfs ${directory}`),
      directory,
    );
  }

  /** Writes an executable at `path` that runs `binary` with access to the disk. */
  executable(path: string, binary: string): Promise<string> {
    return this.#namespace.executable(path, binary);
  }

  read(name: string): Promise<string> {
    return Deno.readTextFile(this.#path(name));
  }

  write(name: string, text: string): Promise<void> {
    return Deno.writeTextFile(this.#path(name), text);
  }

  /** The names of the files on the disk, sorted. */
  async names(): Promise<string[]> {
    return (await Array.fromAsync(Deno.readDir(this.#path("")))).map(({ name }) => name).sort();
  }

  async fill(): Promise<void> {
    const page = new Uint8Array(4_096);
    using file = await Deno.open(this.#path("filler"), { create: true, append: true });
    try {
      for (;;) await file.write(page);
    } catch (error) {
      if (!String(error).includes("No space left")) throw error;
    }
  }

  /**
   * Appends a comment line (`#---`) to a snapshot, so that its size is a multiple of 4 096 bytes. The next write then
   * needs new disk space.
   */
  async fillPage(name: string): Promise<void> {
    const { size } = await Deno.stat(this.#path(name));
    const text = `#${"-".repeat(4_096)}`.slice(0, 4_095 - size % 4_096) + "\n";
    if (size % 4_096 > 0) await Deno.writeTextFile(this.#path(name), text, { append: true });
  }

  /** Frees the space that {@linkcode fill} took. */
  async clear(): Promise<void> {
    await Deno.remove(this.#path("filler"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#namespace[Symbol.asyncDispose]();
  }

  #path(name: string): string {
    return this.#namespace.path(`${this.directory}/${name}`);
  }
}
