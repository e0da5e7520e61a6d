/** Joins a cluster by running a push/pull with each address in a list. See protocol.md C.13. */
import type { JoinFailure } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { addressOf, type Partner } from "./partner.ts";
import type { PushPull } from "./push_pull.ts";

/** The maximum number of concurrent push/pulls per join. */
const PARALLEL_MAX = 8;

/** The result of a join. The join succeeded if `contacted` is greater than 0. */
export interface JoinResult {
  /** The number of addresses that were contacted successfully. This can include the node's own address. */
  readonly contacted: number;
  /** One entry for each address that could not be joined, in the order the addresses were given. */
  readonly failures: readonly JoinFailure[];
}

/** Runs a push/pull with each partner, up to PARALLEL_MAX at a time. @param done called once all have finished. */
export function joinAll(
  { logger }: MemberlistEngine,
  pushPull: PushPull,
  partners: readonly Partner[],
  done: (result: JoinResult) => void,
): void {
  const queue = [...partners.entries()];
  // `failures[i]` records why joining `partners[i]` failed. There is no entry if the join succeeded.
  const failures: JoinFailure[] = [];
  let pending = queue.length;
  let contacted = 0;
  const finish = () => done({ contacted, failures: failures.filter((failure) => failure !== undefined) });
  const contactNext = () => {
    const next = queue.shift();
    if (next === undefined) return;
    const [index, partner] = next;
    pushPull.exchange(partner, true, (cause) => {
      if (cause === undefined) contacted++;
      else {
        const text = `Failed to join ${addressOf(partner)}: ${cause.message}`;
        logger.log(LogLevel.debug, `memberlist: ${text}`);
        failures[index] = { text, cause, index };
      }
      pending--;
      if (pending === 0) finish();
      else contactNext();
    });
  };
  if (pending === 0) finish();
  for (let i = 0; i < PARALLEL_MAX; i++) contactNext();
}
