/** Implements `serf sim`, which simulates a cluster using the real agent code and a virtual clock. */
import { OptionError } from "../../base/errors.ts";
import { parseGoDuration } from "../../base/go_duration.ts";
import type { Clock } from "../../base/ports.ts";
import type { ProfileName } from "../../memberlist/options.ts";
import type { MemoryRoom, Ui } from "../../platform/platform.ts";
import { renderReportSvg } from "../../sim/experiments/report_svg.ts";
import { renderReportText } from "../../sim/experiments/report_text.ts";
import {
  memoryNeeded,
  resolveScenario,
  type Scenario,
  SIMULATED_NODES_MAX,
} from "../../sim/experiments/scenario.ts";
import { Trial, type TrialProgress } from "../../sim/experiments/trial.ts";
import type { TrialReport } from "../../sim/experiments/trial_report.ts";
import type { Platform } from "../../platform/platform.ts";
import { CommandFailure, defineCommand } from "../command.ts";
import { flag, type FlagSpec, type ParsedFlags } from "../flags.ts";
import { goJson, type JsonValue } from "../go_json.ts";

/** The interval between progress lines. */
const PROGRESS_MS = 5_000;

const FLAGS: readonly FlagSpec[] = [
  flag("nodes", "int", "=100", `The number of members, from 2 to ${SIMULATED_NODES_MAX}.`),
  flag(
    "profile",
    "text",
    "=[lan|wan|local]",
    "The timing profile, which sets how often members gossip and how quickly they detect failures. See " +
      "-profile in 'serf agent -h'.",
    ["lan", "wan", "local"],
  ),
  flag("loss", "text", "=0%", "The fraction of packets that are lost, such as '25%' or '0.25'."),
  flag(
    "latency",
    "text",
    "=250us:500us",
    "The minimum packet latency, followed by the maximum random delay to add. For example, '250us:500us' " +
      "gives latencies from 250us to 750us.",
  ),
  flag("duplicate", "text", "=0%", "The fraction of packets that arrive twice."),
  flag("reorder", "text", "=0%", "The fraction of packets that are delayed by up to 50ms."),
  flag(
    "partition",
    "text",
    "=0%",
    "The fraction of members that a network partition cuts off from the rest. The cut-off members can " +
      "still reach each other. For example, '20%:30s' cuts off 20% of the members for 30 seconds. If you " +
      "omit the time, the partition lasts for half of -duration.",
  ),
  flag(
    "slow",
    "text",
    "=0",
    "The number of members that pause repeatedly. By default, each one alternates between pausing for 4 " +
      "seconds and running for 1 second. For example, '8:2s:3s' makes 8 members pause for 2 seconds and " +
      "run for 3 seconds.",
  ),
  flag(
    "kill",
    "int",
    "=1",
    "The number of members that fail simultaneously, two seconds after all members have joined.",
  ),
  flag(
    "churn",
    "int",
    "=0",
    "The number of members that fail per minute. Each one restarts after ten seconds. Half of the members " +
      "are exempt from these failures.",
  ),
  flag("event", "int", "=1", "The number of user events to send, each from a random member."),
  flag("duration", "duration", "=1m", "How much time to simulate after all members have joined."),
  flag("seed", "int", "=1", "The random seed. The same seed always produces the same output."),
  flag(
    "format",
    "text",
    "=[text|json|svg]",
    "The output format: text, json or svg. 'svg' plots the results as a chart. The default is text.",
    ["text", "json", "svg"],
  ),
];

/** Maps {@linkcode Scenario} fields to flag names, where the two differ. */
const FLAG_OF: Readonly<Record<string, string>> = {
  durationMs: "duration",
  lossRatio: "loss",
  duplicateRatio: "duplicate",
  reorderRatio: "reorder",
  latencyMs: "latency",
  jitterMs: "latency",
  partitionRatio: "partition",
  partitionMs: "partition",
  slowBlockedMs: "slow",
  slowRunningMs: "slow",
  churnPerMinute: "churn",
  events: "event",
};

const RENDERERS: Readonly<Record<string, (report: TrialReport) => string>> = {
  text: renderReportText,
  json: (report) => goJson(report as unknown as JsonValue),
  svg: renderReportSvg,
};

export default defineCommand<Platform>({
  name: "sim",
  args: "[options]",
  about: [
    "Simulates a cluster in memory. The members run the real agent code, but the network and the clock are " +
    "simulated. The report shows how long it takes for members to join, for events to spread and for " +
    "failures to be detected. It also shows how often live members are wrongly reported as failed, and how " +
    "much traffic the members send.",
    "The simulation doesn't need a running agent, and sends nothing over the network. Traffic is measured " +
    "before compression.",
  ],
  flags: FLAGS,
}, ({ flags, platform }) => {
  const { ui, clock } = platform;
  if (flags.rest.length > 0) throw new CommandFailure(`Unexpected argument: ${flags.rest[0]}`);
  const format = flags.text("format") ?? "text";
  const render = Object.hasOwn(RENDERERS, format) ? RENDERERS[format] : undefined;
  if (render === undefined) {
    throw new CommandFailure(`Invalid -format: ${format} is not one of text, json or svg`);
  }
  const scenario = readScenario(flags);
  checkMemory(scenario, platform.memoryRoom());
  const report = runTrial(new Trial(scenario), ui, clock);
  ui.out(render(report) + "\n");
  return Promise.resolve(0);
});

/** Builds a scenario from the flags. @throws {CommandFailure} that names the invalid flag. */
function readScenario(flags: ParsedFlags): Scenario {
  const [latencyMs, jitterMs] = readParts(flags, "latency", [readDurationMs, readDurationMs]);
  const [partitionRatio, partitionMs] = readParts(flags, "partition", [readRatio, readDurationMs]);
  const [slow, slowBlockedMs, slowRunningMs] = readParts(flags, "slow", [
    readCount,
    readDurationMs,
    readDurationMs,
  ]);
  const durationNs = flags.durationNs("duration");
  const chosen: { [K in keyof Scenario]: Scenario[K] | undefined } = {
    nodes: flags.int("nodes"),
    profile: flags.text("profile") as ProfileName | undefined,
    seed: flags.int("seed"),
    durationMs: durationNs === undefined ? undefined : Number(durationNs) / 1e6,
    lossRatio: readParts(flags, "loss", [readRatio])[0],
    duplicateRatio: readParts(flags, "duplicate", [readRatio])[0],
    reorderRatio: readParts(flags, "reorder", [readRatio])[0],
    latencyMs,
    // If the user gives only the latency, the jitter is 0.
    jitterMs: latencyMs === undefined ? undefined : jitterMs ?? 0,
    partitionRatio,
    partitionMs,
    slow,
    slowBlockedMs,
    slowRunningMs,
    kill: flags.int("kill"),
    churnPerMinute: flags.int("churn"),
    events: flags.int("event"),
  };
  const given = Object.fromEntries(Object.entries(chosen).filter(([, value]) => value !== undefined));
  try {
    return resolveScenario(given as Partial<Scenario>);
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    throw new CommandFailure(`Invalid -${FLAG_OF[error.option] ?? error.option}: ${error.message}`, {
      cause: error,
    });
  }
}

/** Fails early if the simulation is too large. Otherwise, it would run out of memory minutes later, with no result. */
function checkMemory(scenario: Scenario, room: MemoryRoom): void {
  const needed = memoryNeeded(scenario);
  const lacking = (["machineBytes", "heapBytes"] as const).find((part) => needed[part] > room[part]);
  if (lacking === undefined) return;
  const gib = (bytes: number) => `${(bytes / 2 ** 30).toFixed(1)} GiB`;
  const present = lacking === "machineBytes" ? "are free" : "are available to one process";
  throw new CommandFailure(
    `This simulation needs about ${gib(needed[lacking])} of memory, but only ${
      gib(room[lacking])
    } ${present}. ` +
      "Reduce -nodes, or simulate fewer failures",
  );
}

type PartReader = (text: string) => number | undefined;

/** Reads the parts of a flag's value, such as `20%:30s`. Missing parts are undefined. */
function readParts(flags: ParsedFlags, name: string, readers: readonly PartReader[]): (number | undefined)[] {
  const text = flags.text(name);
  if (text === undefined) return [];
  const parts = text.split(":");
  const values = parts.map((part, index) => readers[index]?.(part));
  if (values.includes(undefined)) throw new CommandFailure(`Invalid -${name}: ${text}`);
  return values;
}

/** Parses a ratio such as `25%` or `0.25` (both give 0.25), without checking its range. Undefined if invalid. */
function readRatio(text: string): number | undefined {
  const match = text.match(/^([0-9]+(?:\.[0-9]+)?)(%?)$/);
  if (match === null) return undefined;
  return match[2] === "%" ? Number(match[1]) / 100 : Number(match[1]);
}

function readCount(text: string): number | undefined {
  return /^[0-9]{1,9}$/.test(text) ? Number(text) : undefined;
}

function readDurationMs(text: string): number | undefined {
  try {
    return parseGoDuration(text);
  } catch (error) {
    if (error instanceof OptionError) return undefined;
    throw error;
  }
}

/** Runs a simulation to completion. Long runs report their progress to standard error. */
function runTrial(trial: Trial, ui: Ui, clock: Clock): TrialReport {
  let saidMs = clock.nowMs();
  const run = trial.run();
  for (;;) {
    const step = run.next();
    if (step.done) return step.value;
    const nowMs = clock.nowMs();
    if (nowMs - saidMs < PROGRESS_MS) continue;
    saidMs = nowMs;
    ui.err(describeProgress(step.value));
  }
}

function describeProgress({ phase, doneMs, ofMs }: TrialProgress): string {
  const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)}s`;
  const limit = phase === "running" ? ` of ${seconds(ofMs)}` : "";
  return `${phase}: ${seconds(doneMs)}${limit} simulated\n`;
}
