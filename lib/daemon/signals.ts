/** Listens for signals sent to the agent process. See interfaces.md 2.11. */
import type { Platform, SignalName } from "../platform/platform.ts";

export type AgentSignal = "SIGINT" | "SIGTERM" | "SIGHUP";

/** The signals' names in Go. The agent prints these names. */
export const SIGNAL_TEXTS: Readonly<Record<AgentSignal, string>> = {
  SIGINT: "interrupt",
  SIGTERM: "terminated",
  SIGHUP: "hangup",
};

/** The exit code after a signal during the start: 128 plus the signal's number, as in a shell. */
export const START_EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

/**
 * Signals that end a program by default, but not the agent. It ignores them, as Go programs do. The exceptions are
 * SIGUSR1 and SIGUSR2: a running agent then prints its metrics.
 */
const IGNORED: readonly SignalName[] = [
  "SIGUSR1",
  "SIGUSR2",
  "SIGALRM",
  "SIGVTALRM",
  "SIGPROF",
  "SIGIO",
  "SIGPWR",
  "SIGXCPU",
  "SIGXFSZ",
];

const WATCHED: readonly AgentSignal[] = ["SIGINT", "SIGTERM", "SIGHUP"];

/**
 * The time after a SIGINT or SIGTERM in which the same signal is ignored as a duplicate. At Ctrl-C, the agent can
 * receive SIGINT twice: from the terminal, and from a task runner that forwards its own SIGINT. A second SIGHUP is not
 * ignored, because the configuration files can have changed after the first one.
 */
const ECHO_MS = 100;

/**
 * Receives signals until the process ends, so that a signal during the shutdown does not change the exit code.
 *
 * During the start, a SIGHUP waits for the first call of {@linkcode next}. A SIGINT or SIGTERM resolves
 * {@linkcode earlyEnd}, so that the signal can end a start that waits for DNS or for a join.
 */
export class SignalWatch {
  // Signals that arrived before `next` was called. At most one entry for each signal in WATCHED.
  readonly #waiting = new Set<AgentSignal>();
  readonly #earlyEnd = Promise.withResolvers<keyof typeof START_EXIT_CODES>();
  #isStarting = true;
  #taker: ((signal: AgentSignal) => void) | undefined = undefined;
  #last: AgentSignal | undefined = undefined;
  #lastMs = 0;

  constructor(platform: Pick<Platform, "onSignal" | "clock">) {
    for (const name of WATCHED) platform.onSignal(name, () => this.#onSignal(name, platform.clock.nowMs()));
    for (const name of IGNORED) platform.onSignal(name, () => {});
  }

  /** Resolves at the first SIGINT or SIGTERM during the start. Without such a signal, it never resolves. */
  get earlyEnd(): Promise<keyof typeof START_EXIT_CODES> {
    return this.#earlyEnd.promise;
  }

  /** Resolves at the next signal. If several calls wait, only the latest one receives it. */
  next(): Promise<AgentSignal> {
    this.#isStarting = false;
    for (const first of this.#waiting) {
      this.#waiting.delete(first);
      return Promise.resolve(first);
    }
    return new Promise((resolve) => {
      this.#taker = resolve;
    });
  }

  /** Resolves at the next SIGINT or SIGTERM. A SIGHUP during this time is ignored. */
  async nextEnd(): Promise<void> {
    while (await this.next() === "SIGHUP");
  }

  #onSignal(name: AgentSignal, nowMs: number): void {
    if (this.#isStarting && name !== "SIGHUP") return this.#earlyEnd.resolve(name);
    const isEcho = name !== "SIGHUP" && name === this.#last && nowMs - this.#lastMs < ECHO_MS;
    this.#last = name;
    this.#lastMs = nowMs;
    if (isEcho) return;
    const taker = this.#taker;
    this.#taker = undefined;
    if (taker !== undefined) return taker(name);
    this.#waiting.add(name);
  }
}
