/** Runs a cluster on a network that loses UDP and TCP packets on every link. */
import { ok } from "../support/assert.ts";
import { sleep } from "../lab/agents.ts";
import { type FailureReport, type FaultCluster, NAMES } from "../lab/faults/fault_cluster.ts";

const OBSERVE_MS = 20_000;
/** The members that send events. Joining members contact the first one, but not the other two. */
const SENDERS = ["o01", "h05", "o20"];
/** Minimum number of packets for a valid result. */
const PACKETS_MIN = 1_000;

/** Forms a cluster and sends events under loss, and prints the results. @returns the false reports of failures. */
export async function survive(cluster: FaultCluster, lossRatio: number): Promise<FailureReport[]> {
  cluster.lab.setAll({ lossRatio });
  const begin = performance.now();
  await cluster.start();
  await cluster.agree();
  const formed = performance.now();
  const failureReports = await cluster.watch();
  const spreadMs = await cluster.spread(SENDERS, NAMES);
  await sleep(Math.max(0, formed + OBSERVE_MS - performance.now()));
  const wrong = await failureReports();
  const { lost, forwarded } = cluster.lab.counters();
  const all = lost + forwarded;
  console.log(
    `loss ${lossRatio}: formed in ${seconds(formed - begin)} s, events at all in ${seconds(spreadMs)} s, ` +
      `${wrong.length} false failure reports in ${
        seconds(performance.now() - formed)
      } s, ${lost} of ${all} packets lost`,
  );
  ok(all > PACKETS_MIN && Math.abs(lost / all - lossRatio) < 0.03, `${lost} of ${all} lost`);
  return wrong;
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
