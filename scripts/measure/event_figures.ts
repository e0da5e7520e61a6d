/**
 * Prints the times and the costs of user events in simulated clusters.
 *
 * ```
 * deno run -A scripts/measure/event_figures.ts --seeds 100 --sizes 10,100,1000 --rate 20
 * ```
 * Each member sends at least one event, `--rate` events per second in all. With `--standard`, the members follow the
 * rules of HashiCorp's agents.
 */
import { parseArgs } from "node:util";
import { costOf, lastEventMs, partitionMs, singleEventsMs } from "../../tests/lab/events/figures.ts";

const { values } = parseArgs({
  args: Deno.args,
  options: {
    seeds: { type: "string", default: "20" },
    sizes: { type: "string", default: "10,100" },
    rate: { type: "string", default: "20" },
    standard: { type: "boolean", default: false },
  },
});
const seeds = Array.from({ length: Number(values.seeds) }, (_, i) => i + 1);
const { standard } = values;

function printTimes(what: string, timesMs: number[]): void {
  timesMs.sort((a, b) => a - b);
  const [median, longest] = [timesMs[timesMs.length >> 1], timesMs.at(-1)].map((ms) => ms?.toFixed(1));
  if (timesMs.length > 0) console.log(`${what}: median ${median} ms, longest ${longest} ms`);
}

printTimes(
  "one event a second, until all of ten have it",
  seeds.flatMap((seed) => singleEventsMs(seed, 5, standard)),
);
printTimes("a missed last event", seeds.map((seed) => lastEventMs(seed, standard)));
printTimes("1000 events after a partition", seeds.slice(0, 20).map((seed) => partitionMs(seed, standard)));
for (const size of values.sizes.split(",").filter(Boolean).map(Number)) {
  const cost = costOf(size, Math.max(200, size), Number(values.rate), size < 500 ? 60_000 : 10_000, standard);
  const rest = `${cost.restBytes.toFixed(0)} B/s at rest, ${cost.restBytesAfter.toFixed(0)} after the events`;
  const delivered = `${(100 * cost.share).toFixed(2)} % delivered within 5 s`;
  console.log(`${size} members, each: ${rest}, ${cost.eventBytes.toFixed(0)} B per event, ${delivered}`);
}
