/** Joins a cluster at host names and addresses that a user has written. */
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
 * A known address waits at most this time for other names. So usually all addresses share one join, which limits the
 * number of its connections and is announced once.
 */
const GATHER_MS = 100;

export type { JoinResult };

/** A text that a user has written, or an address that is already known. */
export type Contact = string | Partner;

/** Chooses among the addresses of the texts. */
export interface AddressChoice {
  /** Called once for each address. If it returns false, the address is not contacted. */
  isWanted(address: Address): boolean;
  /** Called for each address at which the join has succeeded. */
  onContacted(address: Address): void;
}

/** An address at which a join has succeeded, and the text that has led to it. */
export interface Reached {
  readonly text: string;
  readonly address: Address;
}

export interface ContactOptions extends JoinAddressOptions {
  /** @default {all addresses} */
  readonly choice?: AddressChoice | undefined;
  /** Called for each address of a text at which the join has succeeded. */
  readonly onReached?: (reached: Reached) => void;
}

/** An address, and the index of the contact that it belongs to. */
interface Found {
  readonly partner: Partner;
  readonly index: number;
}

/**
 * Resolves the texts in `contacts`, and contacts each address when it is known. A DNS server can be silent for 20 s.
 *
 * @param ignoreOld true to ignore the user events that were sent before the join.
 * @returns the number of contacted addresses, and the failures of the others, each with its index in `contacts`.
 * @throws {JoinError} if no address was contacted. The error has one cause for each failed address or text.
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
    options.choice?.onContacted(addressOf(partner));
    if (typeof one === "string") options.onReached?.({ text: one, address: addressOf(partner) });
  };
  const joinWaiting = () => {
    const join = joinFound(serf, waiting.splice(0), ignoreOld, onContacted);
    // Its error is thrown below, after the last name.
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
