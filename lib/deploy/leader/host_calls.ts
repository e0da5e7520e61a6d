/**
 * Sends requests to one host during a rollout. Unanswered requests are retried while there is still a chance that the
 * host will reply.
 */
import { MemberStatus } from "../../serf/members/member.ts";
import { sleep } from "../../support/timing.ts";
import type { Cluster } from "../peers/cluster.ts";

const REPEAT_MS = 500;

type Ask<T> = () => Promise<T | undefined>;

export class HostCalls {
  readonly #cluster: Cluster;
  readonly #member: string;

  constructor(cluster: Cluster, member: string) {
    this.#cluster = cluster;
    this.#member = member;
  }

  get isAlive(): boolean {
    const { roster } = this.#cluster;
    return roster.state !== "shutdown" && roster.member(this.#member)?.status === MemberStatus.alive;
  }

  /** True after `force-leave -prune`, which signals that the host will not return. */
  get isRemoved(): boolean {
    return this.#cluster.roster.member(this.#member) === undefined;
  }

  /**
   * Retries until the member answers, is gone, or has been silent for too long.
   * @param limitMs re-evaluated after each attempt.
   * @param onSilent called after each unanswered attempt.
   */
  retryWhileAlive<T>(
    ask: Ask<T>,
    limitMs: () => number,
    onSilent: () => void = () => {},
  ): Promise<T | undefined> {
    return this.#repeat(ask, limitMs, onSilent, () => !this.isAlive);
  }

  /**
   * Like {@linkcode retryWhileAlive}, but for a member that is expected to be down for a while. Requests resume once
   * the member has rejoined the cluster.
   */
  awaitReturn<T>(ask: Ask<T>, limitMs: () => number, onSilent: () => void): Promise<T | undefined> {
    const askIfAlive = () => this.isAlive ? ask() : Promise.resolve(undefined);
    return this.#repeat(
      askIfAlive,
      limitMs,
      onSilent,
      () => this.#cluster.roster.state === "shutdown" || this.isRemoved,
    );
  }

  async #repeat<T>(
    ask: Ask<T>,
    limitMs: () => number,
    onSilent: () => void,
    isGone: () => boolean,
  ): Promise<T | undefined> {
    const { clock } = this.#cluster;
    const beganMs = clock.nowMs();
    for (;;) {
      const reply = await ask();
      if (reply !== undefined || isGone() || clock.nowMs() - beganMs >= limitMs()) return reply;
      onSilent();
      await sleep(clock, REPEAT_MS);
    }
  }
}
