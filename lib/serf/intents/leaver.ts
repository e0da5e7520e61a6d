/** The steps of a graceful leave. See protocol.md D.13, C.14. */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventSender } from "../event_log/event_sender.ts";
import type { NameConflicts } from "../members/name_conflict.ts";
import type { Intents } from "./intents.ts";

/**
 * Sends Serf's leave message first, and then memberlist's. One of HashiCorp's agents that receives only the second
 * reports this node as failed. If a step takes too long, the next step starts anyway. After a pause in which the messages
 * spread, the user events that only this node may have are handed over.
 *
 * Both messages have only a name. So a node whose name may belong to another one, such as a clone, sends neither.
 */
export class Leaver {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;
  readonly #events: Pick<EventSender, "handOver">;
  readonly #conflicts: Pick<NameConflicts, "findRival">;
  readonly #timer = new Timer(() => this.#events.handOver(this.#done));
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
          (sent) => this.#onIntent(sent),
        );
      }
      logger.log(
        LogLevel.warn,
        `serf: No leave is announced, because the node at ${rival} has the same name`,
      );
      this.#events.handOver(done);
    });
  }

  /** Call this method when the node shuts down. Then the parts below end no further step. */
  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #onIntent(sent: boolean): void {
    const { logger, memberlist, options } = this.#engine;
    if (!sent) logger.log(LogLevel.warn, "serf: timeout while waiting for graceful leave");
    memberlist.leave(options.broadcastTimeoutMs, (error) => this.#onMemberlist(error));
  }

  #onMemberlist(error: Error | undefined): void {
    const { clock, logger, options } = this.#engine;
    if (error !== undefined) {
      logger.log(LogLevel.warn, `serf: timeout waiting for leave broadcast: ${error.message}`);
    }
    clock.arm(this.#timer, options.leavePropagateDelayMs);
  }
}
