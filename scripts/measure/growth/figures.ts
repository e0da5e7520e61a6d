/** The measured costs of an agent in clusters of several sizes, and the table that shows how they grow. */
import { pushPullIntervalMs } from "../../../lib/memberlist/formulas.ts";
import { threeDigits } from "../bench/table.ts";
import { count, markdownTable } from "../tables.ts";

/** Interval between push/pulls in small clusters, in the `lan` profile. */
const PUSH_PULL_MS = 30_000;

/** The measured costs of one agent at one cluster size. */
export interface Measured {
  /** Bytes per second that an idle agent sends and receives in UDP packets. */
  readonly restBytes: number;
  /** Anonymous memory in KiB. */
  readonly memoryKib: number;
  /** Median latency of a `members` request in milliseconds. */
  readonly membersMs: number;
  /** CPU milliseconds of one push/pull with the complete member list in both directions. */
  readonly mergeCpuMs: number;
  /** Bytes of one push/pull in both directions. */
  readonly mergeBytes: number;
  /** CPU microseconds to receive a ping with messages about eight known members, and to answer the ping. */
  readonly packetCpuUs: number;
}

/** The results for one cluster size. */
export interface MeasuredPoint {
  readonly members: number;
  readonly ours: Measured;
  /** Undefined if HashiCorp's agent was not measured. */
  readonly peer: Measured | undefined;
}

/** A cost of running an agent, such as memory. Each cost gets a table row and a chart. */
export interface Cost {
  readonly title: string;
  readonly unit: string;
  of(measured: Measured, members: number): number;
}

/**
 * The number of push/pulls per second in which one member takes part. In each interval, the member starts one
 * push/pull. On average, another member also starts one with this member.
 */
function pushPullsPerSecond(members: number): number {
  return 2_000 / pushPullIntervalMs(PUSH_PULL_MS, members);
}

/** All costs, in the order in which the table shows them. */
export const COSTS: readonly Cost[] = [
  {
    title: "bytes per second",
    unit: "B",
    of: (measured, members) => measured.restBytes + measured.mergeBytes * pushPullsPerSecond(members),
  },
  { title: "anonymous memory", unit: "MiB", of: ({ memoryKib }) => memoryKib / 1024 },
  { title: "`members`, median latency", unit: "ms", of: ({ membersMs }) => membersMs },
  { title: "CPU of one push/pull", unit: "ms", of: ({ mergeCpuMs }) => mergeCpuMs },
  { title: "CPU of one packet of gossip", unit: "us", of: ({ packetCpuUs }) => packetCpuUs },
];

/** Renders the measured costs as a Markdown table. Its cells have the values of this project's and HashiCorp's agent. */
export function renderGrowth(points: readonly MeasuredPoint[]): string {
  const rows = COSTS.map((cost) => [
    `${cost.title}, ${cost.unit}`,
    ...points.map(({ members, ours, peer }) =>
      [ours, peer].flatMap((side) => side === undefined ? [] : threeDigits(cost.of(side, members))).join(
        " / ",
      )
    ),
  ]);
  return markdownTable(["members", ...points.map(({ members }) => count(members))], rows);
}
