/** Runs tests on pairs of real agents, with and without a key. One agent of each pair keeps its files in `state`. */
import { equal } from "./assert.ts";
import {
  type AgentSpec,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";

const KEY = btoa("k".repeat(32));

export class Pair {
  /** @param subnet the first three bytes of both addresses. */
  constructor(
    readonly directory: string,
    readonly subnet: string,
    readonly hasKey: boolean,
    readonly start: (spec: AgentSpec) => Promise<RunningAgent>,
  ) {}

  /** Runs shell commands in the pair's directory. They must succeed. @returns the lines of their output. */
  async sh(line: string): Promise<string[]> {
    const { code, stdout, stderr } = await runCommand("/bin/sh", ["-ec", line], { cwd: this.directory });
    equal(code, 0, stdout + stderr);
    return stdout.split("\n").slice(0, -1);
  }

  /** Starts the agent with the files. It has no join address. */
  async startAgent(options: object = {}, env: Record<string, string> = {}): Promise<RunningAgent> {
    const state = `${this.directory}/state`;
    await Deno.mkdir(state, { recursive: true });
    if (this.hasKey) await Deno.writeTextFile(`${state}/keyring`, JSON.stringify([KEY]), { mode: 0o600 });
    const config = {
      snapshot_path: `${state}/snapshot`,
      history_path: `${state}/history`,
      ...this.hasKey && { keyring_file: `${state}/keyring` },
      ...options,
    };
    await Deno.writeTextFile(`${this.directory}/config.json`, JSON.stringify(config));
    const args = [`-config-file=${this.directory}/config.json`];
    return await this.start({ binary: OURS!, name: "agent", host: `${this.subnet}.1`, args, env });
  }

  /** Starts the agent without files, which has the tag `role=db`. */
  startPeer(...flags: string[]): Promise<RunningAgent> {
    const args = ["-tag=role=db", ...this.hasKey ? [`-encrypt=${KEY}`] : [], ...flags];
    return this.start({ binary: OURS!, name: "peer", host: `${this.subnet}.2`, args });
  }

  async form(options: object = {}, env: Record<string, string> = {}) {
    const agent = await this.startAgent(options, env);
    const peer = await this.startPeer(`-join=${this.subnet}.1`);
    await this.untilTogether();
    return { agent, peer };
  }

  async untilTogether(): Promise<void> {
    const isTogether = async () => (await membersOf(OURS!, `${this.subnet}.2:7373`)).length === 2;
    await eventually("the peer lists the agent", PATIENCE_MS, isTogether, 1_000);
  }
}

/**
 * Registers one test that runs all cases concurrently, each with and without a key.
 * @param network the third byte of the agents' addresses.
 */
export function testPairs(
  name: string,
  network: number,
  cases: Record<string, (pair: Pair) => Promise<void>>,
  ignore = false,
): void {
  const runs = Object.entries(cases).flatMap(([title, run]) =>
    [false, true].map((hasKey) => ({ title: `${title}, ${hasKey ? "with" : "without"} a key`, run, hasKey }))
  );
  const unchecked = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };
  Deno.test({
    name,
    ignore: ignore || OURS === undefined,
    async fn(test) {
      await Promise.all(runs.map(({ title, run, hasKey }, i) => {
        const fn = () => withPair(`127.${i + 1}.${network}`, hasKey, run);
        return test.step({ name: title, fn, ...unchecked });
      }));
    },
  });
}

async function withPair(subnet: string, hasKey: boolean, run: (pair: Pair) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "serf-pair-" });
  await withAgents((start) => run(new Pair(directory, subnet, hasKey, start)))
    .finally(() => Deno.remove(directory, { recursive: true }));
}
