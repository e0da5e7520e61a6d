/** What agents tell their clients about roll-outs and retained values. See deploy.md. */
import { FAILURE, OUTPUT_LINES } from "../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { listNames } from "./text.ts";

const RETAINED_VALUE = objectOf({
  name: TEXT,
  payload: described(TEXT, "In base64."),
  from: described(TEXT, "The member that has sent it."),
  atMs: described(NUMBER, "When that was, by its clock, in milliseconds since the Unix epoch."),
});
export const RETAINED = objectOf({ values: listOf(RETAINED_VALUE) });
export type RetainedValue = Of<typeof RETAINED_VALUE>;

/** The last run of a retained event on a host, which has failed. */
export const FAILED_RUN = objectOf({ name: TEXT, atMs: NUMBER, failure: FAILURE });
export type FailedRun = Of<typeof FAILED_RUN>;

const NAMES = listOf(TEXT);

export const ROLLOUT_PLAN = objectOf({
  /** In the order in which they start. */
  targets: NAMES,
  /** The targets with a check that fails already. */
  failing: NAMES,
  batch: NUMBER,
  /** The services whose healthy hosts all fit into one batch, and are drained. */
  interrupted: NAMES,
  /** The selected members that cannot take part. */
  down: NAMES,
  silent: NAMES,
  older: NAMES,
  left: NAMES,
  /** The members with a matching handler that does not run, because it has `once`. */
  withOnce: NAMES,
});
export type RolloutPlan = Of<typeof ROLLOUT_PLAN>;

/** The steps of a run on a host. */
export const STEPS = ["draining", "running", "checking"] as const;

const HOST_RESULT = objectOf({
  member: TEXT,
  status: oneOf("ok", "failed", "unknown"),
  durationMs: NUMBER,
  /** "" if the status is `ok`. */
  failure: FAILURE,
  /** The last lines that the handlers have printed. */
  output: OUTPUT_LINES,
});
export type HostResult = Of<typeof HOST_RESULT>;

const RUNNING_HOST = objectOf({
  member: TEXT,
  step: TEXT,
  /** In the step `checking`, why the host still waits; else "". */
  failure: FAILURE,
  durationMs: NUMBER,
});

export const ROLLOUT_PROGRESS = objectOf({
  /** In the order of their ends. The list only grows, so a client asks for the rest of it. */
  results: listOf(HOST_RESULT),
  running: listOf(RUNNING_HOST),
  /** Missing until the end. */
  end: objectOf({ isRetained: FLAG, retainFault: TEXT }),
}, ["end"]);
export type RolloutProgress = Of<typeof ROLLOUT_PROGRESS>;

/** Such as `Stopped: 1 ok, 1 failed, 5 not started. Down: web9`. */
export function rolloutSummary(plan: RolloutPlan, results: readonly HostResult[]): string {
  const count = (status: string) => results.filter((result) => result.status === status).length;
  const notStarted = plan.targets.length - results.length;
  const counts = [[count("failed"), "failed"], [count("unknown"), "unknown"], [notStarted, "not started"]]
    .filter(([number]) => number !== 0).map((words) => `, ${words.join(" ")}`).join("");
  const word = notStarted > 0 ? "Stopped" : counts === "" ? "Done" : "Failed";
  return [`${word}: ${count("ok")} ok${counts}`, ...absentTexts(plan)].join(". ");
}

/** Names the selected members that take no part. */
export function absentTexts({ down, silent, older, left }: RolloutPlan): string[] {
  return Object.entries({ "Down": down, "No answer": silent, "Too old": older, "Left the cluster": left })
    .flatMap(([title, names]) => names.length === 0 ? [] : `${title}: ${listNames(names)}`);
}
