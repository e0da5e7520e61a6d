/** Lets members ask each other which `once` runs they took. See lib/handlers/once_runs.ts and protocol.md D.15. */
import { listOf, objectOf, TEXT } from "../base/schema.ts";
import type { OnceRuns } from "../handlers/once_runs.ts";
import { askTwice, type PeerCalls } from "../peers/peer_calls.ts";

const KEYS = objectOf({ keys: listOf(TEXT) });
/** A member that doesn't serve the request has taken nothing that it could tell of. */
const TAKEN = { kind: "once-taken", request: KEYS, reply: KEYS, isOptional: true };
/** The run and the rest of its queue wait for the answer. */
const ANSWER_MS = 2_500;

export function connectOnceRuns(runs: OnceRuns, calls: PeerCalls): void {
  calls.serve(TAKEN, ({ keys }) => ({ keys: runs.takenAmong(keys) }));
  runs.ask = async (member, keys) =>
    (await askTwice(() => calls.ask(member, TAKEN, { keys }, ANSWER_MS)))?.keys ?? [];
}
