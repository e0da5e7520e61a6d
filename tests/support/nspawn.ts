/** Runs `systemd-nspawn`, from Debian's package `systemd-container`. It needs root. */
import { runCommand } from "../lab/agents.ts";
import { existing } from "../lab/binaries.ts";
import { RunningChild } from "./running_child.ts";

const OPTIONS = ["--quiet", "--register=no", "--keep-unit", "--private-network", "--volatile=overlay"];
/** Where systemd tracks processes: with cgroups v2 in the first, with v1 in the others. */
const HIERARCHIES = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"]
  .filter((path) => existing(`${path}/cgroup.procs`));

/**
 * A container with its own network, whose changes are in memory. It has its own cgroup too. Otherwise the units of the
 * same name in all containers would share one, and a systemd would wait for the processes of the others, or kill them.
 * Its machine name is unique, because newer versions of systemd-nspawn refuse to run two containers with the same name.
 */
export class Nspawn {
  readonly child: RunningChild;
  readonly #cgroups: readonly string[];

  constructor(args: readonly string[]) {
    const name = `serf-test-${crypto.randomUUID()}`;
    this.#cgroups = HIERARCHIES.map((path) => `${path}/${name}`);
    const enter = this.#cgroups.map((path) => `mkdir ${path}; echo $$ >${path}/cgroup.procs; `).join("");
    const script = `${enter}exec /usr/bin/systemd-nspawn "$@"`;
    const options = [...OPTIONS, `--machine=${name}`];
    this.child = new RunningChild("/bin/sh", ["-ec", script, "sh", ...options, ...args], "/");
  }

  get output(): string {
    return this.child.stdout + this.child.stderr;
  }

  /** The id of the container's first process. During the start, it is "", or the id of a process outside. */
  async firstProcess(): Promise<string> {
    const { stdout } = await runCommand("/usr/bin/pgrep", ["-P", String(this.child.pid)]);
    return stdout.split("\n")[0]!;
  }

  /** The kernel ends all processes of a container with the first one. They would continue if only systemd-nspawn ended. */
  async end(): Promise<void> {
    await runCommand("/usr/bin/pkill", ["-KILL", "-P", String(this.child.pid)]);
    await this.child.ended();
    for (const path of this.#cgroups) await runCommand("/usr/bin/find", [path, "-type", "d", "-delete"]);
  }
}
