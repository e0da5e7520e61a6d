/** Force-leave: an operator declares that a member has left, or erases the member. See protocol.md D.13. */
import { printableLine } from "../../base/printable.ts";
import { StateError } from "../../base/errors.ts";
import type { SerfEngine } from "../engine.ts";
import type { Intents } from "./intents.ts";
import { MemberStatus } from "../members/member.ts";

/**
 * Sends a leave message about a member. If the member must also be erased and is listed as alive, this node first sends
 * a ping, and refuses the request if the member answers. A host that has just crashed is still listed as alive, but
 * does not answer the ping.
 */
export class ForceLeaver {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;

  constructor(engine: SerfEngine, intents: Intents) {
    this.#engine = engine;
    this.#intents = intents;
  }

  /**
   * Sends a leave message about the member `name`.
   * @param prune true to also erase the member. If the member is alive, this method first pings it. If the member
   *   answers, no leave message is sent.
   * @param done called once. It receives an error if the member answered the ping, or if the message was not sent in time.
   *   Not called after a shutdown. If there is no other alive member, no message is sent, and this is not an error.
   */
  leave(name: string, prune: boolean, done: (error?: Error) => void): void {
    const { localName, memberlist, table } = this.#engine, member = table.get(name);
    if (!prune || member?.status !== MemberStatus.alive || name === localName) {
      return this.#send(name, prune, done);
    }
    memberlist.pinger.ping(member, { effort: "full" }, (error) => {
      if (error !== undefined) return this.#send(name, prune, done);
      const fact = `member '${printableLine(name)}' is alive and answered a ping`;
      done(new StateError(`${fact}; stop its agent before you prune it`));
    });
  }

  #send(name: string, prune: boolean, done: (error?: Error) => void): void {
    this.#intents.announceLeave(name, prune, this.#engine.options.broadcastTimeoutMs, (isSent) => {
      done(isSent ? undefined : new Error("timed out broadcasting node removal"));
    });
  }
}
