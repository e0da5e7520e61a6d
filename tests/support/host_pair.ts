/** Two hosts in network namespaces, `one` at 10.7.0.1 and `two` at 10.7.0.2, each with an agent of the same name. */
import type { Diagnosis, Finding } from "../../lib/doctor/finding.ts";
import { eventually, runCommand } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { NetworkNamespaces } from "../lab/network/namespaces.ts";
import { deepEqual, equal, ok } from "./assert.ts";
import { RunningChild } from "./running_child.ts";

type Host = "one" | "two";

const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";
/** Enough for an emulator. */
const LIMIT_MS = 300_000;
/** The flags for a cluster without a key, and for one with a key. */
export const KEY_FLAGS = { "without a key": [], "with a key": ["-encrypt=T9jncgl9mbLus+baTTa7qw=="] };

export class HostPair {
  readonly #namespaces = new NetworkNamespaces();
  readonly agents = new Map<Host, RunningChild>();

  static async create(): Promise<HostPair> {
    const pair = new HostPair();
    for (const [index, host] of ["one", "two"].entries()) {
      await pair.#namespaces.add(host);
      await pair.#namespaces.connect(host, `10.7.0.${index + 1}/24`);
    }
    return pair;
  }

  /** Starts the host's agent, in place of the one that is running. @param program the words before `agent`. */
  async start(host: Host, program: readonly string[], flags: readonly string[]): Promise<void> {
    await this.agents.get(host)?.kill();
    const [shell, ...prefix] = this.#namespaces.prefixFor(host);
    const agent = new RunningChild(shell!, [...prefix, ...program, "agent", `-node=${host}`, ...flags], "/");
    this.agents.set(host, agent);
    ok(await agent.until("Log data will now stream in", LIMIT_MS), agent.stdout + agent.stderr);
  }

  async run(host: Host, script: string): Promise<string> {
    const [shell, ...prefix] = this.#namespaces.prefixFor(host);
    const args = [...prefix, "/bin/sh", "-ec", script];
    const { code, stdout, stderr } = await runCommand(shell!, args, { env: { PATH }, timeoutMs: LIMIT_MS });
    equal(code, 0, stdout + stderr);
    return stdout;
  }

  /** Replaces the host's rules for outgoing packets. @param rules in the syntax of `nft`. */
  async filterOutput(host: Host, rules: string): Promise<void> {
    const chain = `chain output { type filter hook output priority 0; ${rules}; }`;
    await this.run(host, `nft flush ruleset; nft 'table inet fault { ${chain}; }'`);
  }

  /** Waits until both agents list both members as alive. */
  async untilAlive(): Promise<void> {
    for (const host of this.agents.keys()) {
      const count = () => this.run(host, `${OURS} members -status=alive | wc -l`);
      await eventually(`${host} has a live peer`, LIMIT_MS, async () => await count() === "2\n", 500);
    }
  }

  /**
   * Runs the doctor. Ignores warnings, which a busy machine can cause. Retries if the check was cut short before it
   * found an error, as after a stall of the agent. With some faults, every check is incomplete.
   * @param expected `CODE MEMBERS` of all errors, except for `optional`.
   */
  async finds(host: Host, expected: readonly string[], optional = ""): Promise<readonly Finding[]> {
    const diagnosis = await eventually("the doctor reaches a verdict", LIMIT_MS, async () => {
      const result: Diagnosis = JSON.parse(await this.run(host, `${OURS} doctor -format=json || true`));
      return (!result.isIncomplete || result.findings.some(isError)) && result;
    });
    const errors = diagnosis.findings.filter(isError);
    const found = errors.map(({ code, members }) => `${code} ${members}`);
    deepEqual(found.filter((each) => each !== optional), expected, JSON.stringify(diagnosis));
    return errors;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const agent of this.agents.values()) await agent.kill();
    await this.#namespaces[Symbol.asyncDispose]();
  }
}

function isError({ severity }: Finding): boolean {
  return severity === "error";
}
