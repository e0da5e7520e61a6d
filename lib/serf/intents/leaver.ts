/** The steps of a graceful leave. See protocol.md D.13, C.14. */
import { StateError } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventSender } from "../event_log/event_sender.ts";
import type { Intents } from "./intents.ts";

/** The steps of a leave, in this order. */
export type LeavePhase = "idle" | "intent" | "memberlist" | "propagating" | "done";

/**
 * Leaves the cluster in these steps:
 * ```
 * idle --start--> intent --> memberlist --> propagating --> done        any but idle --stop--> done
 * ```
 * Serf's leave message is sent first (`intent`), then memberlist's leave message (`memberlist`). One of
 * HashiCorp's agents that receives only memberlist's message reports this node as failed. If a step takes too long, the next step starts anyway.
 * At last, the user events that only this node may have are handed over.
 */
export class Leaver {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;
  readonly #events: Pick<EventSender, "handOver">;
  readonly #timer = new Timer(() => this.#events.handOver(() => this.#finish()));
  #phase: LeavePhase = "idle";
  #done: ((error?: Error) => void) | undefined = undefined;

  constructor(engine: SerfEngine, intents: Intents, events: Pick<EventSender, "handOver">) {
    this.#engine = engine;
    this.#intents = intents;
    this.#events = events;
  }

  get phase(): LeavePhase {
    return this.#phase;
  }

  /** @param done called once: without an error after the last step, or with an error after {@linkcode stop}. */
  start(done: (error?: Error) => void): void {
    const { localName, options: { broadcastTimeoutMs } } = this.#engine;
    this.#done = done;
    this.#phase = "intent";
    this.#intents.announceLeave(localName, false, broadcastTimeoutMs, (sent) => this.#onIntent(sent));
  }

  /** Cancels a running leave. Call this method when the node shuts down. */
  stop(): void {
    this.#engine.clock.disarm(this.#timer);
    if (this.#phase !== "idle") this.#finish(new StateError("Leave interrupted by Shutdown"));
  }

  #onIntent(sent: boolean): void {
    if (this.#phase !== "intent") return;
    const { logger, memberlist, options } = this.#engine;
    if (!sent) logger.log(LogLevel.warn, "serf: timeout while waiting for graceful leave");
    this.#phase = "memberlist";
    memberlist.leave(options.broadcastTimeoutMs, (error) => this.#onMemberlist(error));
  }

  #onMemberlist(error: Error | undefined): void {
    if (this.#phase !== "memberlist") return;
    const { clock, logger, options } = this.#engine;
    if (error !== undefined) {
      logger.log(LogLevel.warn, `serf: timeout waiting for leave broadcast: ${error.message}`);
    }
    this.#phase = "propagating";
    clock.arm(this.#timer, options.leavePropagateDelayMs);
  }

  #finish(error?: Error): void {
    this.#phase = "done";
    const done = this.#done;
    this.#done = undefined;
    done?.(error);
  }
}
