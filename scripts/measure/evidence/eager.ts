/** Measures how messages spread with and without the option `eagerGossip`: time, missed members and traffic. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { reachedMs } from "../../../lib/sim/experiments/arrivals.ts";
import { GossipCluster, type GossipOutcome } from "../../../tests/lab/paper/gossip_cluster.ts";
import { count, markdownTable, pair, percent, type Progress, reported } from "../tables.ts";

const SEED = 1;
const SHARES = [0.5, 0.99, 0.9999] as const;
const HEAD = [...SHARES.map((share) => `${share * 100} %`), "missed", "packets", "bytes"];
/** How long to wait after each message for it to spread and for all queues to drain. */
const REST_MS = 8_000;

/** For each cluster size, the number of messages to send one at a time. */
const SINGLE_MESSAGES: Readonly<Record<number, number>> = { 30: 400, 1_000: 15, 10_000: 5 };
const LOSSES = [0, 0.25] as const;

/** The rates at which messages are sent at random times, in messages per second. */
const RATES = [1, 5, 20] as const;
const STEADY_MESSAGES = 100;
const STEADY_MEMBERS = 1_000;

/**
 * Runs all measurements. @returns two Markdown tables: for single messages, and for messages at random times. Their cells
 * have the figures without and with the option `eagerGossip`.
 */
export function eagerTables(progress: Progress): string {
  const singles = Object.keys(SINGLE_MESSAGES).map(Number).flatMap((members) =>
    LOSSES.map((lossRatio) =>
      compare(progress, [count(members), `${lossRatio * 100} %`], (eagerGossip) => {
        const cluster = new GossipCluster({ seed: SEED, size: members, options: { eagerGossip } });
        cluster.lossRatio = lossRatio;
        return sendSingles(cluster, SINGLE_MESSAGES[members]!);
      })
    )
  );
  const steady = RATES.map((rate) =>
    compare(
      progress,
      [String(rate)],
      (eagerGossip) =>
        sendSteadily(new GossipCluster({ seed: SEED, size: STEADY_MEMBERS, options: { eagerGossip } }), rate),
    )
  );
  return [
    "Single messages, times in ms:",
    markdownTable(["members", "loss", ...HEAD], singles),
    `${STEADY_MESSAGES} messages at random times, ${count(STEADY_MEMBERS)} members, no loss:`,
    markdownTable(["messages a second", ...HEAD], steady),
  ].join("\n\n");
}

/** Calls `measure` without and with the option `eagerGossip`. @returns a row of the table. */
function compare(
  progress: Progress,
  scene: readonly string[],
  measure: (eagerGossip: boolean) => GossipOutcome,
): readonly (string | number)[] {
  const ticks = cellsOf(measure(false));
  const eager = cellsOf(measure(true));
  return reported(progress, [...scene, ...ticks.map((cell, index) => pair(cell, eager[index]!))]);
}

/** Sends the messages one at a time. The traffic in the result is the mean per message. */
function sendSingles(cluster: GossipCluster, messages: number): GossipOutcome {
  for (let i = 0; i < messages; i++) {
    cluster.broadcast();
    // Start each message at a different point in the gossip interval.
    cluster.runFor(REST_MS + i * 37 % 200);
  }
  const outcome = cluster.settle();
  return {
    ...outcome,
    packetsPerNode: outcome.packetsPerNode / messages,
    bytesPerNode: outcome.bytesPerNode / messages,
  };
}

/** Sends messages at random times. The traffic in the result is the sum for all messages. */
function sendSteadily(cluster: GossipCluster, perSecond: number): GossipOutcome {
  const random = new SeededRandom(SEED, "moments");
  for (let i = 0; i < STEADY_MESSAGES; i++) {
    cluster.broadcast();
    cluster.runFor(-Math.log(1 - random.uniform()) * 1_000 / perSecond);
  }
  return cluster.settle();
}

function cellsOf({ timesMs, pairs, packetsPerNode, bytesPerNode }: GossipOutcome): string[] {
  return [
    ...SHARES.map((share) => {
      const ms = reachedMs(timesMs, pairs, share);
      return ms === undefined ? "-" : count(ms);
    }),
    percent(pairs - timesMs.length, pairs),
    packetsPerNode.toFixed(packetsPerNode < 100 ? 1 : 0),
    count(bytesPerNode),
  ];
}
