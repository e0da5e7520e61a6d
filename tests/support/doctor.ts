/** Runs `serf doctor` in a cluster with faults, one after the other, and compares its findings with the expected ones. */
import { deepEqual, ok } from "./assert.ts";
import { eventually, runCommand } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import type { FaultCluster } from "../lab/faults/fault_cluster.ts";
import type { Diagnosis, Finding } from "../../lib/doctor/finding.ts";

/** The time limit for a fault that the agents must observe for a while. A loss of packets must last for minutes. */
const OBSERVE_MS = 420_000;
/** A diagnosis sends its own pings. They stay few beside those of the probes. */
const ASK_EVERY_MS = 10_000;

export class Doctor {
  /** Findings of earlier faults, as `CODE MEMBERS`. They can remain, because they cover the last minutes. */
  readonly #earlier = new Set<string>();

  constructor(readonly cluster: FaultCluster) {}

  /**
   * Runs the doctor at a member.
   * @param expected `CODE MEMBERS` of the new findings.
   * @returns the new findings.
   */
  async finds(asker: string, expected: readonly string[]): Promise<readonly Finding[]> {
    return this.#accept(await this.#news(asker), expected);
  }

  /**
   * Like {@linkcode finds}, for faults that the agents must observe for a while. Runs the doctor until it has all
   * expected findings. Any other finding fails the test at once.
   */
  async comesToFind(asker: string, expected: readonly string[]): Promise<readonly Finding[]> {
    const news = await eventually(`the doctor finds ${expected}`, OBSERVE_MS, async () => {
      const news = await this.#news(asker);
      const isIncomplete = news.length < expected.length &&
        news.every((one) => expected.includes(nameOf(one)));
      return !isIncomplete && news;
    }, ASK_EVERY_MS);
    return this.#accept(news, expected);
  }

  /** Runs another command at a member. It must succeed. @returns what it prints. */
  async ask(asker: string, ...args: readonly string[]): Promise<string> {
    const result = await runCommand(OURS!, [...args, `-rpc-addr=${this.cluster.agent(asker).rpc}`]);
    deepEqual([result.code, result.stderr], [0, ""]);
    return result.stdout;
  }

  async #news(asker: string): Promise<readonly Finding[]> {
    const args = ["doctor", "-format=json", `-rpc-addr=${this.cluster.agent(asker).rpc}`];
    const { stdout, stderr } = await runCommand(OURS!, args);
    ok(stdout.startsWith("{"), `${stdout}${stderr}`);
    const { findings }: Diagnosis = JSON.parse(stdout);
    return findings.filter((finding) => !this.#earlier.has(nameOf(finding)));
  }

  #accept(news: readonly Finding[], expected: readonly string[]): readonly Finding[] {
    for (const one of expected) this.#earlier.add(one);
    deepEqual(news.map(nameOf), expected, JSON.stringify(news, null, 2));
    return news;
  }
}

/** `CODE MEMBERS`, with the members in the order of the alphabet. */
function nameOf({ code, members }: Finding): string {
  return `${code} ${members.toSorted()}`;
}
