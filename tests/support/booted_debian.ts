/**
 * A Debian system with a running systemd and its own network. `scripts/debian_root.sh` creates the folder of the
 * system. All changes are in memory, and are lost when the system ends. The system needs root and `systemd-nspawn`
 * (Debian's package `systemd-container`).
 */
import { eventually, PATIENCE_MS, runCommand } from "../../lab/agents.ts";
import { ok } from "./assert.ts";
import { Nspawn } from "./nspawn.ts";

const PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/** Adds two private addresses for agents to the loopback interface. */
const SETUP = "ip address add 10.0.0.1/8 dev lo && ip address add 10.0.0.2/8 dev lo";

export class BootedDebian {
  readonly #container: Nspawn;
  /** The process id of systemd in the Debian system. */
  readonly #leader: string;

  private constructor(container: Nspawn, leader: string) {
    this.#container = container;
    this.#leader = leader;
  }

  /**
   * Starts a Debian system and waits until systemd has started its services.
   *
   * @param root the folder of the system, with the packages `systemd-sysv` and `iproute2`.
   * @param shared a folder that the system sees, read-only, as `/shared`.
   */
  static async boot(root: string, shared: string): Promise<BootedDebian> {
    const container = new Nspawn(["--boot", `--directory=${root}`, `--bind-ro=${shared}:/shared`]);
    try {
      const debian = await eventually("the system has started", PATIENCE_MS, async () => {
        // systemd-nspawn first starts a helper process, which cannot see /shared. The helper process ends before
        // systemd starts. So if the child process can see /shared, it is systemd.
        const debian = new BootedDebian(container, await container.firstProcess());
        // The state "degraded" means that a systemd unit has failed. Agents run in this state too.
        const state = (await debian.try("test -d /shared && systemctl is-system-running")).stdout;
        return /^(?:running|degraded)\n/.test(state) && debian;
      });
      await debian.run(SETUP);
      return debian;
    } catch (error) {
      await container.end();
      throw new Error(container.output, { cause: error });
    }
  }

  /** Runs a shell command in the Debian system. The command may fail. */
  async try(command: string): Promise<{ code: number; stdout: string }> {
    const args = [
      "-t",
      this.#leader,
      "-m",
      "-u",
      "-i",
      "-n",
      "-p",
      "-C",
      "/bin/sh",
      "-c",
      `exec 2>&1; ${command}`,
    ];
    return await runCommand("/usr/bin/nsenter", args, {
      cwd: "/",
      env: { PATH },
      timeoutMs: 5 * PATIENCE_MS,
    });
  }

  /** Runs a shell command in the Debian system. The command must succeed. @returns its output. */
  async run(command: string): Promise<string> {
    const { code, stdout } = await this.try(command);
    ok(code === 0, `${command}: exit code ${code}\n${stdout}`);
    return stdout;
  }

  /** Connects systems through a bridge in this one. This system gets 10.0.0.1, and the others 10.0.0.2 and so on. */
  async connect(others: readonly BootedDebian[]): Promise<void> {
    await this.run("ip link add eth0 type bridge");
    for (const [index, other] of others.entries()) {
      const link =
        `link add port${index} netns ${this.#leader} type veth peer name eth0 netns ${other.#leader}`;
      const { code, stderr } = await runCommand("/bin/sh", ["-c", `ip ${link}`], { env: { PATH } });
      ok(code === 0, stderr);
      await this.run(`ip link set port${index} master eth0 up`);
    }
    for (const [index, debian] of [this, ...others].entries()) {
      await debian.run(`ip address flush dev lo to 10.0.0.0/8 &&
        ip address add 10.0.0.${index + 1}/24 dev eth0 && ip link set eth0 up`);
    }
  }

  /** Shuts the system down in order, and waits for its end. */
  async powerOff(): Promise<void> {
    await this.try("systemctl poweroff");
    await this.#container.child.ended();
  }

  /** Repeats a shell command until it succeeds. */
  async untilSucceeds(command: string): Promise<void> {
    await eventually(command, PATIENCE_MS, async () => (await this.try(command)).code === 0);
  }

  /** Waits until the service `serf` has this state, such as `inactive` or `failed`. */
  async untilService(state: string): Promise<void> {
    await this.untilSucceeds(`systemctl is-active serf | grep -x ${state}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#container.end();
  }
}
