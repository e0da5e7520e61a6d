/**
 * Measures the adapter of docs/socket-io.md and the Redis adapter in turns, and prints a table. Needs Linux, npm and
 * `redis-server`. The exit code is 1 if a line was lost, repeated or reordered.
 *
 *     deno run -A tests/packages/socket_io/bench.ts [--seconds N]
 */
import { parseArgs } from "node:util";
import { cpuMicros } from "../../../scripts/measure/bench/measure.ts";
import { count, markdownTable, quantile } from "../../../scripts/measure/tables.ts";
import {
  inChatProject,
  type Load,
  LOADS,
  REDIS_PACKAGES,
  type Result,
  type Servers,
  withRedisServers,
  withSerfServers,
} from "./servers.ts";

/** Before the measurements, each kind of load runs this long, so that the servers compile their code. */
const WARM_UP_SECONDS = 3;

interface Figures extends Result {
  /** Of all servers and Redis together. */
  readonly cpuUs: number;
  readonly seconds: number;
}

const delay = (share: number) => ({ delaysMs }: Figures) =>
  quantile(Float64Array.from(delaysMs).sort(), share).toFixed(1);
const faults = ({ lost, repeated, reordered }: Result) => lost + repeated + reordered;

const COLUMNS: Readonly<Record<string, (figures: Figures) => string | number>> = {
  "lost": ({ lost }) => lost,
  "repeated or reordered": ({ repeated, reordered }) => repeated + reordered,
  "median, ms": delay(0.5),
  "99 %, ms": delay(0.99),
  "CPU, %": ({ cpuUs, seconds }) => Math.round(cpuUs / seconds / 10_000),
};

async function measure({ processes, send }: Servers, load: Load): Promise<Figures> {
  const cpuUs = async () =>
    (await Promise.all(processes.map(({ pid }) => cpuMicros(pid)))).reduce((a, b) => a + b);
  const beforeUs = await cpuUs();
  const result = await send(load);
  if (faults(result) > 0) Deno.exitCode = 1;
  return { ...result, cpuUs: await cpuUs() - beforeUs, seconds: load.seconds };
}

async function compare(serf: Servers, redis: Servers, seconds: number): Promise<void> {
  for (const load of LOADS) {
    for (const servers of [serf, redis]) {
      await measure(servers, { ...load, senders: 3, seconds: WARM_UP_SECONDS });
    }
  }
  const rows: string[][] = [];
  for (const { perSecond, bytes } of LOADS) {
    for (const senders of [1, 3]) {
      const load = { perSecond, bytes, senders, seconds };
      const both = [await measure(serf, load), await measure(redis, load)];
      const cells = Object.values(COLUMNS).map((cell) => both.map(cell).join(" / "));
      rows.push([`${count(perSecond)} of ${count(bytes)} B`, `${senders}`, ...cells]);
    }
  }
  console.log(
    `Serf / Redis\n\n${markdownTable(["lines a second", "senders", ...Object.keys(COLUMNS)], rows)}`,
  );
}

const seconds = Number(parseArgs({ options: { seconds: { type: "string" } } }).values.seconds ?? 20);
if (!Number.isInteger(seconds) || seconds < 1) throw new RangeError("--seconds needs a whole number above 0");
await inChatProject(
  REDIS_PACKAGES,
  (folder) =>
    withRedisServers(folder, (redis) => withSerfServers(folder, (serf) => compare(serf, redis, seconds))),
);
