/**
 * A hook that polls for deployed versions and rollouts. Polling is needed because the event stream does not include
 * this data. Polls are expensive because the agent has to contact every member, so larger clusters are polled less
 * often.
 */
import { useEffect, useRef, useState } from "preact/hooks";
import type { Deployed } from "../deploy/model/inventory.ts";
import type { RolloutView } from "../deploy/model/progress.ts";
import type { AgentReport } from "../report/report.ts";
import { get, RequestError } from "./api.ts";

/** The minimum delay between polls during a rollout. */
const PAUSE_MS = 1000;
/** The delay for each call that a poll causes, which limits each page to 100 calls per second. */
const PAUSE_MS_PER_CALL = 10;
/** The delay is multiplied by this factor when no rollout is running. */
const REST_FACTOR = 5;
/** The request timeout. The agent takes at most 7 s, even if some members do not respond. */
const ANSWER_MS = 10_000;
/** How long a failed rollout counts as a problem. After that, only what it left broken counts. */
const FAILURE_MS = 600_000;
const AGENT_TOO_OLD = 501;

/** The last answer of the agent. */
export interface Survey {
  readonly deployed: Deployed | undefined;
  /** When the response arrived, according to the browser's clock. */
  readonly atMs: number;
  /** Why the data is out of date, or "" if it is current. */
  readonly fault: string;
}

const NO_SURVEY: Survey = { deployed: undefined, atMs: 0, fault: "" };

/** @param isLive true while connected. Polling restarts on each reconnect, because the agent may have been upgraded. */
export function useDeployed(isLive: boolean, memberCount: number): Survey {
  const [survey, setSurvey] = useState(NO_SURVEY);
  const size = useRef(0);
  size.current = memberCount;
  useEffect(() => {
    if (!isLive) return;
    const polling = new AbortController();
    const change = (part: Partial<Survey>) => setSurvey((old) => ({ ...old, ...part }));
    void poll(() => size.current, change, polling.signal);
    return () => {
      polling.abort();
      change({ fault: "the connection was lost" });
    };
  }, [isLive]);
  return survey;
}

/** True if there are deployments to show. If polling fails, the agent's own runs are the only sign that any exist. */
export function hasDeployments({ deployed, fault }: Survey, self: AgentReport | undefined): boolean {
  if (deployed === undefined) return fault !== "" && (self?.deployed ?? []).length > 0;
  return deployed.deployments.length + deployed.rollouts.length > 0;
}

/**
 * The rollouts that still matter. The hosts keep their record of a rollout indefinitely, so this omits one that later
 * events or catch-ups have put right.
 */
export function currentRollouts(deployed: Deployed | undefined): RolloutView[] {
  return deployed?.rollouts.filter((view) => {
    const runs = deployed.deployments.find(({ name }) => name === view.name)?.runs ?? [];
    const isReplaced = runs.length > 0 &&
      runs.every(({ state, way, ageMs }) => state === "ok" && way !== "rollout" && ageMs < view.ageMs);
    return !(view.id === 0 && view.end !== undefined && isReplaced);
  }) ?? [];
}

/** One sentence for each event whose last rollout has failed recently. */
export function failureTexts(deployed: Deployed | undefined): string[] {
  return currentRollouts(deployed).flatMap(({ name, ageMs, end, rollback, autoRollback }) => {
    if (end === undefined || ageMs >= FAILURE_MS) return [];
    // The hosts record only the automatic rollback, whereas its leader reports the rollout that triggered it.
    const undone = rollback === "automatic" ? end : autoRollback?.end;
    if (undone?.exitCode === 0) return `The rollout of ${name} failed and was rolled back.`;
    return end.exitCode === 1 ? `The ${rollback ? "rollback" : "rollout"} of ${name} failed.` : [];
  });
}

/** A text that changes when a rollout begins or ends and when a catch-up ends, but not with each step. */
export function outcomeOf({ deployments, rollouts }: Deployed): string {
  const running = new Set(rollouts.filter(({ end }) => end === undefined).map(({ name }) => name));
  const outcomes = deployments.filter(({ name }) => !running.has(name)).map((
    { name, runs, lastRelease, secrets },
  ) => [
    name,
    lastRelease?.end,
    runs.filter(({ state }) => state === "ok" || state === "failed")
      .map(({ version, files, state, members }) => [version, files, state, members.length]),
    secrets?.map(({ file, state, members, sent }) => [file, state, members.length, sent?.isUnfinished]),
  ]);
  const ends = rollouts.flatMap(({ id, version, end, autoRollback }) =>
    end ? [id, version, autoRollback?.end?.exitCode] : []
  );
  return JSON.stringify([outcomes, ends]);
}

async function poll(
  memberCount: () => number,
  change: (part: Partial<Survey>) => void,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    if (document.hidden) {
      change({ fault: "the page was hidden" });
      await new Promise((resolve) =>
        document.addEventListener("visibilitychange", resolve, { once: true, signal })
      );
      continue;
    }
    const answer = await ask(signal);
    if (signal.aborted) return;
    change(answer ?? NO_SURVEY);
    if (answer === undefined) return;
    const isRolling = answer.deployed?.rollouts.some(({ end }) => end === undefined);
    // The agent asks the hosts of an event with secrets once more.
    const hosts = answer.deployed?.deployments.flatMap(({ runs, secrets }) => secrets ? runs : []) ?? [];
    const calls = hosts.reduce((sum, { members }) => sum + members.length, memberCount());
    const pauseMs = Math.max(PAUSE_MS, PAUSE_MS_PER_CALL * calls);
    await new Promise((resolve) => setTimeout(resolve, isRolling ? pauseMs : REST_FACTOR * pauseMs));
  }
}

/** @returns undefined if the agent is HashiCorp's. */
async function ask(signal: AbortSignal): Promise<Partial<Survey> | undefined> {
  try {
    const deployed = await get<Deployed>(
      "deployed",
      AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]),
    );
    return { deployed, atMs: Date.now(), fault: "" };
  } catch (error) {
    if (!(error instanceof RequestError)) return { fault: "the agent is not responding" };
    return error.status === AGENT_TOO_OLD ? undefined : { fault: error.message };
  }
}
