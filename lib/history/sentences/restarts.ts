/**
 * Describes agent restarts. A single restart appears in the history as up to four incidents:
 * 1. The agent stops.
 * 2. Other members mark the agent as failed.
 * 3. The agent starts again.
 * 4. Other members see the agent rejoin.
 */
import { durationText } from "../../base/human_text.ts";
import { MEMBER_KINDS } from "../entry.ts";
import { LEARNING_MS } from "../reports.ts";
import { type Incident, isCertain } from "../schema.ts";
import { BREAK_MS } from "../tally.ts";
import { type Outage, outagesOf } from "./outages.ts";
import {
  agentsText,
  lastTimeText,
  type Sentence,
  seriesOf,
  subjectOf,
  type TimeText,
  togetherOf,
  type Told,
  untilText,
} from "./sentence.ts";

interface Restart {
  readonly name: string;
  /** When the agent exited, as far as is known. `lastMs` is when it started again. */
  readonly atMs: number;
  readonly lastMs: number;
  /** Only an agent with a history file knows how it exited. */
  readonly end: "orderly" | "unexpected" | "unknown";
  /** Oldest first. */
  readonly incidents: readonly Incident[];
}

/** If an agent was down for longer than this, its exit and its start get separate sentences. */
const AWAY_MS_MAX = { orderly: BREAK_MS, unexpected: 120_000, unknown: 120_000 } as const;
/** A leave is announced before the agent stops, and a failure can be declared after it has started again. */
const ANNOUNCEMENT_MS = 15_000;
/** Two hosts' timestamps can still differ by this much after correcting for clock skew. */
const CLOCK_ERROR_MS = 1_000;
/** An agent that restarts more than this many times in a row is not part of a rolling restart. */
const ROUNDS_MAX = 2;

export function tellRestarts(incidents: readonly Incident[], timeText: TimeText): Told {
  const all = restartsOf(incidents).sort((a, b) => a.atMs - b.atMs);
  const isShort = ({ atMs, lastMs, end }: Restart) => lastMs - atMs <= AWAY_MS_MAX[end];
  const firstJoins = firstJoinsOf(incidents);
  const isSetup = ({ name, lastMs, end }: Restart) =>
    end === "orderly" && lastMs - CLOCK_ERROR_MS <= (firstJoins.get(name) ?? -Infinity);
  const setups = all.filter((restart) => isShort(restart) && isSetup(restart));
  const short = all.filter((restart) => isShort(restart) && !isSetup(restart));
  const crashes = short.filter(({ end }) => end === "unexpected");
  const crashSeries = seriesOf(crashes, ({ name }) => name);
  const sentences = [
    ...crashSeries.filter((same) => same.length > 1),
    ...togetherOf(crashSeries.filter((same) => same.length === 1).flat(), () => ""),
  ].map((group) => tellCrashes(group, timeText));
  for (const group of groupRestarts(short.filter(({ end }) => end !== "unexpected"))) {
    // A single agent without a history file may have crashed, so its failure must remain visible.
    if (group.length > 1 || group[0]!.end === "orderly") sentences.push(tellOrderly(group, timeText));
  }
  for (const group of Map.groupBy(setups, ({ name }) => name).values()) {
    const times = group.length === 1 ? "" : ` ${group.length} times`;
    sentences.push(sentenceOf(group, `restarted${times} before it joined the cluster`, false));
  }
  const told = new Set([
    ...sentences.flatMap(({ incidents }) => incidents),
    ...all.filter((restart) => restart.end === "orderly" && !isShort(restart)).flatMap(obviousParts),
  ]);
  return { sentences, untold: incidents.filter((incident) => !told.has(incident)) };
}

/**
 * Returns the join time of each member that is new to the history. Setting up a new host restarts its agent, which must
 * not be mistaken for part of a rolling restart.
 */
function firstJoinsOf(incidents: readonly Incident[]): ReadonlyMap<string, number> {
  const changes = incidents.filter(({ kind }) => (MEMBER_KINDS as readonly string[]).includes(kind));
  const firsts = Array.from(Map.groupBy(changes, ({ about }) => about).values(), ([first]) => first!);
  return new Map(
    firsts.filter((first) => first.kind === "joined" && isCertain(first)).map((
      { about, atMs },
    ) => [about, atMs]),
  );
}

function restartsOf(incidents: readonly Incident[]): Restart[] {
  const outages = outagesOf(incidents);
  const own = incidents.filter(({ kind }) => kind === "started" || kind === "stopped");
  return [...Map.groupBy(own, subjectOf)].flatMap(([name, runs]) =>
    runs.flatMap((start, i): Restart[] => {
      if (start.kind !== "started") return [];
      const stop = runs[i - 1]?.kind === "stopped" && start.detail === "" ? runs[i - 1] : undefined;
      const nextMs = runs.slice(i + 1, i + 3).find(({ kind }) => kind === "started")?.atMs ?? Infinity;
      const seen = (outages.get(name) ?? []).filter((outage) => isEndedBy(outage, start, nextMs, stop));
      // Report a move separately, even if the restart caused it.
      const parts = seen.flatMap(({ gone, back }) => back!.kind === "moved" ? gone : [...gone, back!]);
      if (start.detail === "" && stop === undefined && parts.length === 0) return [];
      const end = start.detail !== "" ? "unexpected" : stop === undefined ? "unknown" : "orderly";
      const sorted = [...stop === undefined ? [] : [stop], start, ...parts].sort((a, b) => a.atMs - b.atMs);
      return [{ name, atMs: sorted[0]!.atMs, lastMs: start.atMs, end, incidents: sorted }];
    })
  );
}

/**
 * True if the outage matches the agent's downtime during this restart. False if the member stayed unreachable after
 * starting, or had failed long before it was stopped.
 * @param nextMs the time of the agent's next start.
 */
function isEndedBy({ gone, back }: Outage, start: Incident, nextMs: number, stop?: Incident): boolean {
  if (back === undefined || back.atMs < start.atMs - CLOCK_ERROR_MS) return false;
  return back.atMs <= start.atMs + LEARNING_MS && back.atMs < nextMs &&
    gone[0].atMs <= start.atMs + ANNOUNCEMENT_MS &&
    gone[0].atMs >= (stop?.atMs ?? -Infinity) - ANNOUNCEMENT_MS;
}

/** Returns the incidents in a long absence that need no sentence, because the other incidents imply them. */
function obviousParts({ incidents }: Restart): Incident[] {
  const hasLeft = incidents.some(({ kind }) => kind === "left");
  return incidents.filter(({ kind }) =>
    hasLeft ? kind === "stopped" : kind !== "stopped" && kind !== "started"
  );
}

/** Each group has the restarts of one agent, or one restart of each of several agents. */
function groupRestarts(restarts: readonly Restart[]): Restart[][] {
  const isLoop = (same: readonly Restart[]) =>
    same.length > ROUNDS_MAX && same.at(-1)!.atMs - same[0]!.atMs <= same.length * BREAK_MS;
  const loops = seriesOf(restarts, ({ name }) => name).filter(isLoop);
  const looping = new Set(loops.flat());
  const rounds: Restart[][] = [];
  for (const restart of restarts.filter((restart) => !looping.has(restart))) {
    const round = rounds.findLast(([first]) => mayBeCrash(first!) === mayBeCrash(restart)) ?? [];
    const gapMsMax = mayBeCrash(restart) ? AWAY_MS_MAX.unknown : BREAK_MS;
    const isNext = restart.atMs - (round.at(-1)?.lastMs ?? -Infinity) <= gapMsMax &&
      round.every(({ name }) => name !== restart.name);
    if (isNext) round.push(restart);
    else rounds.push([restart]);
  }
  const single = rounds.filter((round) => round.length === 1).flat();
  return [...loops, ...rounds.filter((round) => round.length > 1), ...seriesOf(single, ({ name }) => name)];
}

/** True if nothing shows that the agent was stopped on purpose. Only a quick succession of those suggests a plan. */
function mayBeCrash({ end, incidents }: Restart): boolean {
  return end === "unknown" && !incidents.some(({ kind }) => kind === "left");
}

function tellCrashes(group: readonly Restart[], timeText: TimeText): Sentence {
  const { name, atMs, lastMs } = group[0]!;
  const isOne = group.length === 1;
  if (name === group[1]?.name) {
    const times = `${group.length} times ${lastTimeText(group, timeText)}`;
    return sentenceOf(group, `exited unexpectedly ${times}, and started again each time`, true);
  }
  // If no other agent noticed the absence, the exit time is unknown.
  const what = lastMs - atMs < CLOCK_ERROR_MS
    ? "started again after exiting unexpectedly"
    : `exited unexpectedly, and started again${isOne ? ` after ${durationText(lastMs - atMs)}` : ""}`;
  return sentenceOf(group, what, true);
}

function tellOrderly(group: readonly Restart[], timeText: TimeText): Sentence {
  const { name, atMs, lastMs } = group[0]!;
  if (group.length === 1) {
    return sentenceOf(group, `restarted, which took ${durationText(lastMs - atMs)}`, false);
  }
  if (name === group[1]!.name) {
    return sentenceOf(group, `restarted ${group.length} times ${lastTimeText(group, timeText)}`, true);
  }
  const isRolling = group.every((restart, i) => i === 0 || restart.atMs >= group[i - 1]!.lastMs);
  const period = `from ${timeText(atMs, atMs)} ${untilText(group, timeText)}`;
  return sentenceOf(group, `restarted${isRolling ? " one at a time" : ""}, ${period}`, false);
}

function sentenceOf(group: readonly Restart[], what: string, isTrouble: boolean): Sentence {
  const text = `${agentsText(group.map(({ name }) => name))} ${what}.`;
  return { atMs: group[0]!.atMs, text, isTrouble, incidents: group.flatMap(({ incidents }) => incidents) };
}
