/** Force-leave: an operator declares that a member has left, or erases the member. See protocol.md D.13. */
import { printableLine } from "../../base/printable.ts";
import { StateError } from "../../base/errors.ts";
import type { SerfEngine } from "../engine.ts";
import type { Intents } from "./intents.ts";
import { pingMember } from "../queries/member_ping.ts";
import { MemberStatus } from "../members/member.ts";
import type { QuerySender } from "../queries/query_sender.ts";

/**
 * Sends a leave message about a member. If the member must also be erased and is listed as alive, this node first sends
 * a ping, and refuses the request if the member answers. A host that has just crashed is still listed as alive, but
 * does not answer the ping.
 */
export class ForceLeaver {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;
  readonly #querySender: QuerySender;

  constructor(engine: SerfEngine, intents: Intents, querySender: QuerySender) {
    this.#engine = engine;
    this.#intents = intents;
    this.#querySender = querySender;
  }

  /**
   * Sends a leave message about the member `name`.
   * @param prune true to also erase the member. If the member is alive, this method first pings it. If the member
   *   answers, no leave message is sent.
   * @param done called once. It receives an error if the member answered the ping, if the message was not sent in time,
   *   or after a shutdown. If there is no other alive member, no message is sent, and this is not an error.
   */
  leave(name: string, prune: boolean, done: (error?: Error) => void): void {
    const { clock, localName, table, options } = this.#engine;
    const isAlive = table.get(name)?.status === MemberStatus.alive;
    if (!prune || !isAlive || name === localName) return this.#send(name, prune, done);
    const timeoutMs = options.memberlist.probeIntervalMs, startMs = clock.nowMs();
    pingMember(this.#querySender, name, timeoutMs, (isAnswered) => {
      if (this.#engine.state === "shutdown") done(new StateError("Serf was shut down"));
      else if (isAnswered) {
        done(
          new StateError(
            `member '${
              printableLine(name)
            }' is alive and answered a ping; stop its agent before you prune it`,
          ),
        );
      } else if (clock.nowMs() - startMs > 1.25 * timeoutMs) {
        // This process was paused, and the ack can still be unread in the socket. So ping again.
        this.leave(name, prune, done);
      } else this.#send(name, prune, done);
    });
  }

  #send(name: string, prune: boolean, done: (error?: Error) => void): void {
    this.#intents.announceLeave(name, prune, this.#engine.options.broadcastTimeoutMs, (isSent) => {
      done(isSent ? undefined : new Error("timed out broadcasting node removal"));
    });
  }
}
