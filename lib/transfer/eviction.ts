/** Chooses which old deployment files to delete when the disk is full. */
import type { PieceStore } from "./piece_store.ts";
import type { StoredSet } from "./stored_set.ts";

/**
 * Counts how many sets must be deleted from the front of `spare` to free `bytes`. A piece is freed only if no remaining
 * set uses it.
 * @returns 0 if even deleting every set would not be enough, so that none is deleted for nothing.
 */
export function countEvicted(spare: readonly StoredSet[], bytes: number, store: PieceStore): number {
  const unpins = new Map<string, number>();
  let freedBytes = 0;
  for (const [index, { pieces }] of spare.entries()) {
    const sizes = new Map(pieces.map(({ hash, bytes }) => [hash, bytes]));
    for (const [hash, size] of sizes) {
      unpins.set(hash, (unpins.get(hash) ?? 0) + 1);
      if (store.isFreedBy(hash, unpins.get(hash)!)) freedBytes += size;
    }
    if (freedBytes >= bytes) return index + 1;
  }
  return 0;
}
