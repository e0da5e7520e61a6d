/** The health check section of an agent's report. See checks.md. */
import { PROCESS_STATES } from "../app_contract/process_line.ts";
import { described, FLAG, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { COPY_STATES } from "../base/service_copy.ts";
import { durationText } from "../base/human_text.ts";
import { FAILURE, OUTPUT_LINES } from "../base/guest_view.ts";

/** The output of a health check's `explain` command. */
export const EXPLANATION = objectOf({
  atMs: described(NUMBER, "When the command exited, in milliseconds since the Unix epoch."),
  lines: described(OUTPUT_LINES, "The last 20 lines of its output."),
  process: described(oneOf(...PROCESS_STATES), "The state of an application's process. Omitted otherwise."),
}, ["process"]);
export type Explanation = Of<typeof EXPLANATION>;

export const SERVICE_CHECK = objectOf({
  name: TEXT,
  kind: oneOf("http", "tcp", "command"),
  tags: described(mapOf(TEXT), "The tags that exist only while it passes."),
  status: described(oneOf("passing", "failing", "unknown"), "It is 'unknown' before the first result."),
  sinceMs: described(NUMBER, "When the status last changed, in milliseconds since the Unix epoch."),
  /** Omits the URL path and the command arguments, which can contain secrets. */
  reason: described(FAILURE, "The reason for its last failure; '' unless the status is 'failing'."),
  delayMs: described(NUMBER, "If it flaps: how long it must pass before its tags return. Otherwise 0."),
  runs: NUMBER,
  failures: described(NUMBER, "How many runs have failed."),
  isExcused: described(
    FLAG,
    "True if it may fail: it has 'may_fail', its tags are drained, or its process is starting. Omitted otherwise.",
  ),
  falls: described(
    NUMBER,
    "If it flaps: how many times it started failing within ten minutes. Omitted otherwise.",
  ),
  hasNotPassed: described(
    FLAG,
    "True if no run has passed since the agent loaded this check. Omitted otherwise.",
  ),
  isStarting: described(FLAG, "True if it fails because its process is starting. Omitted otherwise."),
  explanation: described(
    EXPLANATION,
    "The output of its 'explain' command. Present only while it is failing or flapping.",
  ),
}, ["isExcused", "hasNotPassed", "isStarting", "falls", "explanation"]);

/** A copy that accepts connections from its health check, but not from clients. */
export const CLOSED_COPY = objectOf({
  service: TEXT,
  address: described(TEXT, "The address of the member, with the port of the copy."),
});
export type ClosedCopy = Of<typeof CLOSED_COPY>;

/** A check stops counting as flapping once it has been passing for this long. */
export const STEADY_MS = 300_000;

/** The drain of a service such as `web`, or of a copy such as `web=5001`. */
export const DRAIN = objectOf({ target: TEXT, sinceMs: NUMBER });

export const AT_WORK = described(
  FLAG,
  "True if it is not passing because a rollout or a catch-up is deploying it. Omitted otherwise.",
);

export const SERVICE_COPY = objectOf({
  service: TEXT,
  value: TEXT,
  state: oneOf(...COPY_STATES),
  weight: NUMBER,
  isAtWork: AT_WORK,
}, ["isAtWork"]);

export type ServiceCheck = Of<typeof SERVICE_CHECK>;
export type CheckStatus = ServiceCheck["status"];

/** The history entry kinds for health checks and drains. */
export const CHECK_CHANGES = [
  "check-failed",
  "check-passed",
  "service-removed",
  "service-vanished",
  "drained",
  "undrained",
] as const;
export type CheckChange = typeof CHECK_CHANGES[number];

/** True if the check is passing now, but has failed repeatedly. */
export function isFlapping({ status, falls = 0, isExcused }: ServiceCheck): boolean {
  return status === "passing" && falls > 0 && !isExcused;
}

/** True if the check recovered from a failure less than {@linkcode STEADY_MS} ago. */
export function hasJustPassed({ status, failures, sinceMs }: ServiceCheck, nowMs: number): boolean {
  return status === "passing" && failures > 0 && nowMs - sinceMs < STEADY_MS;
}

/** @param delayMs how long the flapping check must pass before its tags return. */
export function flapText(delayMs: number): string {
  return `It is flapping, so it must pass for ${durationText(delayMs)} before its tags return`;
}

export const HOLD_TEXT =
  "A rollout or a catch-up has drained services here. They will return when its handlers finish";

interface Drained {
  readonly name: string;
  readonly writtenAtMs: number;
  readonly drainedAtMs?: number | undefined;
  readonly drains?: readonly Of<typeof DRAIN>[] | undefined;
}

/** One note for each drain of an agent. */
export function drainTexts({ name, writtenAtMs, drainedAtMs, drains = [] }: Drained): string[] {
  const since = (sinceMs: number) =>
    `has been drained for ${durationText(Math.max(0, writtenAtMs - sinceMs))}`;
  const whole = (sinceMs: number) =>
    `${name} ${
      since(sinceMs)
    }, so its health check tags are not published. Run 'serf drain -off' on that host to restore them.`;
  return [
    ...drainedAtMs === undefined ? [] : [whole(drainedAtMs)],
    ...drains.map(({ target, sinceMs }) =>
      `The service ${target} on ${name} ${
        since(sinceMs)
      }. Run 'serf drain -off ${target}' on that host to restore it.`
    ),
  ];
}
