/**
 * Measures our agent and HashiCorp's alternately. Prints the medians and their ratios, and marks each missed goal. A
 * missed goal does not change the exit code. Set SERF_BINARY to measure an executable other than dist/serf.
 *
 *     deno task bench [--against PATH|NAME] [--run-with-deno] [--quick] [--only GROUP,...] [--markdown]
 */
import { THEIRS } from "../../tests/lab/binaries.ts";
import { CAN_MAKE_NETWORKS } from "../../tests/lab/network/network_lab.ts";
import { LARGE_GROUP, pingGroup, REQUEST_GROUP } from "./bench/agent_cases.ts";
import { BURST_GROUP, WARM_FLOOD_GROUP } from "./bench/burst_cases.ts";
import { CLUSTER_GROUP } from "./bench/cluster_cases.ts";
import { CROWD_GROUP } from "./bench/crowd_cases.ts";
import { ENCRYPTED_GROUP, FAST_EVENT_GROUP, SLOW_EVENT_GROUP } from "./bench/event_cases.ts";
import { MEMBER_GROUP, REST_GROUP, SIZE_GROUP, START_GROUP } from "./bench/footprint_cases.ts";
import { IDLE_GROUP } from "./bench/idle_cases.ts";
import { IN_USE_GROUP } from "./bench/in_use_case.ts";
import { FIRST_QUERY_GROUP, reportGroup } from "./bench/large_cluster_cases.ts";
import { LOW_RATE_GROUP, WARM_GROUP } from "./bench/low_rate_cases.ts";
import { ROLLOUT_MEMORY_GROUP } from "./bench/rollout_memory_case.ts";
import { type Group, measureGroup } from "./bench/meter.ts";
import { READY_GROUP } from "./bench/ready_case.ts";
import { type BenchOptions, findProgram, parseBenchOptions } from "./bench/options.ts";
import { REPAIR_GROUP } from "./bench/repair_cases.ts";
import { secretGroup } from "./bench/secret_cases.ts";
import { prepareSides } from "./bench/subjects.ts";
import { renderLine, renderMarkdown, renderText, type Row } from "./bench/table.ts";
import { TRAFFIC_GROUP } from "./bench/traffic_cases.ts";
import { ROOT } from "../support/root.ts";

/** All measurement groups. Those that start whole clusters come last, because they take the longest. */
const GROUPS: readonly Group[] = [
  pingGroup(false),
  pingGroup(true),
  REQUEST_GROUP,
  LARGE_GROUP,
  REST_GROUP,
  MEMBER_GROUP,
  START_GROUP,
  READY_GROUP,
  SIZE_GROUP,
  LOW_RATE_GROUP,
  reportGroup(1_000, 10),
  reportGroup(10_000, 100),
  FIRST_QUERY_GROUP,
  IDLE_GROUP,
  SLOW_EVENT_GROUP,
  FAST_EVENT_GROUP,
  ENCRYPTED_GROUP,
  CLUSTER_GROUP,
  BURST_GROUP,
  REPAIR_GROUP,
  TRAFFIC_GROUP,
  CROWD_GROUP,
  WARM_GROUP,
];
/** The groups that run only if `--only` gives their exact name. They compare against another version of this program. */
const VERSION_GROUPS: readonly Group[] = [
  WARM_FLOOD_GROUP,
  ROLLOUT_MEMORY_GROUP,
  IN_USE_GROUP,
  secretGroup(3, 12),
  secretGroup(30, 120),
];
/** The groups that give each agent a network namespace. */
const LAB_GROUPS: readonly Group[] = [REPAIR_GROUP, TRAFFIC_GROUP];
/** With `--quick`, no new group starts after this long. This keeps the benchmark to about 90 s. */
const QUICK_OPENS_MS = 40_000;
/** With `--quick`, no new measurement starts after this long. */
const QUICK_MEASURES_MS = 65_000;

function chosenGroups({ only, runsWithDeno }: BenchOptions): Group[] {
  const usual = GROUPS.filter(({ name }) => only.length === 0 || only.some((part) => name.includes(part)));
  const named = VERSION_GROUPS.filter(({ name }) => only.includes(name));
  // A script that starts Deno has no meaningful size.
  return [...usual, ...named].filter((group) => group !== SIZE_GROUP || !runsWithDeno);
}

async function measure(options: BenchOptions): Promise<Row[]> {
  const peer = options.against === undefined
    ? THEIRS
    : findProgram(options.against, Deno.env.get("PATH") ?? "");
  if (peer === undefined) console.error("nothing to compare with: the peer's columns stay empty");
  const sides = await prepareSides(ROOT, peer, options.runsWithDeno);
  const startMs = performance.now();
  const effort = {
    isQuick: options.isQuick,
    scale: options.isQuick ? 0.1 : 1,
    untilMs: options.isQuick ? startMs + QUICK_MEASURES_MS : Infinity,
  };
  const rows: Row[] = [];
  for (const group of chosenGroups(options)) {
    if (options.isQuick && performance.now() - startMs > QUICK_OPENS_MS) {
      console.error(`left out, for time: ${group.name}`);
      continue;
    }
    if (LAB_GROUPS.includes(group) && !CAN_MAKE_NETWORKS) {
      console.error(`left out, because it needs root and /dev/net/tun: ${group.name}`);
      continue;
    }
    const compared = VERSION_GROUPS.includes(group) ? sides.filter((side) => !side.isHashicorp) : sides;
    await measureGroup(group, compared, effort, (row) => {
      rows.push(row);
      console.error(renderLine(row));
    });
  }
  return rows;
}

const options = parseBenchOptions(Deno.args);
const rows = await measure(options);
console.log(options.isMarkdown ? renderMarkdown(rows) : renderText(rows));
