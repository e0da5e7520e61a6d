/** The random duration of several faults. */
import type { Random } from "../../../lib/base/ports.ts";

/** A random duration between `lowMs` and `highMs`. Short durations are more frequent. */
export function drawMs(random: Random, lowMs: number, highMs: number): number {
  return lowMs * (highMs / lowMs) ** random.uniform();
}
