/** Finds agents that repeatedly exit and restart. */
import { blaming, type Conclusion } from "../conclusion.ts";
import type { ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { durationText, listNames } from "../../base/human_text.ts";

const HOUR_MS = 3_600_000;
/** If the last restart is older than this, the problem counts as solved. */
const RECENT_MS = 300_000;
const RESTARTS_MIN = 3;
/** A report lists at most this many restarts, so the true number can be higher. */
const LISTED_MAX = 16;
/** Maximum time between an agent starting and other members noticing its return. */
const START_MS = 15_000;

/** An agent's restarts according to one source: the agent itself, or its peers. */
interface Restarts {
  readonly count: number;
  readonly lastAgoMs: number;
  readonly evidence: string;
}

/** One agent's observations of another member. */
interface Sighting {
  readonly by: string;
  /** How long ago each of the member's returns happened, newest first. */
  readonly returnedAgoMs: readonly number[];
}

export function restarts(facts: ReportIndex): Conclusion {
  const sightings = sightingsOf(facts);
  const names = new Set([...sightings.keys(), ...facts.reports.map(({ name }) => name)]);
  const findings = [...names].flatMap((name): Finding[] => {
    if (facts.member(name) === undefined) return [];
    const known = [...ownCount(facts, name), ...countsOfOthers(facts, name, sightings.get(name) ?? [])]
      .filter(({ count, lastAgoMs }) => count >= RESTARTS_MIN && lastAgoMs <= RECENT_MS);
    const [most] = known.sort((a, b) => b.count - a.count);
    if (most === undefined) return [];
    const isDown = facts.isRefusing(name) && facts.reportOf(name) === undefined;
    return [{
      code: "process-restarts",
      severity: "error",
      text: `The agent on ${facts.describe(name)} keeps restarting: ${
        timesText(most.count)
      } in the last hour, most recently ${durationText(most.lastAgoMs)} ago.`,
      evidence: [
        ...(isDown ? [`The agent is not running now: ${name} refuses connections.`] : []),
        ...known.map(({ evidence }) => evidence),
      ].slice(0, 8),
      advice: `Check the agent's log or the system journal for the reason: \`journalctl -u serf\`.${
        isDown ? " If the service manager has given up, start the agent yourself." : ""
      }`,
      members: [name],
    }];
  });
  // The restarts explain any intermittent link failures.
  return blaming(findings);
}

function timesText(count: number): string {
  return `${count >= LISTED_MAX ? "at least " : ""}${count} times`;
}

function ownCount(facts: ReportIndex, name: string): Restarts[] {
  const report = facts.reportOf(name);
  const restartedAtMs = report?.restartedAtMs ?? [];
  if (report === undefined || restartedAtMs.length === 0) return [];
  const count = restartedAtMs.length;
  return [{
    count,
    lastAgoMs: report.writtenAtMs - restartedAtMs[0]!,
    evidence: `${name} restarted ${timesText(count)} after exiting unexpectedly.`,
  }];
}

/**
 * Finds the members that returned at least RESTARTS_MIN times in the last hour. Reads each report only once, because a
 * report can list thousands of members.
 */
function sightingsOf({ reports }: ReportIndex): ReadonlyMap<string, readonly Sighting[]> {
  const sightings = new Map<string, Sighting[]>();
  for (const { name: by, writtenAtMs, members } of reports) {
    for (const { name, returnedAtMs = [] } of members) {
      const returnedAgoMs = returnedAtMs.map((atMs) => writtenAtMs - atMs).filter((agoMs) =>
        agoMs <= HOUR_MS
      );
      if (returnedAgoMs.length < RESTARTS_MIN) continue;
      sightings.set(name, [...sightings.get(name) ?? [], { by, returnedAgoMs }]);
    }
  }
  return sightings;
}

/**
 * Counts how often other agents saw a member return. Members also return after network outages, so the returns count
 * only if the process started around the time of the last one or later, or is not running now.
 */
function countsOfOthers(facts: ReportIndex, name: string, sightings: readonly Sighting[]): Restarts[] {
  const own = facts.reportOf(name);
  const ageMs = own === undefined ? Infinity : own.writtenAtMs - own.startedAtMs;
  const right = sightings.filter(({ returnedAgoMs }) =>
    ageMs <= returnedAgoMs[0]! + START_MS || facts.isRefusing(name)
  );
  return Array.from(Map.groupBy(right, ({ returnedAgoMs }) => returnedAgoMs.length), ([count, alike]) => ({
    count,
    lastAgoMs: alike.reduce((leastMs, { returnedAgoMs }) => Math.min(leastMs, returnedAgoMs[0]!), Infinity),
    evidence: `${listNames(alike.map(({ by }) => by))} ${
      alike.length === 1 ? "has" : "have"
    } seen ${name} fail and return ${timesText(count)}.`,
  }));
}
