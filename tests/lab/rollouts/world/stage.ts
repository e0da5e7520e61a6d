/** What all hosts share: time, the network, the versions, and the story of what has happened. */
import { Timer } from "../../../../lib/base/timer_heap.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../../lib/sim/sim_network.ts";
import type { Release } from "./application.ts";
import { LateRequests } from "./late_requests.ts";
import { Spans } from "./spans.ts";

export class Stage {
  readonly network: SimNetwork;
  readonly late: LateRequests;
  /** A version that is not listed is good. */
  readonly releases = new Map<string, Release>();
  /** When the network had a fault. */
  readonly cut = new Spans();
  /** Exceptions and internal errors of agents and commands. */
  readonly crashes: string[] = [];
  /** The addresses that a starting agent joins. */
  readonly addresses: string[] = [];
  readonly #story: { atMs: number; who: string; text: string; isLog: boolean }[] = [];
  #runs = 0;

  constructor(readonly seed: number) {
    this.network = new SimNetwork(new SimClock(), seed);
    this.late = new LateRequests(this.network);
  }

  get nowMs(): number {
    return this.network.clock.nowMs();
  }

  after(delayMs: number, work: () => unknown): void {
    this.network.clock.arm(new Timer(() => void work()), delayMs);
  }

  /** A handler prints its number, so the output of a command shows which runs it has followed. */
  nextRunNumber(): number {
    return ++this.#runs;
  }

  /** @param isLog true for a line in the log of an agent. */
  tell(who: string, text: string, isLog = false): void {
    this.#story.push({ atMs: this.nowMs, who, text, isLog });
  }

  timeline(withLogs = false): string {
    return this.#story.filter(({ isLog }) => withLogs || !isLog)
      .map(({ atMs, who, text }) => `${timeText(atMs).padStart(9)}  ${who.padEnd(7)} ${text}`).join("\n");
  }
}

export function timeText(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}
