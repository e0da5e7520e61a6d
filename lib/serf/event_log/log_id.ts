/**
 * Creates and matches event log IDs. An ID combines a 21-bit hash of the sender's name with 32 random bits, so events
 * do not need to carry the name.
 */
import type { Random } from "../../base/ports.ts";
import { hashText } from "../../base/seeded_random.ts";

const NAME_HASHES = 2 ** 21;
const RANDOM_IDS = 2 ** 32;

export function createLogId(sender: string, random: Random): number {
  return hashText(sender) % NAME_HASHES * RANDOM_IDS + random.below(RANDOM_IDS);
}

/** True if the log ID contains the hash of this name. The chance of a false match is about one in two million. */
export function isWrittenBy(log: number, name: string): boolean {
  return hashText(name) % NAME_HASHES === Math.floor(log / RANDOM_IDS);
}
