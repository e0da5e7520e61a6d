/** The id of a log has 21 bits of a hash of its sender's name, and 32 random bits. So events need not carry the name. */
import type { Random } from "../../base/ports.ts";
import { hashText } from "../../base/seeded_random.ts";

const NAME_HASHES = 2 ** 21;
const RANDOM_IDS = 2 ** 32;

export function createLogId(sender: string, random: Random): number {
  return hashText(sender) % NAME_HASHES * RANDOM_IDS + random.below(RANDOM_IDS);
}

/** Also true for one of two million other names. */
export function isWrittenBy(log: number, name: string): boolean {
  return hashText(name) % NAME_HASHES === Math.floor(log / RANDOM_IDS);
}
