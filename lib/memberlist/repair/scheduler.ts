/**
 * Runs all repairs of one member, with one queue and one budget. Each request takes the steps that repair_request.ts has for its
 * reason:
 *
 * ```
 * reported --budget--> ping by name --ack, budget, free slot--> push/pull --> settled
 *                           +--------no ack---------------------------------> settled
 * ```
 * The budget limits what forged messages can cause. The slot (exchange_slot.ts) spaces push/pulls out, the more so
 * the longer they take. Both go to the most urgent reason that has a step waiting, and a step that is no longer needed
 * is dropped. A repair is never repeated from here: if its cause lasts, the request is reported again.
 */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Pinger, PingOptions } from "../ping/pinger.ts";
import type { PushPull } from "../push_pull/push_pull.ts";
import { type Reason, REASONS, REMEDIES, type RepairRequest } from "./repair_request.ts";

/** The budget in tokens: 4 push/pulls or 40 datagrams per second, after a burst of 30 push/pulls. */
const TOKENS_BURST = 300;
const TOKENS_PER_SECOND = 40;
/** The tokens that a ping of each effort, and a push/pull, cost. */
const COST = { datagram: 1, stream: 2, brief: 4, full: 6, pushPull: 10 } as const;
/** The maximum number of open requests with one reason. So a flood of one reason leaves room for the others. */
const REQUESTS_MAX = 32;
/** If all members have the same request about one node, that node gets a push/pull about this often. See `isSpread`. */
const SPREAD_MS_PER_MEMBER = 40;
const SPREAD_MS_MAX = 5_000;
/** A node can serve this many members at once. */
const UNSPREAD_MEMBERS = 10;

type Exchanges = Pick<PushPull, "exchange" | "slot">;

/** An open request. */
interface Repair {
  readonly key: string;
  readonly request: RepairRequest;
  /** The step that is waiting. Undefined while a step runs. */
  next: PingOptions | "pushPull" | undefined;
  /** The push/pull does not start before the first of these monotonic times, and ignores the slot after the second. */
  earliestMs: number;
  latestMs: number;
}

export class RepairScheduler {
  readonly #engine: MemberlistEngine;
  readonly #pinger: Pick<Pinger, "ping">;
  readonly #pushPull: Exchanges;
  /** The open requests of each reason, by name and address. The oldest comes first. */
  readonly #queue = new Map<Reason, Map<string, Repair>>(REASONS.map((reason) => [reason, new Map()]));
  readonly #budget: TokenBucket;
  readonly #timer = new Timer(() => this.#run());
  #isStopped = false;

  constructor(engine: MemberlistEngine, pinger: Pick<Pinger, "ping">, pushPull: Exchanges) {
    this.#engine = engine;
    this.#pinger = pinger;
    this.#pushPull = pushPull;
    this.#budget = new TokenBucket(TOKENS_BURST, TOKENS_PER_SECOND, engine.clock.nowMs());
    // A timer lets the owner of the push/pull handle its end first, which can settle the waiting requests.
    pushPull.slot.onRelease = () => this.#timer.armed && engine.clock.arm(this.#timer, 0);
  }

  /** Queues a request, unless it is open already. Its first step can begin before this method returns. */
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

  /** True if a request with this reason is waiting for its next step. */
  isWaiting(reason: Reason): boolean {
    return [...this.#queue.get(reason)!.values()].some(({ next }) => next !== undefined);
  }

  /** Begins no further step. */
  stop(): void {
    this.#isStopped = true;
    this.#engine.clock.disarm(this.#timer);
  }

  /** Begins the steps that are due, and arms the timer for the next one. */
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

  /** How long the next step must wait at least. 0 or less if it can begin. */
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
