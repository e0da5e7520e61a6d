/** Takes the local node through a graceful leave. See protocol.md D.13, C.14. */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventSender } from "../event_log/event_sender.ts";
import type { NameConflicts } from "../members/name_conflict.ts";
import type { Intents } from "./intents.ts";

/**
 * Leaves the cluster gracefully. If a step times out, the next step starts anyway.
 * 1. Send Serf's leave message. Without it, HashiCorp's agents would report this node as failed.
 * 2. Send memberlist's leave message.
 * 3. Wait for both messages to propagate.
 * 4. Send peers any user events that they may be missing.
 *
 * Steps 1 to 3 are skipped if another node, such as a clone, may have the same name. Leave messages identify a node
 * only by name, so peers would think that the other node had left.
 */
export class Leaver {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;
  readonly #events: Pick<EventSender, "handOver">;
  readonly #conflicts: Pick<NameConflicts, "findRival">;
  readonly #timer = new Timer(() => this.#handOver());
  #done = () => {};

  constructor(
    engine: SerfEngine,
    intents: Intents,
    events: Pick<EventSender, "handOver">,
    conflicts: Pick<NameConflicts, "findRival">,
  ) {
    this.#engine = engine;
    this.#intents = intents;
    this.#events = events;
    this.#conflicts = conflicts;
  }

  /** @param done called once, after the last step. */
  start(done: () => void): void {
    const { localName, logger, options: { broadcastTimeoutMs } } = this.#engine;
    this.#done = done;
    this.#conflicts.findRival((rival) => {
      if (rival === undefined) {
        return this.#intents.announceLeave(
          localName,
          false,
          broadcastTimeoutMs,
          (sent) => this.#onLeaveSent(sent),
        );
      }
      logger.log(
        LogLevel.warn,
        `serf: Not announcing the leave, because the node at ${rival} has the same name`,
      );
      this.#handOver();
    });
  }

  /** Call this on shutdown. Only the timer needs cancelling, because lower layers run no callbacks after shutdown. */
  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #onLeaveSent(sent: boolean): void {
    const { logger, memberlist, options } = this.#engine;
    if (!sent) logger.log(LogLevel.warn, "serf: timeout while waiting for graceful leave");
    memberlist.leave(options.broadcastTimeoutMs, (error) => this.#onDeadSent(error));
  }

  #onDeadSent(error: Error | undefined): void {
    const { clock, logger, options } = this.#engine;
    if (error !== undefined) {
      logger.log(LogLevel.warn, `serf: timeout waiting for leave broadcast: ${error.message}`);
    }
    clock.arm(this.#timer, options.leavePropagateDelayMs);
  }

  #handOver(): void {
    this.#events.handOver(this.#done);
  }
}
