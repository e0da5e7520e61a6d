/** The section of an agent's report that covers lost events: those that the agent missed or failed to deliver. */
import { described, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";

/**
 * Where events were lost: on the way to the agent, to its handlers, or to its RPC clients. These names also serve as
 * finding codes and as history entry kinds.
 */
export const LOSS_KINDS = ["events-missed", "runs-dropped", "stream-dropped"] as const;
export type LossKind = typeof LOSS_KINDS[number];

/** A series of losses of one kind, each less than an hour after the previous one. */
export const LOSS = objectOf({
  kind: described(TEXT, `One of ${LOSS_KINDS.join(", ")}. Later versions can add kinds.`),
  beginMs: described(NUMBER, "The time of the first loss, in milliseconds since the Unix epoch."),
  atMs: described(NUMBER, "The time of the last loss."),
  reason: described(TEXT, "Why the last run of a handler was dropped; '' for the other kinds."),
  senders: described(
    listOf(objectOf({
      name: described(TEXT, "'' covers unknown senders and any beyond the first 16."),
      count: described(NUMBER, "Lost events from this sender, excluding late ones."),
      late: described(NUMBER, "The events that were reported as missed but arrived later."),
    })),
    "The members that sent the events.",
  ),
});
export type LossReport = Of<typeof LOSS>;

/** Returns a text such as `1 user event`, `3 runs of event handlers`. */
export function lostText(kind: LossKind, count: number): string {
  const s = count === 1 ? "" : "s";
  if (kind === "runs-dropped") return `${count} run${s} of ${count === 1 ? "an " : ""}event handler${s}`;
  return `${count} ${kind === "events-missed" ? "user " : ""}event${s}`;
}
