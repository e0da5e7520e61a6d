/**
 * The image of `packaging/Dockerfile`. buildah builds it, and systemd-nspawn runs it, because neither needs a Docker
 * engine. No image is downloaded: the system of `scripts/debian_root.sh` takes the place of Debian's image.
 */
import { equal, match, ok } from "../support/assert.ts";
import { type CommandResult, eventually, PATIENCE_MS, runCommand } from "../../lab/agents.ts";
import { existing, OURS } from "../../lab/binaries.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";
import { RunningChild } from "../support/running_child.ts";
import { ROOT } from "../../scripts/root.ts";

/** The archive of a minimal Debian system. */
const BASE = existing(DEBIAN_ROOT && `${DEBIAN_ROOT}.tar`);
const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/** The variables for the downloads of the build, if they are set. */
const PROXIES = Object.fromEntries(
  ["http_proxy", "https_proxy", "no_proxy"].flatMap((name) => {
    const value = Deno.env.get(name);
    return value === undefined ? [] : [[name, value]];
  }),
);
const CONFIG = {
  node_name: "container",
  event_handlers: [
    "user:orphan=sleep 600 & echo $! >/tmp/orphan",
    "user:slow=touch /etc/serf/started; sleep 3; touch /etc/serf/done",
  ],
};

Deno.test({
  name: "the container image: configuration, background processes, end",
  ignore: OURS === undefined || BASE === undefined,
  fn: async (test) => {
    const folder = await Deno.makeTempDir({ prefix: "serf-image-" });
    const configuration = `${folder}/etc`;
    try {
      const image = await build(folder);
      await Deno.mkdir(configuration);
      await Deno.writeTextFile(`${configuration}/serf.json`, JSON.stringify(CONFIG));
      await test.step("it reads the mounted configuration, and removes what handlers have left", async () => {
        await using container = await Container.start(image, configuration);
        match(await container.run("serf members"), /^container +10\.0\.0\.1:7946 +alive/);
        await container.run("serf event -coalesce=false orphan");
        const orphan = "/proc/$(cat /tmp/orphan)";
        await eventually(
          "the orphan runs",
          PATIENCE_MS,
          () => container.succeeds(`test -s /tmp/orphan && test -d ${orphan}`),
        );
        await container.run("kill $(cat /tmp/orphan)");
        // A zombie would stay in /proc.
        await eventually("it is gone", PATIENCE_MS, () => container.succeeds(`test ! -e ${orphan}`));
      });
      await test.step("it leaves the cluster, and ends after its running handlers", async () => {
        await using container = await Container.start(image, configuration);
        await container.run("serf event -coalesce=false slow");
        await eventually(
          "the handler runs",
          PATIENCE_MS,
          () => container.succeeds("test -e /etc/serf/started"),
        );
        const output = await container.stop();
        match(output, /requesting graceful leave/);
        ok(existing(`${configuration}/done`), `the handler was ended:\n${output}`);
      });
      await test.step("it starts with the example configuration", async () => {
        await Deno.copyFile(`${ROOT}/packaging/serf.json.example`, `${configuration}/serf.json`);
        await using container = await Container.start(image, configuration);
        match(await container.run("serf members"), /role=web/);
      });
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});

interface Image {
  readonly directory: string;
  /** The variables, each as `NAME=VALUE`, and the command, as arguments of `env`. */
  readonly start: readonly string[];
  readonly stopSignal: Deno.Signal;
}

/** Builds the image, unchanged, on the minimal system under the name of Debian's image. */
async function build(folder: string): Promise<Image> {
  const buildah = async (...args: string[]) => {
    const storage = ["--storage-driver=vfs", `--root=${folder}/images`, `--runroot=${folder}/run`];
    const options = { cwd: folder, env: { PATH, HOME: folder, ...PROXIES }, timeoutMs: 10 * PATIENCE_MS };
    return succeeded(await runCommand("/usr/bin/buildah", [...storage, ...args], options)).trim();
  };
  const base = await buildah("from", "scratch");
  await buildah("add", "--quiet", base, BASE!, "/");
  await buildah("commit", "--quiet", "--rm", base, "docker.io/library/debian:12-slim");
  await Deno.mkdir(`${folder}/context/dist`, { recursive: true });
  await Deno.copyFile(OURS!, `${folder}/context/dist/serf`);
  const file = `--file=${ROOT}/packaging/Dockerfile`;
  await buildah("bud", "--isolation=chroot", "--pull-never", file, "--tag=serf", `${folder}/context`);
  const { OCIv1: { config } } = JSON.parse(await buildah("inspect", "--type=image", "serf"));
  const directory = await buildah("mount", await buildah("from", "--pull-never", "serf"));
  const { Env, Entrypoint, Cmd, StopSignal = "SIGTERM" } = config;
  return { directory, start: [...Env, ...Entrypoint, ...Cmd], stopSignal: StopSignal };
}

function succeeded({ code, stdout, stderr }: CommandResult): string {
  equal(code, 0, stdout + stderr);
  return stdout;
}

/** A running container with its own network. Its changes are in memory. */
class Container {
  readonly #child: RunningChild;
  readonly #stopSignal: Deno.Signal;
  /** The process id of the container's first process. */
  #first = "";

  private constructor(child: RunningChild, stopSignal: Deno.Signal) {
    this.#child = child;
    this.#stopSignal = stopSignal;
  }

  /** Starts a container, and waits until its agent answers. */
  static async start(image: Image, configuration: string): Promise<Container> {
    const options = ["--quiet", "--register=no", "--keep-unit", "--private-network", "--volatile=overlay"];
    const mounts = [`--directory=${image.directory}`, `--bind=${configuration}:/etc/serf`];
    // The address must exist before the agent starts. `env -i` removes variables that only systemd-nspawn sets.
    const script = 'while ! grep -q 10.0.0.1 /proc/net/fib_trie; do sleep 0.1; done; exec env -i "$@"';
    const args = [...options, ...mounts, "/bin/sh", "-c", script, "sh", ...image.start];
    const child = new RunningChild("/usr/bin/systemd-nspawn", args, "/");
    const container = new Container(child, image.stopSignal);
    try {
      await container.#setUp();
      return container;
    } catch (error) {
      await container[Symbol.asyncDispose]();
      throw new Error(container.#output, { cause: error });
    }
  }

  async #setUp(): Promise<void> {
    // A helper process of systemd-nspawn comes first. It does not see the mounted configuration.
    await eventually("the container has started", PATIENCE_MS, async () => {
      const { stdout } = await runCommand("/usr/bin/pgrep", ["-P", String(this.#child.pid)]);
      this.#first = stdout.split("\n")[0]!;
      return this.#first !== "" && await this.succeeds("test -e /etc/serf/serf.json");
    });
    const address = ["-t", this.#first, "-n", "ip", "address", "add", "10.0.0.1/8", "dev", "lo"];
    succeeded(await runCommand("/usr/bin/nsenter", address, { env: { PATH } }));
    await eventually("the agent answers", PATIENCE_MS, () => this.succeeds("serf members"));
  }

  get #output(): string {
    return this.#child.stdout + this.#child.stderr;
  }

  #try(command: string): Promise<CommandResult> {
    const args = ["-t", this.#first, "-m", "-u", "-i", "-n", "-p", "-C", "/bin/sh", "-c", command];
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
    Deno.kill(Number(this.#first), this.#stopSignal);
    await this.#child.ended();
    return this.#output;
  }

  /** The kernel ends all processes of a container with the first one. */
  async [Symbol.asyncDispose](): Promise<void> {
    await runCommand("/usr/bin/pkill", ["-KILL", "-P", String(this.#child.pid)]);
    await this.#child.kill();
  }
}
