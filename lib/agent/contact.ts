/** Joins a cluster using hostnames and addresses supplied by the user. */
import type { Address } from "../base/address.ts";
import { JoinError, type JoinFailure } from "../base/errors.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import { addressOf, type Partner } from "../memberlist/push_pull/partner.ts";
import type { Platform } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import { type JoinAddressOptions, resolveJoinAddress } from "./resolver.ts";

/**
 * How long to wait for more DNS results before starting a join. Joining several addresses in one batch limits the
 * number of connections and avoids duplicate `join` broadcasts.
 */
const GATHER_MS = 100;

export type { JoinResult };

/** A user-supplied hostname or address string, or an address that is already resolved. */
export type Contact = string | Partner;

/** Decides which of the resolved addresses to contact. */
export interface AddressChoice {
  /** Called once for each address. If it returns false, the address is not contacted. */
  isWanted(address: Address): boolean;
  /** Called after each successful join, with the address that was contacted. */
  onContacted?(address: Address): void;
}

/** An address that was joined successfully, and the string it was resolved from. */
export interface Reached {
  readonly text: string;
  readonly address: Address;
}

export interface ContactOptions extends JoinAddressOptions {
  /** @default {all addresses} */
  readonly choice?: AddressChoice | undefined;
  /** Called for each successfully joined address that was resolved from a string. */
  readonly onReached?: (reached: Reached) => void;
}

/** A resolved address, and the index of the `contacts` entry that it came from. */
interface Found {
  readonly partner: Partner;
  readonly index: number;
}

/**
 * Joins a cluster through `contacts`, resolving any hostnames. Starts joining before all DNS lookups finish, because a
 * lookup can hang for 20 s.
 * @param ignoreOld true to ignore user events sent before the join.
 * @returns the number of addresses reached and a list of failures. Each failure includes an index into `contacts`.
 * @throws {JoinError} if no address was reached. The error has one cause for each failed address or name.
 * @throws {StateError} after leave or shutdown.
 */
export async function contact(
  serf: Pick<Serf, "join">,
  contacts: readonly Contact[],
  ignoreOld: boolean,
  options: ContactOptions,
  platform: Pick<Platform, "clock" | "resolveHost" | "resolveService">,
  logger: Logger,
): Promise<JoinResult> {
  const waiting: Found[] = [];
  const joins: Promise<JoinResult>[] = [];
  const unresolved: JoinFailure[] = [];
  const onContacted = ({ partner, index }: Found) => {
    const one = contacts[index];
    options.choice?.onContacted?.(addressOf(partner));
    if (typeof one === "string") options.onReached?.({ text: one, address: addressOf(partner) });
  };
  const joinWaiting = () => {
    const join = joinFound(serf, waiting.splice(0), ignoreOld, onContacted);
    // Prevent an unhandled rejection. The error is thrown below, once all lookups have finished.
    join.catch(() => {});
    joins.push(join);
  };
  const timer = new Timer(joinWaiting);
  await Promise.all(contacts.map(async (one, index) => {
    const add = (partners: readonly Partner[]) => {
      for (const partner of partners) waiting.push({ partner, index });
      if (waiting.length > 0 && !timer.armed) platform.clock.arm(timer, GATHER_MS);
    };
    if (typeof one !== "string") return add([one]);
    const onFound = (addresses: Address[]) =>
      add(addresses.filter((to) => options.choice?.isWanted(to) ?? true));
    await resolveJoinAddress(one, options, platform, onFound).catch((cause: Error) => {
      const text = `Failed to resolve ${one}: ${cause.message}`;
      logger.log(LogLevel.debug, `memberlist: ${text}`);
      unresolved.push({ text, cause, index });
    });
  }));
  platform.clock.disarm(timer);
  if (waiting.length > 0 || joins.length === 0) joinWaiting();
  const { contacted, failures } = sumOf([
    { contacted: 0, failures: unresolved },
    ...await Promise.all(joins),
  ]);
  failures.sort((a, b) => a.index! - b.index!);
  if (contacted === 0 && failures.length > 0) throw new JoinError(failures);
  return { contacted, failures };
}

/** Combines the results of several joins. */
export function sumOf(results: readonly JoinResult[]): { contacted: number; failures: JoinFailure[] } {
  return {
    contacted: results.reduce((sum, { contacted }) => sum + contacted, 0),
    failures: results.flatMap(({ failures }) => failures),
  };
}

async function joinFound(
  serf: Pick<Serf, "join">,
  found: Found[],
  ignoreOld: boolean,
  onContacted: (found: Found) => void,
): Promise<JoinResult> {
  const partners = found.sort((a, b) => a.index - b.index).map(({ partner }) => partner);
  const { contacted, failures } = await new Promise<JoinResult>((done) =>
    serf.join(partners, ignoreOld, done)
  );
  const failed = new Set(failures.map(({ index }) => index));
  for (const each of found.filter((_, index) => !failed.has(index))) onContacted(each);
  return { contacted, failures: failures.map((one) => ({ ...one, index: found[one.index!]!.index })) };
}
