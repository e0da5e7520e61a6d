/** Implements force-leave, which lets an operator mark a member as left or erase it. See protocol.md D.13. */
import { printableLine } from "../../base/printable.ts";
import { StateError } from "../../base/errors.ts";
import type { SerfEngine } from "../engine.ts";
import type { Intents } from "./intents.ts";
import { MemberStatus } from "../members/member.ts";

/**
 * Broadcasts a leave message on behalf of the named member. If no other member is alive, nothing is sent and the call
 * succeeds.
 * @param prune true to also erase the member. If the member is listed as alive, it is pinged first to make sure that it
 *   is no longer running.
 * @param done receives an error if the member answered the ping or the broadcast timed out. Called once, but never
 *   after shutdown.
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
