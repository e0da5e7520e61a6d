/** Formulas that scale protocol limits and timeouts with cluster size. See protocol.md C.7, C.12, C.13. */

/** Above this many nodes, the configured push/pull interval is scaled up. */
const PUSH_PULL_SCALE_THRESHOLD = 32;

/**
 * The smallest cluster in which messages need to be relayed. Each gossip round goes to at least 3 nodes, so in a
 * smaller cluster the original sender reaches everyone directly.
 */
const RELAY_NODES_MIN = 5;

/**
 * Computes the transmit limit: how many times each node sends a broadcast. The limit grows logarithmically with `n`,
 * because the chance that a broadcast misses some node is about `n * exp(-limit)` (SWIM section 4.1).
 *
 * HashiCorp's agents use `mult * ceil(log10(n + 1))`. In the `lan` profile, their limit is 8 for 99 nodes and 12 for
 * 100 nodes. This function uses a different formula, because 8 was too low in simulations with 90 nodes. In 4% of
 * crashes, at least one member missed the broadcast and reported the failure up to 49 s late.
 *
 * @param n the number of known nodes, excluding nodes that left.
 */
export function transmitLimit(mult: number, n: number): number {
  return n < RELAY_NODES_MIN
    ? Math.max(mult, RELAY_NODES_MIN - 2)
    : Math.ceil(mult * Math.max(2, 1 + Math.log10(n)));
}

/**
 * The minimum suspicion timeout in milliseconds:
 * `mult * floor(1000 * max(1, log10(max(1, n)))) / 1000 * probeInterval`. In the `lan` profile, this is 4 s for up to
 * ten members. Clusters of fewer than four members always use the minimum, because there are too few members to confirm
 * a suspicion.
 */
export function suspicionMinMs(mult: number, n: number, probeIntervalMs: number): number {
  const nodeScale = Math.max(1, Math.log10(Math.max(1, n)));
  return mult * Math.floor(nodeScale * 1000) * probeIntervalMs / 1000;
}

/**
 * The number of confirmations needed to reduce the suspicion timeout to its minimum ("K" in Lifeguard IV-B). A
 * confirmation means that another member suspects the same node. The result is `mult - 2`, or 0 if the cluster is too
 * small.
 */
export function suspicionConfirmationsMax(mult: number, n: number): number {
  const k = mult - 2;
  return k < 1 || n - 2 < k ? 0 : k;
}

/**
 * The suspicion timeout in milliseconds after `c` of `k` confirmations (Lifeguard IV-B):
 * `max(min, floor(max - (max - min) * ln(c + 1) / ln(k + 1)))`.
 */
export function suspicionTimeoutMs(minMs: number, maxMs: number, k: number, confirmations: number): number {
  if (k < 1) return minMs;
  const fraction = Math.log(confirmations + 1) / Math.log(k + 1);
  return Math.max(minMs, Math.floor(maxMs - fraction * (maxMs - minMs)));
}

/**
 * Scales the push/pull interval (in milliseconds) to the cluster size, so that traffic does not grow quadratically.
 * Above 32 nodes, the result is `interval * (ceil(log2 n - log2 32) + 1)`. For example, the interval doubles at 33
 * nodes and triples at 65.
 */
export function pushPullIntervalMs(intervalMs: number, n: number): number {
  let scale = 1;
  for (let size = PUSH_PULL_SCALE_THRESHOLD; size < n; size *= 2) scale++;
  return intervalMs * scale;
}
