/** Measures how often packet loss causes a false report of a failure, with and without the option `finalPings`. */
import { memberlistCluster } from "../../../lib/sim/sim_cluster.ts";
import { count, markdownTable, pair, type Progress, reported } from "../tables.ts";

/** Pairs of cluster size and number of simulated clusters. */
const CLUSTERS = [[25, 10], [100, 2]] as const;
const LOSS_RATIOS = [0.25, 0.5] as const;
/** Time between the start of the cluster and the first lost packet. */
const REST_MS = 5_000;
const DURATION_MS = 120_000;

/** Runs all measurements. @returns a Markdown table. Its cells have the figures without and with final pings. */
export function lossTable(progress: Progress): string {
  const rows = CLUSTERS.flatMap(([size, clusters]) =>
    LOSS_RATIOS.map((lossRatio) => {
      const [without, with_] = [false, true].map((finalPings) => {
        let verdicts = 0;
        let packets = 0;
        for (let seed = 1; seed <= clusters; seed++) {
          const outcome = runUnderLoss(seed, size, lossRatio, finalPings);
          verdicts += outcome.verdicts;
          packets += outcome.packets;
        }
        const perSecond = packets / (clusters * size * DURATION_MS / 1_000);
        return [count(verdicts), perSecond.toFixed(2)];
      });
      const cells = without!.map((cell, index) => pair(cell, with_![index]!));
      return reported(progress, [count(size), `${100 * lossRatio} %`, ...cells]);
    })
  );
  const head = ["members", "loss", "false positives", "packets per member and second"];
  return markdownTable(head, rows);
}

function runUnderLoss(
  seed: number,
  size: number,
  lossRatio: number,
  finalPings: boolean,
): { verdicts: number; packets: number } {
  const options = { finalPings, compression: false };
  const cluster = memberlistCluster({ seed, size, checked: false, traced: false }, () => ({ options }));
  cluster.formAtOnce();
  cluster.runFor(REST_MS);
  cluster.clearEvents();
  cluster.world.faults.setEverywhere({ lossRatio });
  const { counters } = cluster.world.network;
  const before = counters.packetsSent;
  cluster.runFor(DURATION_MS);
  return { verdicts: cluster.countEvents("leave"), packets: counters.packetsSent - before };
}
