/**
 * Implements `-retry-join`, which makes a newly started agent keep trying to join the cluster. Logs the attempts, and
 * applies `retry_interval` and `retry_max_attempts`. See joining.md.
 */
import type { Agent } from "../../agent/agent.ts";
import type { JoinResult } from "../../agent/contact.ts";
import { joinFaultText } from "../../agent/join_fault.ts";
import { JoinError } from "../../base/errors.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import { type Clock, LogLevel } from "../../base/ports.ts";

/**
 * Watches the join loop's attempts until one succeeds, and requests an attempt every `retry_interval`. Failures are
 * logged and counted only for the requested attempts, because the loop makes extra ones while the agent is alone.
 */
export class RetryJoin {
  /** When the next counted attempt is due, in monotonic time. Infinity during that attempt, and after the last one. */
  dueMs = -Infinity;
  readonly #agent: Agent;
  readonly #clock: Clock;
  readonly #onGivenUp: () => void;
  #retriesLeft: number;
  #isOver = false;

  /** @param onGivenUp called when the last allowed attempt has failed. */
  constructor(agent: Agent, clock: Clock, onGivenUp: () => void) {
    const { retryMaxAttempts } = agent.config;
    this.#agent = agent;
    this.#clock = clock;
    this.#onGivenUp = onGivenUp;
    this.#retriesLeft = retryMaxAttempts > 0 ? retryMaxAttempts : Infinity;
  }

  /** Call this method when an attempt begins. */
  onAttempt(attempt: Promise<JoinResult>): void {
    const { config: { retryJoin, joinCommand, replayOnJoin } } = this.#agent;
    const texts = joinCommand === "" ? retryJoin : [...retryJoin, "join_command"];
    if (this.#clock.nowMs() < this.dueMs) {
      return void attempt.then(({ contacted, failures }) => {
        if (contacted === 0 || this.#isOver) return;
        this.#agent.reporter.onJoin(texts, "");
        this.#agent.reporter.onAddressesFailed(failures);
        this.#onJoined(contacted);
      });
    }
    this.dueMs = Infinity;
    this.#log(LogLevel.info, `Joining cluster...(replay: ${replayOnJoin})`);
    this.#agent.followJoin(texts, replayOnJoin, attempt.then(orThrow))
      .then((count) => this.#onJoined(count), (error) => this.#onFailed(error));
  }

  /** Asks for no more attempts. The result of an attempt that is still running is ignored. */
  stop(): void {
    this.#isOver = true;
    this.dueMs = Infinity;
  }

  #onJoined(count: number): void {
    if (!this.#isOver) this.#log(LogLevel.info, `Join completed. Synced with ${count} initial agents`);
    this.stop();
  }

  #onFailed(error: unknown): void {
    if (this.#isOver) return;
    const { retryIntervalMs } = this.#agent.config;
    const text = `Join failed: ${joinFaultText(error)}`;
    if (this.#retriesLeft-- === 0) {
      this.stop();
      this.#log(LogLevel.error, `${text}, maximum retry join attempts made, exiting`);
      this.#onGivenUp();
      return;
    }
    this.#log(LogLevel.warn, `${text}, retrying in ${formatGoDuration(retryIntervalMs)}`);
    this.dueMs = this.#clock.nowMs() + retryIntervalMs;
  }

  #log(level: LogLevel, text: string): void {
    this.#agent.logger.log(level, `agent: ${text}`);
  }
}

function orThrow(result: JoinResult): JoinResult {
  if (result.contacted > 0) return result;
  if (result.failures.length === 0) throw new Error("every address belongs to a member that left");
  throw new JoinError(result.failures);
}
