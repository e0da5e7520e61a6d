/** A real file system that a test can stall. It needs root and a loop device. */
import { equal } from "./assert.ts";

/**
 * Mounts an image at `$1/disk`, and passes each line of its input to `fsfreeze`. It ends if the mount fails, so it cannot
 * freeze another file system. It thaws the disk when its input ends, also if the test is killed.
 */
const KEEPER = `PATH=/usr/sbin:/usr/bin:/sbin:/bin; trap '' HUP INT TERM PIPE
cd "$1" && mkdir disk && truncate -s 16M image && mkfs.ext4 -q image && mount -o loop image disk || exit 1
printf 0
while read -r option; do fsfreeze "$option" disk; printf $?; done
fsfreeze --unfreeze disk 2>/dev/null`;

/** An ext4 file system in an image file, which only chosen processes see. */
export class FreezableDisk {
  /** The mount point. */
  readonly directory: string;
  /** The command that runs another command with access to the disk. */
  readonly prefix: readonly string[];
  readonly #parent: string;
  readonly #keeper: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: ReadableStreamDefaultReader<Uint8Array>;

  static async mount(): Promise<FreezableDisk> {
    const disk = new FreezableDisk(await Deno.makeTempDir({ prefix: "serf-disk-" }));
    await disk.#expectSuccess("mount");
    return disk;
  }

  private constructor(parent: string) {
    const args = ["--mount", "/bin/sh", "-c", KEEPER, "sh", parent];
    this.#keeper = new Deno.Command("/usr/bin/unshare", { args, stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#keeper.stdin.getWriter();
    this.#output = this.#keeper.stdout.getReader();
    this.#parent = parent;
    this.directory = `${parent}/disk`;
    this.prefix = ["/usr/bin/nsenter", "--mount", `--target=${this.#keeper.pid}`];
  }

  /** Runs `body` while every write waits. Thaws the disk afterwards: a process that waits for it cannot be killed. */
  async frozen<T>(body: () => Promise<T>): Promise<T> {
    await this.#fsfreeze("--freeze");
    try {
      return await body();
    } finally {
      await this.#fsfreeze("--unfreeze");
    }
  }

  read(name: string): Promise<string> {
    return Deno.readTextFile(this.#outside(name));
  }

  write(name: string, text: string): Promise<void> {
    return Deno.writeTextFile(this.#outside(name), text, { mode: 0o600 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#input.close();
    await this.#keeper.status;
    await this.#output.cancel();
    await Deno.remove(this.#parent, { recursive: true });
  }

  #outside(name: string): string {
    return `/proc/${this.#keeper.pid}/root${this.directory}/${name}`;
  }

  async #fsfreeze(option: string): Promise<void> {
    await this.#input.write(new TextEncoder().encode(`${option}\n`));
    await this.#expectSuccess(`fsfreeze ${option}`);
  }

  async #expectSuccess(what: string): Promise<void> {
    equal(new TextDecoder().decode((await this.#output.read()).value), "0", `${what} has failed`);
  }
}
