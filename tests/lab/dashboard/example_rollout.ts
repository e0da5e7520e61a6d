/** A rollout in the cluster of example_cluster.ts. */
import type { Deployed, RunGroup } from "../../../lib/deploy/model/inventory.ts";
import type { RolloutView } from "../../../lib/deploy/model/progress.ts";
import type { AgentReport } from "../../../lib/report/report.ts";

/** An agent cuts the lists of a view at this length. */
const VIEWED_MAX = 24;
const VERSION = "2026.12.2";
const PREVIOUS = "2026.12.1";

/** Two of the live members are done, and one is at work. */
export function exampleRollout({ name: from, members }: AgentReport): Deployed {
  const inStatus = (wanted: string) =>
    members.filter(({ status }) => status === wanted).map(({ name }) => name);
  // The leader comes last.
  const targets = inStatus("alive").toSorted((a, b) => Number(a === from) - Number(b === from));
  const finished = targets.slice(0, 2);
  const working = targets[2]!;
  const pending = targets.slice(3);
  const view: RolloutView = {
    id: 1,
    name: "deploy",
    version: VERSION,
    by: "alice",
    from,
    ageMs: 41_000,
    hasLease: true,
    total: targets.length,
    done: finished.length,
    waiting: "",
    results: finished.map((member) => ({
      member,
      status: "ok",
      durationMs: 12_000,
      failure: "",
      output: [`installed ${VERSION}`],
    })),
    running: [{
      member: working,
      step: "running",
      durationMs: 7_000,
      failure: "",
      lastLine: "unpacking the archive",
    }],
    pending: pending.slice(0, VIEWED_MAX),
  };
  const run = {
    version: VERSION,
    state: "ok",
    failure: "",
    way: "rollout",
    by: "alice",
    from,
    isRetained: false,
  } as const;
  const runs: RunGroup[] = [
    { ...run, state: "running", ageMs: 5_000, members: [working] },
    { ...run, ageMs: 17_000, members: finished },
    { ...run, version: PREVIOUS, by: "ci", ageMs: 2 * 86_400_000, members: pending, isRetained: true },
  ];
  return {
    deployments: [{
      name: "deploy",
      runs: runs.filter(({ members }) => members.length > 0),
      retained: { version: PREVIOUS },
      catchingUp: targets,
      withoutRun: [],
    }],
    rollouts: [view],
    down: inStatus("failed"),
    silent: [],
    older: [],
    cut: [],
  };
}
