/** What agents tell their clients about roll-outs and retained values. See deploy.md. */
import { described, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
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
export const FAILED_RUN = objectOf({ name: TEXT, atMs: NUMBER, failure: TEXT });
export type FailedRun = Of<typeof FAILED_RUN>;

export interface RolloutPlan {
  /** In the order in which they start. */
  readonly targets: readonly string[];
  /** The targets with a check that fails already. */
  readonly failing: readonly string[];
  readonly batch: number;
  /** The services whose healthy hosts all fit into one batch, and are drained. */
  readonly interrupted: readonly string[];
  /** The selected members that cannot take part. */
  readonly down: readonly string[];
  readonly silent: readonly string[];
  readonly older: readonly string[];
  readonly left: readonly string[];
  /** The members with a matching handler that does not run, because it has `once`. */
  readonly withOnce: readonly string[];
}

/** The steps of a run on a host. */
export const STEPS = ["draining", "running", "checking"] as const;

export interface HostResult {
  readonly member: string;
  readonly status: "ok" | "failed" | "unknown";
  readonly durationMs: number;
  /** "" if the status is `ok`. */
  readonly failure: string;
  /** The last lines that the handlers have printed. */
  readonly output: readonly string[];
}

export interface RolloutProgress {
  /** In the order of their ends. The list only grows, so a client asks for the rest of it. */
  readonly results: readonly HostResult[];
  readonly running: readonly {
    readonly member: string;
    readonly step: string;
    /** In the step `checking`, why the host still waits; else "". */
    readonly failure: string;
    readonly durationMs: number;
  }[];
  /** Missing until the end. */
  readonly end?: { readonly isRetained: boolean; readonly retainFault: string };
}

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
