/**
 * The image of `packaging/Dockerfile`. buildah builds it, and systemd-nspawn runs it, because neither needs a Docker
 * engine. No image is downloaded: the system of `scripts/check/debian_root.sh` takes the place of Debian's image.
 */
import { equal } from "../support/assert.ts";
import { type CommandResult, eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";
import { shell } from "../support/installation.ts";
import { Nspawn } from "../support/nspawn.ts";
import { ROOT } from "../../scripts/support/root.ts";

/** The archive of a minimal Debian system. */
export const BASE = existing(DEBIAN_ROOT && `${DEBIAN_ROOT}.tar`);
const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/** The variables for the downloads of the build, if they are set. */
const PROXIES = Object.fromEntries(
  ["http_proxy", "https_proxy", "no_proxy"].flatMap((name) => {
    const value = Deno.env.get(name);
    return value === undefined ? [] : [[name, value]];
  }),
);
/** By default, newer versions of buildah raise the hard limits, and fail on hosts where even root cannot do that. */
const LIMITS = ["--ulimit=nofile=1024:1024", "--ulimit=nproc=1024:1024"];
const BUILD_OPTIONS = ["--isolation=chroot", "--pull-never", ...LIMITS];

interface Image {
  readonly directory: string;
  /** Each as `NAME=VALUE`. */
  readonly env: readonly string[];
  readonly command: readonly string[];
  readonly stopSignal: Deno.Signal;
}

async function buildah(folder: string, ...args: string[]): Promise<string> {
  const storage = ["--storage-driver=vfs", `--root=${folder}/images`, `--runroot=${folder}/run`];
  const options = { cwd: folder, env: { PATH, HOME: folder, ...PROXIES }, timeoutMs: 10 * PATIENCE_MS };
  return succeeded(await runCommand("/usr/bin/buildah", [...storage, ...args], options)).trim();
}

/** Makes an image of an archive or a directory. `folder` has the images. */
export async function addBase(folder: string, name: string, content: string): Promise<void> {
  const base = await buildah(folder, "from", "scratch");
  await buildah(folder, "add", "--quiet", base, content, "/");
  await buildah(folder, "commit", "--quiet", "--rm", base, `docker.io/library/${name}`);
}

/** Builds our Dockerfile, unchanged, on the minimal system under the name of Debian's image. */
export async function buildOurs(folder: string, tag: string, ...args: string[]): Promise<Image> {
  await addBase(folder, "debian:12-slim", BASE!);
  await Deno.mkdir(`${folder}/context/dist`, { recursive: true });
  await Deno.copyFile(OURS!, `${folder}/context/dist/serf`);
  await shell(ROOT, `cp --parents LICENSE packaging/THIRD_PARTY_LICENSES ${folder}/context`);
  return await build(folder, tag, `--file=${ROOT}/packaging/Dockerfile`, ...args);
}

export async function build(folder: string, tag: string, ...args: string[]): Promise<Image> {
  await buildah(folder, "bud", ...BUILD_OPTIONS, `--tag=${tag}`, ...args, "context");
  const { OCIv1: { config } } = JSON.parse(await buildah(folder, "inspect", "--type=image", tag));
  const directory = await buildah(folder, "mount", await buildah(folder, "from", "--pull-never", tag));
  const { Env = [], Entrypoint = [], Cmd = [], StopSignal = "SIGTERM" } = config;
  return { directory, env: Env, command: [...Entrypoint, ...Cmd], stopSignal: StopSignal };
}

function succeeded({ code, stdout, stderr }: CommandResult): string {
  equal(code, 0, stdout + stderr);
  return stdout;
}

/** A running container with its own network. Its changes are in memory. */
export class Container {
  readonly #nspawn: Nspawn;
  readonly #image: Image;
  /** The process id of the container's first process. */
  #first = "";

  private constructor(nspawn: Nspawn, image: Image) {
    this.#nspawn = nspawn;
    this.#image = image;
  }

  /** Starts a container, and waits until its agent answers. */
  static async start(image: Image, configuration: string): Promise<Container> {
    const mounts = [`--directory=${image.directory}`, `--bind=${configuration}:/etc/serf`];
    // The address must exist before the agent starts. `env -i` removes variables that only systemd-nspawn sets.
    const script = 'while ! grep -q 10.0.0.1 /proc/net/fib_trie; do sleep 0.1; done; exec env -i "$@"';
    const nspawn = new Nspawn([...mounts, "/bin/sh", "-c", script, "sh", ...image.env, ...image.command]);
    const container = new Container(nspawn, image);
    try {
      await container.#setUp();
      return container;
    } catch (error) {
      await container[Symbol.asyncDispose]();
      throw new Error(nspawn.output, { cause: error });
    }
  }

  async #setUp(): Promise<void> {
    // A helper process of systemd-nspawn comes first. It does not see the mounted configuration.
    await eventually("the container has started", PATIENCE_MS, async () => {
      this.#first = await this.#nspawn.firstProcess();
      return this.#first !== "" && await this.succeeds("test -e /etc/serf/serf.json");
    });
    const address = ["-t", this.#first, "-n", "ip", "address", "add", "10.0.0.1/8", "dev", "lo"];
    succeeded(await runCommand("/usr/bin/nsenter", address, { env: { PATH } }));
    await eventually("the agent answers", PATIENCE_MS, () => this.succeeds("serf members"));
  }

  #try(command: string): Promise<CommandResult> {
    const shell = ["env", ...this.#image.env, "/bin/sh", "-c", command];
    const args = ["-t", this.#first, "-m", "-u", "-i", "-n", "-p", "-C", ...shell];
    return runCommand("/usr/bin/nsenter", args, { cwd: "/", env: { PATH } });
  }

  async succeeds(command: string): Promise<boolean> {
    return (await this.#try(command)).code === 0;
  }

  /** Runs a shell command in the container, as `docker exec` does. @returns its output. */
  async run(command: string): Promise<string> {
    return succeeded(await this.#try(command));
  }

  /** Ends the container as `docker stop` does: its first process gets a signal. @returns its output. */
  async stop(): Promise<string> {
    Deno.kill(Number(this.#first), this.#image.stopSignal);
    await this.#nspawn.child.ended();
    return this.#nspawn.output;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#nspawn.end();
  }
}
