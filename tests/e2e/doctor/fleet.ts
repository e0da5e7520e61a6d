/** Three hosts with real agents and configuration files, on which a test does what an operator would. */
import { deepEqual, ok } from "../../support/assert.ts";
import { eventually, PATIENCE_MS } from "../../lab/agents.ts";
import { OURS } from "../../lab/binaries.ts";
import { contradictionsOf } from "../../lab/doctor/contradictions.ts";
import type { Diagnosis } from "../../../lib/doctor/finding.ts";
import { BridgedHosts, quoted } from "../../support/bridged_hosts.ts";
import type { RunningChild } from "../../support/running_child.ts";
import { CAN_SANDBOX, Sandbox } from "../../support/sandbox.ts";

export const OLD_KEY = btoa("the old test key");
export const NEW_KEY = btoa("the new test key");
export const NAMES = ["web1", "web2", "web3"];

/** Matches the line of an alive member with the address of its host. */
const AT_HOME = "web(.) +192.168.7.\\1:7946 +alive";

export type Options = Readonly<Record<string, unknown>>;

export class Fleet {
  readonly #hosts: BridgedHosts;
  readonly #options: Options;
  readonly #agents = new Map<string, RunningChild>();

  constructor(hosts: BridgedHosts, options: Options) {
    this.#hosts = hosts;
    this.#options = options;
  }

  /** Adds the next host: `web4` has the address 192.168.7.4. */
  async add(name: string): Promise<void> {
    await this.#hosts.add(`192.168.7.${name.at(-1)}/24`);
    await this.#hosts.output(
      `mkdir -p ${name}/etc ${name}/state; mount -t tmpfs -o size=256k,mode=755 tmpfs ${name}/state`,
    );
    await this.write(name, "state/keyring", [OLD_KEY]);
    await this.configure(name, {});
  }

  run(name: string, commands: string): RunningChild {
    return this.#hosts.run(`cd ${name}; ${commands}`, `host${name.at(-1)}`);
  }

  /** @returns what the commands have printed. */
  async sh(name: string, commands: string, code = 0): Promise<string> {
    const child = this.run(name, commands);
    deepEqual(await child.ended(), code, `${commands}\n${child.stdout}`);
    return child.stdout;
  }

  async write(name: string, path: string, value: unknown): Promise<void> {
    await this.sh(name, `umask 077; echo ${quoted(JSON.stringify(value, null, 2))} > ${path}`);
  }

  /** Writes the options of the fleet, with these changes. */
  configure(name: string, changes: Options): Promise<void> {
    return this.write(name, "etc/serf.json", {
      node_name: name,
      keyring_file: "state/keyring",
      snapshot_path: "state/snapshot",
      ...name !== "web1" && { retry_join: ["192.168.7.1"] },
      retry_interval: "2s",
      ...this.#options,
      ...changes,
    });
  }

  async start(name: string): Promise<void> {
    // Without this capability, the modes of files also apply to root.
    const agent = this.run(
      name,
      "echo $$ > pid; exec setpriv --bounding-set=-dac_override serf agent -config-dir=etc",
    );
    this.#agents.set(name, agent);
    ok(await agent.until("Log data will now stream in"), agent.stdout);
  }

  /** The agent ends without a leave. */
  async stop(name: string): Promise<void> {
    await this.sh(name, "kill $(cat pid) || true");
    await this.#agents.get(name)!.ended();
  }

  async restart(name: string, changes: Options): Promise<void> {
    await this.stop(name);
    await this.configure(name, changes);
    await this.start(name);
  }

  async reload(name: string, changes: Options): Promise<void> {
    await this.configure(name, changes);
    await this.sh(name, "serf reload");
  }

  /** Repeats a command until it prints this. */
  async prints(name: string, commands: string, pattern: RegExp): Promise<void> {
    await eventually(
      `${commands} on ${name} prints ${pattern}`,
      PATIENCE_MS,
      async () => pattern.test(await this.sh(name, commands)),
      300,
    );
  }

  async areTogether(names = NAMES): Promise<void> {
    for (const name of names) {
      await this.prints(name, `serf members | grep -cE "${AT_HOME}" || true`, new RegExp(`^${names.length}`));
    }
  }

  /** Runs the doctor once. @param expected `CODE MEMBERS` of all findings. */
  async finds(name: string, expected: readonly string[], flags = ""): Promise<Diagnosis> {
    const diagnosis: Diagnosis = JSON.parse(await this.sh(name, `serf doctor -format=json ${flags} || true`));
    const { findings, isIncomplete } = diagnosis;
    const shown = `on ${name}: ${JSON.stringify(findings, null, 2)}`;
    deepEqual(findings.map(({ code, members }) => `${code} ${members}`), expected, shown);
    deepEqual([contradictionsOf(diagnosis), isIncomplete], [[], undefined], shown);
    return diagnosis;
  }

  /** The doctor finds nothing, on the host that had the fault and on another. */
  async isHealthy(): Promise<void> {
    await this.areTogether();
    await Promise.all([this.finds("web2", []), this.finds("web3", [])]);
  }
}

export function testFleet(name: string, options: Options, test: (fleet: Fleet) => Promise<void>): void {
  Deno.test(`e2e: doctor: ${name}`, { ignore: OURS === undefined || !CAN_SANDBOX }, async () => {
    await using sandbox = await Sandbox.create(OURS!);
    const fleet = new Fleet(await BridgedHosts.create(sandbox, "192.168.7.254/24"), options);
    for (const name of NAMES) {
      await fleet.add(name);
      await fleet.start(name);
    }
    await fleet.areTogether();
    await test(fleet);
  });
}
