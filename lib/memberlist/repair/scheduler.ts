/**
 * Runs all repairs of one member, with one queue and one budget. Each doubt takes the steps that doubt.ts has for its
 * reason:
 *
 * ```
 * reported --budget--> ping by name --ack, budget--> push/pull --> settled
 *                           +--------no ack----------------------> settled
 * ```
 * The budget always goes to the most urgent reason that has a step waiting. A repair is never repeated from here: if
 * its cause lasts, the doubt is reported again.
 */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Pinger, PingOptions } from "../ping/pinger.ts";
import type { PushPull } from "../push_pull/push_pull.ts";
import { type Doubt, type Reason, REASONS, REMEDIES } from "./doubt.ts";

/** The budget in tokens: 4 push/pulls or 40 datagrams per second, after a burst of 30 push/pulls. */
const TOKENS_BURST = 300;
const TOKENS_PER_SECOND = 40;
/** The tokens that a ping of each effort, and a push/pull, cost. */
const COST = { datagram: 1, stream: 2, brief: 4, full: 6, pushPull: 10 } as const;
/** The maximum number of open doubts with one reason. So a flood of one reason leaves room for the others. */
const DOUBTS_MAX = 32;

/** An open doubt. */
interface Repair {
  readonly key: string;
  readonly doubt: Doubt;
  /** The step that waits for the budget. Undefined while a step runs. */
  next: PingOptions | "pushPull" | undefined;
}

export class RepairScheduler {
  readonly #engine: MemberlistEngine;
  readonly #pinger: Pick<Pinger, "ping">;
  readonly #pushPull: Pick<PushPull, "exchange">;
  /** The open doubts of each reason, by name and address. The oldest comes first. */
  readonly #queue = new Map<Reason, Map<string, Repair>>(REASONS.map((reason) => [reason, new Map()]));
  readonly #budget: TokenBucket;
  readonly #timer = new Timer(() => this.#run());
  #isStopped = false;

  constructor(engine: MemberlistEngine, pinger: Pick<Pinger, "ping">, pushPull: Pick<PushPull, "exchange">) {
    this.#engine = engine;
    this.#pinger = pinger;
    this.#pushPull = pushPull;
    this.#budget = new TokenBucket(TOKENS_BURST, TOKENS_PER_SECOND, engine.clock.nowMs());
  }

  /** Queues a doubt, unless it is open already. Its first step can begin before this method returns. */
  report(doubt: Doubt): void {
    const { reason, about: { name, address } } = doubt;
    const open = this.#queue.get(reason)!;
    const key = `${address} ${name}`;
    if (this.#isStopped || open.has(key)) return;
    if (open.size === DOUBTS_MAX) return void this.#engine.counters.overLimit++;
    open.set(key, { key, doubt, next: REMEDIES[reason].ping ?? "pushPull" });
    this.#run();
  }

  /** Begins no further step. */
  stop(): void {
    this.#isStopped = true;
    this.#engine.clock.disarm(this.#timer);
  }

  /** Begins the steps that wait, as far as the budget allows. */
  #run(): void {
    const { clock } = this.#engine;
    for (const open of this.#queue.values()) {
      for (const repair of open.values()) {
        const { doubt, next } = repair;
        if (next === undefined || this.#isStopped) continue;
        if (!this.#budget.has(clock.nowMs())) {
          if (!this.#timer.armed) clock.arm(this.#timer, 1_000 / TOKENS_PER_SECOND);
          return;
        }
        repair.next = undefined;
        if (doubt.persists?.() === false) this.#settle(repair);
        else if (next === "pushPull") this.#exchange(repair);
        else this.#ping(repair, next);
      }
    }
  }

  #ping(repair: Repair, options: PingOptions): void {
    const { doubt } = repair;
    this.#budget.take(COST[options.effort]);
    this.#pinger.ping(doubt.about, options, (error) => {
      if (doubt.persists?.() !== false) doubt.onPinged?.(error);
      if (error !== undefined || REMEDIES[doubt.reason].pushPull === undefined) return this.#settle(repair);
      repair.next = "pushPull";
      this.#run();
    });
  }

  #exchange(repair: Repair): void {
    const { reason, about: { name, address }, pushPull } = repair.doubt;
    this.#budget.take(COST.pushPull);
    if (pushPull !== undefined) return pushPull(() => this.#settle(repair));
    this.#pushPull.exchange(address, REMEDIES[reason].pushPull === "join", (error) => {
      this.#settle(repair);
      if (error === undefined) return;
      const text = `memberlist: Push/Pull with ${name} for a repair (${reason}) failed: ${error.message}`;
      this.#engine.logger.log(LogLevel.debug, text);
    });
  }

  #settle({ doubt, key }: Repair): void {
    this.#queue.get(doubt.reason)!.delete(key);
  }
}
