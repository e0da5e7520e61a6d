/** Joins a cluster at host names and addresses that a user has written. */
import { JoinError } from "../base/errors.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import type { Partner } from "../memberlist/push_pull/partner.ts";
import type { Platform } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import { type JoinAddressOptions, resolveJoinAddress } from "./resolver.ts";

/** A text that a user has written, or an address that is already known. */
export type Contact = string | Partner;

/**
 * Resolves the texts in `contacts`, and contacts each address.
 *
 * @param ignoreOld true to ignore the user events that were sent before the join.
 * @returns the number of contacted addresses, and the failures of the others.
 * @throws {JoinError} if no address was contacted. The error has one cause for each failed address or text.
 * @throws {StateError} after leave or shutdown.
 */
export async function contact(
  serf: Pick<Serf, "join">,
  contacts: readonly Contact[],
  ignoreOld: boolean,
  options: JoinAddressOptions,
  names: Pick<Platform, "resolveHost" | "resolveService">,
  logger: Logger,
): Promise<JoinResult> {
  const resolved = await Promise.all(
    contacts.map((text) =>
      typeof text !== "string" ? [text] : resolveJoinAddress(text, options, names).catch((error: Error) => {
        const failure = { text: `Failed to resolve ${text}: ${error.message}`, cause: error };
        logger.log(LogLevel.debug, `memberlist: ${failure.text}`);
        return failure;
      })
    ),
  );
  const addresses = resolved.flatMap((outcome): Partner[] => (outcome instanceof Array ? outcome : []));
  const result = await new Promise<JoinResult>((resolve) => serf.join(addresses, ignoreOld, resolve));
  const failed = new Map(result.failures.map((failure) => [failure.index, failure]));
  // Puts the failures into the order of `contacts`.
  let next = 0;
  const failures = resolved.flatMap((outcome) => {
    if (!(outcome instanceof Array)) return [outcome];
    return outcome.flatMap(() => failed.get(next++) ?? []);
  });
  if (result.contacted === 0 && failures.length > 0) throw new JoinError(failures);
  return { contacted: result.contacted, failures };
}
