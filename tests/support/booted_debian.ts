/**
 * A Debian system with a running systemd and its own network. `scripts/check/debian_root.sh` creates the folder of the
 * system. All changes are in memory, and are lost when it is disposed of. The system needs root and `systemd-nspawn`
 * (Debian's package `systemd-container`).
 */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { equal, ok } from "./assert.ts";
import { Nspawn } from "./nspawn.ts";

const PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/** Adds two private addresses for agents to the loopback interface. */
const SETUP = "ip address add 10.0.0.1/8 dev lo && ip address add 10.0.0.2/8 dev lo";
/** The exit code of `systemd-nspawn` after `systemctl reboot`. */
const REBOOT_CODE = 133;

export class BootedDebian {
  /** The folder with the disk and the network namespace, which outlast a reboot. */
  readonly #machine: string;
  readonly #shared: string;
  /** Undefined while the system is off. */
  #container: Nspawn | undefined = undefined;
  /** The process id of systemd in the Debian system. */
  #leader = "";

  private constructor(machine: string, shared: string) {
    this.#machine = machine;
    this.#shared = shared;
  }

  /**
   * Starts a Debian system and waits until systemd has started its services.
   *
   * @param root the folder of the system, with the packages `systemd-sysv` and `iproute2`.
   * @param shared a folder that the system sees, read-only, as `/shared`.
   */
  static async boot(root: string, shared: string): Promise<BootedDebian> {
    const machine = await Deno.makeTempDir({ prefix: "serf-machine-" });
    await runOutside(`mount --make-private -t tmpfs tmpfs ${machine}`);
    const debian = new BootedDebian(machine, shared);
    try {
      await runOutside(`root=$(realpath ${root}); cd ${machine}; mkdir -m 755 upper work debian
        mount -t overlay overlay -o lowerdir=$root,upperdir=upper,workdir=work debian
        touch network; unshare --net=network true`);
      await debian.#start();
      await debian.run(SETUP);
      return debian;
    } catch (error) {
      await debian[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Waits until a connected system has shut down for a reboot. It then answers no packet until {@linkcode bootAgain}. */
  async untilRebooting(): Promise<void> {
    equal(await this.#container!.child.ended(2 * PATIENCE_MS), REBOOT_CODE);
    await this.#end();
    await runOutside(`nsenter --net=${this.#machine}/network ip link set eth0 down`);
  }

  async bootAgain(): Promise<void> {
    await runOutside(`nsenter --net=${this.#machine}/network ip link set eth0 up`);
    await this.#start();
  }

  async #start(): Promise<void> {
    const container = new Nspawn([
      "--boot",
      "--volatile=no",
      // Without /etc/hostname, the default would be the machine name, which changes at every boot.
      "--hostname=debian",
      `--directory=${this.#machine}/debian`,
      `--network-namespace-path=${this.#machine}/network`,
      `--bind-ro=${this.#shared}:/shared`,
    ]);
    this.#container = container;
    await eventually("the system has started", PATIENCE_MS, async () => {
      // systemd-nspawn first starts a helper process, which cannot see /shared. The helper process ends before
      // systemd starts. So if the child process can see /shared, it is systemd.
      this.#leader = await container.firstProcess();
      // The state "degraded" means that a systemd unit has failed. Agents run in this state too.
      const state = (await this.try("test -d /shared && systemctl is-system-running")).stdout;
      return /^(?:running|degraded)\n/.test(state);
    }).catch((cause) => Promise.reject(new Error(container.output, { cause })));
  }

  async #end(): Promise<void> {
    // Another process can get this id.
    this.#leader = "";
    await this.#container?.end();
    this.#container = undefined;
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
      await runOutside(`ip ${link}`);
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
    await this.#container!.child.ended();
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
    await this.#end();
    await runOutside(`umount --lazy ${this.#machine}; rmdir ${this.#machine}`);
  }
}

async function runOutside(commands: string): Promise<void> {
  const { code, stderr } = await runCommand("/bin/sh", ["-ec", commands], { env: { PATH } });
  ok(code === 0, `${commands}\n${stderr}`);
}
