/** Joins the cluster again when this agent reaches no other member any more. See interfaces.md 2.13. */
import { JoinError } from "../base/errors.ts";
import { formatGoDuration } from "../base/go_duration.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import { joinFaultText } from "./join_fault.ts";

/** The time between two checks while another member is alive, and the pause after the first failed attempt to join. */
const FIRST_PAUSE_MS = 1_000;
/** The maximum burst and average rate of log lines. An agent can stay alone for ever, for example on purpose. */
const LINES_BURST = 5;
const LINES_PER_SECOND = 1 / 600;

/** The calls of the agent that {@linkcode IsolationWatch} needs. */
export interface IsolatedAgent {
  /** True if no other live member is known, and this agent has not left. */
  isAlone(): boolean;
  /**
   * Resolves the configured names again, and joins their addresses.
   * @param isReturn true if this agent has had other members. It then also needs the user events that it has missed.
   */
  join(isReturn: boolean): Promise<JoinResult>;
}

/**
 * Watches an agent that has joined its cluster. The states:
 * ```
 * watching --alone at a check--> joining
 * joining  --joined or failed--> pausing
 * pausing  --still alone after the pause--> joining     the pause doubles, up to the maximum
 * pausing  --not alone after the pause--> watching
 * any state --stop--> done
 * ```
 * Serf contacts failed members again, but only at their old addresses. A host that returns often has a new address, and
 * DNS knows it.
 */
export class IsolationWatch {
  readonly #agent: IsolatedAgent;
  readonly #pauseMaxMs: number;
  readonly #clock: Clock;
  readonly #log: LogLimiter;
  readonly #timer = new Timer(() => this.#check());
  #pauseMs = FIRST_PAUSE_MS;
  #hasHadOthers = false;
  #isStopped = false;

  /** @param pauseMaxMs the maximum pause between two attempts. */
  constructor(agent: IsolatedAgent, pauseMaxMs: number, clock: Clock, logger: Logger) {
    this.#agent = agent;
    this.#pauseMaxMs = pauseMaxMs;
    this.#clock = clock;
    this.#log = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
  }

  start(): void {
    if (!this.#isStopped) this.#clock.arm(this.#timer, FIRST_PAUSE_MS);
  }

  /** Makes no more attempts. The result of an attempt that is still running is ignored. */
  stop(): void {
    this.#isStopped = true;
    this.#clock.disarm(this.#timer);
  }

  #check(): void {
    if (this.#agent.isAlone()) {
      this.#agent.join(this.#hasHadOthers).then(
        // If the list has this agent's own address, the join succeeds although all other addresses fail.
        ({ failures }) => this.#pause(failures.length > 0 ? new JoinError(failures) : undefined),
        (error) => this.#pause(error),
      );
    } else {
      this.#hasHadOthers = true;
      this.#pauseMs = FIRST_PAUSE_MS;
      this.start();
    }
  }

  /** @param error the reason why addresses of the join have failed; undefined if none has. */
  #pause(error: unknown): void {
    if (this.#isStopped) return;
    const pauseMs = Math.min(this.#pauseMs, this.#pauseMaxMs);
    if (error !== undefined && this.#agent.isAlone()) {
      const text = `No other member is reachable, and a new join failed: ${joinFaultText(error)}`;
      this.#log.log(LogLevel.warn, `agent: ${text}, retrying in ${formatGoDuration(pauseMs)}`);
    }
    this.#clock.arm(this.#timer, pauseMs);
    this.#pauseMs = 2 * pauseMs;
  }
}
