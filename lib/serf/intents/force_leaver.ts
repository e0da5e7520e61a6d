/** Force-leave: an operator declares that a member has left, or erases the member. See protocol.md D.13. */
import { printableLine } from "../../base/printable.ts";
import { StateError } from "../../base/errors.ts";
import type { SerfEngine } from "../engine.ts";
import type { Intents } from "./intents.ts";
import { MemberStatus } from "../members/member.ts";

/**
 * Sends a leave message about the member `name`.
 * @param prune true to also erase the member. If it is listed as alive, it is pinged first, and the request is refused if
 *   it answers. A host that has just crashed is still listed as alive, but does not answer.
 * @param done called once, but not after a shutdown. It receives an error if the member answered the ping, or if the
 *   message was not sent in time. If there is no other alive member, no message is sent, and this is not an error.
 */
export function forceLeave(
  { localName, memberlist, options, table }: SerfEngine,
  intents: Intents,
  name: string,
  prune: boolean,
  done: (error: Error | undefined) => void,
): void {
  const send = () =>
    intents.announceLeave(name, prune, options.broadcastTimeoutMs, (isSent) => {
      done(isSent ? undefined : new Error("timed out broadcasting node removal"));
    });
  const member = table.get(name);
  if (!prune || member?.status !== MemberStatus.alive || name === localName) return send();
  memberlist.pinger.ping(member, { effort: "full" }, (error) => {
    if (error !== undefined) return send();
    const fact = `member '${printableLine(name)}' is alive and answered a ping`;
    done(new StateError(`${fact}; stop its agent before you prune it`));
  });
}
