/** Notices at once when a failed member can be reached again, for example after the end of a network partition. */
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import { hasSuccessor, type Reconnector } from "./reconnector.ts";

/**
 * The members together ping each failed member about once per probe interval, like an alive member. If more members have
 * failed, each of them is pinged less often. One answer is enough to merge both sides of a partition.
 */
const PINGED_PER_INTERVAL_MAX = 10;
/**
 * An agent logs each ping to another name, so an address of another cluster gets only one in this number of pings. It
 * still gets some, because a proxy that closes connections looks the same as such an agent.
 */
const REPLACED_ONE_IN = 10;

type Reconnects = Pick<Reconnector, "contact" | "isReplaced">;

/**
 * Pings random failed members at random times, and reconnects to those that answer.
 *
 * The pauses have an exponential distribution. So a new pause can begin at any time without a change of the rate, and in
 * a large cluster, a member seldom wakes up for a single failed member.
 */
export class ReturnPings {
  readonly #engine: SerfEngine;
  readonly #reconnector: Reconnects;
  readonly #timer = new Timer(() => this.onTimer());
  #isRunning = false;
  /** Stops waiting for the answer to the last ping. */
  #endPing = () => {};

  constructor(engine: SerfEngine, reconnector: Reconnects) {
    this.#engine = engine;
    this.#reconnector = reconnector;
  }

  start(): void {
    this.#isRunning = true;
    this.rearm();
  }

  stop(): void {
    this.#isRunning = false;
    this.#endPing();
    this.#engine.clock.disarm(this.#timer);
  }

  /** Begins a new pause. Call this after a member has failed. */
  rearm(): void {
    const { clock, random, options, table: { failed, left, size } } = this.#engine;
    if (!this.#isRunning || failed.length === 0) return;
    const others = Math.max(1, size - failed.length - left.length);
    const pinged = Math.min(failed.length, PINGED_PER_INTERVAL_MAX);
    const meanMs = options.memberlist.probeIntervalMs * Math.max(1, others / pinged);
    clock.arm(this.#timer, -Math.log(1 - random.uniform()) * meanMs);
  }

  onTimer(): void {
    const { memberlist, random, table } = this.#engine;
    if (table.failed.length === 0) return;
    this.rearm();
    const failed = table.failed[random.below(table.failed.length)]!, { name, address } = failed;
    if (hasSuccessor(this.#engine, failed)) return;
    if (this.#reconnector.isReplaced(failed) && random.below(REPLACED_ONE_IN) > 0) return;
    this.#endPing();
    this.#endPing = memberlist.pingGone({ name, address }, () => {
      const member = table.get(name);
      if (member?.status === MemberStatus.failed) this.#reconnector.contact(member);
    });
  }
}
