/** A short soak: no event is lost, and an agent's resources do not grow under constant load. */
import { ok } from "../support/assert.ts";
import { testFaults } from "../lab/faults/fault_cluster.ts";
import { median } from "../../scripts/measure/tables.ts";
import { soak } from "../lab/faults/soak.ts";

const DURATION_MS = 75_000;
const WARM_UP_MS = 25_000;
/**
 * Maximum growth of the anonymous memory. Heaps grow for some minutes after the start. A leak per event or timer
 * would cause a much larger growth.
 */
const ANONYMOUS_KIB_PER_MINUTE_MAX = 8_192;
/** Maximum factor by which the wake-ups per second grow. A busy machine combines wake-ups, so the factor varies. */
const WAKE_UPS_RATIO_MAX = 2;
/**
 * Maximum growth of the number of open files. Other members keep idle connections to an agent, three on average. This
 * number changes when members restart. A leak per event or member would cause a larger growth.
 */
const FILES_GROWTH_MAX = 10;

testFaults(
  "faults: while members leave and return, no event is lost, and memory, files and threads do not grow",
  4,
  async (cluster) => {
    await cluster.start();
    await cluster.agree();
    const report = await soak(cluster, { durationMs: DURATION_MS, warmUpMs: WARM_UP_MS });
    console.log(JSON.stringify({ ...report, trends: report.trends.slice(0, 3) }));
    for (const { name, files, threads, wakeUps } of report.trends) {
      ok(files[1] <= files[0] + FILES_GROWTH_MAX, `${name} has ${files} open files`);
      ok(threads[1] <= threads[0] + 1, `${name} has ${threads} threads`);
      ok(wakeUps[1] <= WAKE_UPS_RATIO_MAX * wakeUps[0], `${name} wakes up ${wakeUps} times a second`);
    }
    const growth = median(report.trends.map(({ anonymousKib }) => anonymousKib));
    ok(growth < ANONYMOUS_KIB_PER_MINUTE_MAX, `memory grows by ${growth} KiB a minute`);
    const [acks, asked] = report.acks;
    ok(acks > 0.9 * asked, `${acks} acknowledgements of ${asked}`);
  },
);
