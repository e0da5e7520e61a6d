/**
 * Schedules repairs: the extra pings and push/pulls that make up for missed gossip. A repair has up to two steps, which
 * are defined in repair_request.ts:
 *
 * ```
 * queued --> ping --ack--> push/pull --> done
 *              +----no ack-------------> done
 * ```
 * All repairs share one queue and one rate limit, which caps the traffic that forged messages can trigger. Push/pulls
 * are also spaced out in proportion to how long they take (exchange_slot.ts).
 *
 * The most urgent step runs first, and steps that are no longer needed are dropped. The scheduler never retries. If the
 * problem persists, the caller submits a new request.
 */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Pinger, PingOptions } from "../ping/pinger.ts";
import type { PushPull } from "../push_pull/push_pull.ts";
import { type Reason, REASONS, REMEDIES, type RepairRequest } from "./repair_request.ts";

/**
 * The token bucket that rate-limits repairs. It allows a burst of 30 push/pulls. The sustained rate is 4 push/pulls or
 * 40 UDP pings per second.
 */
const TOKENS_BURST = 300;
const TOKENS_PER_SECOND = 40;
/** The cost of each kind of ping and of a push/pull, in rate limiter tokens. */
const COST = { datagram: 1, stream: 2, brief: 4, full: 6, pushPull: 10 } as const;
/** The maximum number of pending requests of each kind, so that one kind cannot crowd out the others. */
const REQUESTS_MAX = 32;
/**
 * Some push/pulls start after a random delay, so that members do not all contact the same node at once (see
 * `isSpread`). The maximum delay grows by this amount for each additional member.
 */
const SPREAD_MS_PER_MEMBER = 40;
const SPREAD_MS_MAX = 5_000;
/** In clusters up to this size, push/pulls are not staggered, because one node can serve all members concurrently. */
const UNSPREAD_MEMBERS = 10;

type Exchanges = Pick<PushPull, "exchange" | "slot">;

/** A repair that is queued or in progress. */
interface Repair {
  readonly key: string;
  readonly request: RepairRequest;
  /** The next step to run. Undefined while a step is in progress. */
  next: PingOptions | "pushPull" | undefined;
  /**
   * The time window for starting the push/pull, in monotonic milliseconds. After `latestMs`, the push/pull may start
   * even if others are still running.
   */
  earliestMs: number;
  latestMs: number;
}

export class RepairScheduler {
  readonly #engine: MemberlistEngine;
  readonly #pinger: Pick<Pinger, "ping">;
  readonly #pushPull: Exchanges;
  /** The pending requests, grouped by reason. Each group is keyed by node address and name, oldest first. */
  readonly #queue = new Map<Reason, Map<string, Repair>>(REASONS.map((reason) => [reason, new Map()]));
  readonly #budget: TokenBucket;
  readonly #timer = new Timer(() => this.#run());
  #isStopped = false;

  constructor(engine: MemberlistEngine, pinger: Pick<Pinger, "ping">, pushPull: Exchanges) {
    this.#engine = engine;
    this.#pinger = pinger;
    this.#pushPull = pushPull;
    this.#budget = new TokenBucket(TOKENS_BURST, TOKENS_PER_SECOND, engine.clock.nowMs());
  }

  /** Rechecks the queue, but only after the push/pull's callback, which may make some queued repairs unnecessary. */
  onSlotReleased(): void {
    if (this.#timer.armed) this.#engine.clock.arm(this.#timer, 0);
  }

  /** Queues a request unless an identical one is pending. The repair may start before this method returns. */
  report(request: RepairRequest): void {
    const { reason, about: { name, address } } = request;
    const open = this.#queue.get(reason)!;
    const key = `${address} ${name}`;
    if (this.#isStopped || open.has(key)) return;
    if (open.size === REQUESTS_MAX) return void this.#engine.counters.overLimit++;
    const repair = { key, request, next: REMEDIES[reason].ping, earliestMs: 0, latestMs: Infinity };
    if (repair.next === undefined) this.#queuePushPull(repair);
    open.set(key, repair);
    this.#run();
  }

  /** True if a request of this kind is waiting for its ping or push/pull to start. */
  isWaiting(reason: Reason): boolean {
    return [...this.#queue.get(reason)!.values()].some(({ next }) => next !== undefined);
  }

  /** Stops the scheduler from starting any more pings or push/pulls. */
  stop(): void {
    this.#isStopped = true;
    this.#engine.clock.disarm(this.#timer);
  }

  /** Starts the pings and push/pulls that are due, and arms the timer for the next one. */
  #run(): void {
    const { clock } = this.#engine;
    let wakeMs = Infinity;
    for (const open of this.#queue.values()) {
      for (const repair of open.values()) {
        const { request, next } = repair;
        if (next === undefined || this.#isStopped) continue;
        const waitMs = this.#waitMs(repair);
        if (waitMs > 0) {
          wakeMs = Math.min(wakeMs, waitMs);
          continue;
        }
        repair.next = undefined;
        if (request.persists?.() === false) this.#settle(repair);
        else if (next === "pushPull") this.#exchange(repair);
        else this.#ping(repair, next);
      }
    }
    if (wakeMs < Infinity && !this.#isStopped) clock.arm(this.#timer, wakeMs);
  }

  /** The minimum wait before the next step. Zero or negative if the step can start now. */
  #waitMs({ next, earliestMs, latestMs }: Repair): number {
    const nowMs = this.#engine.clock.nowMs();
    const budgetMs = this.#budget.has(nowMs) ? 0 : 1_000 / TOKENS_PER_SECOND;
    if (next !== "pushPull") return budgetMs;
    return Math.max(budgetMs, earliestMs - nowMs, Math.min(latestMs, this.#pushPull.slot.freeAtMs) - nowMs);
  }

  #queuePushPull(repair: Repair): void {
    const { clock, random, table } = this.#engine;
    const nowMs = clock.nowMs();
    const patienceMs = Math.max(0, (repair.request.deadlineMs?.() ?? Infinity) - nowMs) / 2;
    repair.next = "pushPull";
    repair.latestMs = nowMs + patienceMs;
    if (REMEDIES[repair.request.reason].isSpread !== true) return;
    const spreadMs = Math.max(0, table.aliveCount - UNSPREAD_MEMBERS) * SPREAD_MS_PER_MEMBER;
    repair.earliestMs = nowMs + random.uniform() * Math.min(spreadMs, SPREAD_MS_MAX, patienceMs);
  }

  #ping(repair: Repair, options: PingOptions): void {
    const { request } = repair;
    this.#budget.take(COST[options.effort]);
    this.#pinger.ping(request.about, options, (error) => {
      if (request.persists?.() !== false) request.onPinged?.(error);
      if (error !== undefined || REMEDIES[request.reason].pushPull === undefined) return this.#settle(repair);
      this.#queuePushPull(repair);
      this.#run();
    });
  }

  #exchange(repair: Repair): void {
    const { reason, about: { name, address }, pushPull } = repair.request;
    this.#budget.take(COST.pushPull);
    if (pushPull?.(() => this.#settle(repair))) return;
    this.#pushPull.exchange(address, REMEDIES[reason].pushPull === "join", (error) => {
      this.#settle(repair);
      if (error === undefined) return;
      const text = `memberlist: Push/Pull with ${name} for a repair (${reason}) failed: ${error.message}`;
      this.#engine.logger.log(LogLevel.debug, text);
    });
  }

  #settle({ request, key }: Repair): void {
    this.#queue.get(request.reason)!.delete(key);
  }
}
