/**
 * Runs shell commands for a test, such as the examples in the documentation, without side effects on this machine. A
 * sandbox has its own network, its own process tree, an empty /run, and copies of the system directories. It shares
 * the temporary directory and the home directories, which hold Deno's cache, with this machine.
 */
import { dirname } from "node:path";
import { ROOT } from "../../scripts/support/root.ts";
import { RunningChild } from "./running_child.ts";

const UNSHARE = "/usr/bin/unshare";
const NSENTER = "/usr/bin/nsenter";
const NAMESPACES = ["--net", "--mount", "--pid"] as const;
const PATH = "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** The directories that the sandbox copies. Changes in the sandbox do not change the real directories. */
const SYSTEM_DIRECTORIES = ["/etc", "/usr/local", "/usr/share", "/var/lib"];

/** Links in the copies still point to this machine's files, so the sandbox makes their usual targets read-only. */
const READ_ONLY = ["/usr", "/var", "/opt", "/srv"];

/** Tests write to these files, which can be links. For example, Ubuntu links /etc/resolv.conf to a file in /run. */
const REGULAR_FILES = ["/etc/resolv.conf", "/etc/hosts", "/etc/machine-id"];

/** True if this machine allows sandboxes. Sandboxes need root, and some containers do not allow them. */
export const CAN_SANDBOX: boolean = canSandbox();

function canSandbox(): boolean {
  try {
    const script = `${PATH}; mount -t tmpfs tmpfs /mnt && mkdir /mnt/upper /mnt/work && ip link set lo up &&
      mount -t overlay overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc`;
    const args = [...NAMESPACES, "--fork", "/bin/sh", "-c", script];
    return new Deno.Command(UNSHARE, { args, stdout: "null", stderr: "null" }).outputSync().success;
  } catch {
    return false;
  }
}

/** A private environment for the commands of a test. All its processes end when it is disposed of. */
export class Sandbox {
  readonly #holder: RunningChild;
  readonly #pid: string;
  readonly #directory: string;
  readonly #children: RunningChild[] = [];

  private constructor(holder: RunningChild, pid: string, directory: string) {
    this.#holder = holder;
    this.#pid = pid;
    this.#directory = directory;
  }

  /**
   * Creates a sandbox.
   * @param serf the path of the executable that the command `serf` runs. Commands in the sandbox can also start this
   *   executable as `dist/serf`.
   * @param unshare a wrapper for `unshare`, to create the sandbox on a simulated host.
   */
  static async create(serf: string, unshare = UNSHARE): Promise<Sandbox> {
    const directory = await Deno.makeTempDir({ prefix: "serf-sandbox-" });
    const script = `
      set -eu; ${PATH}; cd ${directory}
      read -r pid rest < /proc/self/stat # outside: the new /proc knows the inner one only
      mount -t proc proc /proc
      # A separate mount keeps the temporary directory writable, even if it is in /var.
      mount --rbind ${dirname(directory)} ${dirname(directory)}
      for path in ${READ_ONLY.join(" ")} "${ROOT}/packaging" "${serf}"; do
        if [ -e "$path" ]; then mount --rbind -o ro "$path" "$path"; fi
      done
      # Read the files now, because the next mounts can hide them. A broken link becomes an empty file.
      for path in ${REGULAR_FILES.join(" ")}; do
        if [ -L $path ]; then cat $path >$(basename $path) || true; fi
      done
      mount -t tmpfs -o mode=755 tmpfs /run
      mount -t tmpfs tmpfs /mnt
      for path in ${SYSTEM_DIRECTORIES.join(" ")}; do
        layer=/mnt/$(basename $path); mkdir -p $layer/upper $layer/work
        mount -t overlay overlay -o lowerdir=$path,upperdir=$layer/upper,workdir=$layer/work $path
      done
      for path in ${REGULAR_FILES.join(" ")}; do
        if [ -L $path ]; then mv -T $(basename $path) $path; fi
      done
      ip link set lo up
      ip address add 10.0.0.1/8 dev lo
      mkdir dist; ln -s "${serf}" dist/serf; ln -s "${ROOT}/packaging" packaging
      ln -sf "${serf}" /usr/local/bin/serf
      for path in /var/lib/serf /etc/serf /etc/serf/serf.json; do
        if [ -L $path ]; then rm $path; fi
      done
      mkdir -p /var/lib/serf /etc/serf; echo "{}" > /etc/serf/serf.json
      echo "pid $pid."
      exec sleep 3600`;
    const args = [...NAMESPACES, "--fork", "--kill-child", "/bin/sh", "-c", script];
    const holder = new RunningChild(unshare, args, directory);
    if (!await holder.until(".\n")) throw new Error(`no sandbox: ${holder.stderr}`);
    return new Sandbox(holder, /pid (\d+)\./.exec(holder.stdout)![1]!, directory);
  }

  /** The beginning of a command line that runs in the sandbox's network, with the files of this machine. */
  get inNetwork(): string[] {
    return [NSENTER, "--target", this.#pid, "--net"];
  }

  /** Runs shell commands in the sandbox's working directory, up to the first error. */
  run(commands: string): RunningChild {
    const script = `cd ${this.#directory}; export ${PATH}; exec 2>&1; set -eu\n${commands}`;
    const args = ["--target", this.#pid, ...NAMESPACES, "/bin/bash", "-c", script];
    const child = new RunningChild(NSENTER, args, "/");
    this.#children.push(child);
    return child;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#holder.kill();
    await Promise.all(this.#children.map((child) => child.ended()));
    await Deno.remove(this.#directory, { recursive: true });
  }
}
