/** The state of an agent's checks of its services, as a part of its report. See checks.md. */
import { described, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { durationText } from "./text.ts";

export const SERVICE_CHECK = objectOf({
  name: TEXT,
  kind: oneOf("http", "tcp", "command"),
  tags: described(mapOf(TEXT), "The tags that exist only while it passes."),
  status: described(oneOf("passing", "failing", "unknown"), "It is 'unknown' before the first result."),
  sinceMs: described(NUMBER, "When the status last changed, in milliseconds since the Unix epoch."),
  /** Without the path of the URL and the arguments of the command, which can contain secrets. */
  reason: described(TEXT, "Why its last failed run has failed; '' unless the status is 'failing'."),
  delayMs: described(NUMBER, "If it flaps: how long it must pass before its tags return. Otherwise 0."),
  runs: NUMBER,
  failures: described(NUMBER, "How many runs have failed."),
});

export type ServiceCheck = Of<typeof SERVICE_CHECK>;
export type CheckStatus = ServiceCheck["status"];

/** The kinds of entries that checks and drains have in the history. */
export const CHECK_CHANGES = ["check-failed", "check-passed", "drained", "undrained"] as const;
export type CheckChange = typeof CHECK_CHANGES[number];

/** @param delayMs that of a check that flaps. */
export function flapText(delayMs: number): string {
  return `It flaps, so it must pass for ${durationText(delayMs)} before its tags return`;
}

export function drainText(member: string, lengthMs: number): string {
  return `${member} has been drained for ${
    durationText(Math.max(0, lengthMs))
  }, so it lacks the tags of its checks. ` +
    "'serf drain -off' on that host gives them back.";
}
