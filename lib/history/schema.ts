/** The schema of the cluster history, as returned by the `history` RPC command and `GET /v1/history`. */
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { TIME } from "../report/report.ts";
import { ENTRY_KINDS, MEMBER_KINDS } from "./entry.ts";
import { guestView, OUTPUT, withGuestView } from "../base/guest_view.ts";
import { LOSS_KINDS } from "../report/loss_report.ts";

/** Something that happened, with all agents that report it. */
const INCIDENT = objectOf({
  atMs: described(NUMBER, "When the first witness saw it, in milliseconds since the Unix epoch."),
  kind: described(oneOf(...ENTRY_KINDS), "Later versions may add kinds."),
  about: described(
    TEXT,
    "The subject: a member, user event, check, handler command, finding code, or sender of lost events. Empty for the agent itself.",
  ),
  detail: described(TEXT, "Extra information, such as the new address of a member that moved. Often empty."),
  reason: described(TEXT, "Why the first witness marked the member as failed or left, as readable text."),
  seenBy: described(
    listOf(TEXT),
    "The agents that reported it. An agent's own incidents list only that agent.",
  ),
  witnesses: described(
    NUMBER,
    "The number of agents that were running and whose history covers this time, excluding the member itself.",
  ),
  count: described(NUMBER, "How often it happened from atMs to lastMs, if repeats were counted."),
  lastMs: described(NUMBER, "When it last happened, if repeats were counted."),
  longestMs: described(NUMBER, "The duration of the longest pause."),
  isFromSplit: described(FLAG, "True if the member only seemed to fail or return, because of a split."),
}, ["reason", "count", "lastMs", "longestMs", "isFromSplit"]);

/** The kinds whose `detail` never quotes a handler, a check or the configuration. Guests see only these details. */
const PLAIN_KINDS: readonly string[] = [
  ...MEMBER_KINDS,
  ...LOSS_KINDS,
  "started",
  "stopped",
  "paused",
  "reloaded",
  "events-skipped",
  "rollout",
  "user-event",
];
const VIEWED_INCIDENT = withGuestView(
  INCIDENT,
  (incident) =>
    PLAIN_KINDS.includes(incident.kind)
      ? incident
      : { ...incident, detail: guestView(OUTPUT, incident.detail) },
);

const SPLIT = objectOf({
  atMs: described(NUMBER, "When the sides started marking each other as failed."),
  endMs: described(NUMBER, "When the sides reconnected. Omitted if they were still split."),
  sides: described(
    listOf(listOf(TEXT)),
    "The members that are known to have been on each side, the largest side first.",
  ),
}, ["endMs"]);

export const CLUSTER_HISTORY = objectOf({
  writtenAtMs: TIME,
  witnesses: described(
    listOf(objectOf({
      name: TEXT,
      beginMs: described(TIME, "When this agent's history begins, by its own clock."),
      isCut: described(FLAG, "True if its history for the period was truncated to fit in one response."),
      clockAheadMs: described(NUMBER, "How far its clock is ahead of the responding agent's clock."),
    }, ["isCut"])),
    "The agents that responded.",
  ),
  silent: described(
    listOf(TEXT),
    "The members that were asked, but sent no history: they are not reachable, or run another program.",
  ),
  unasked: described(
    NUMBER,
    "The number of alive members that were not asked, because the cluster is large.",
  ),
  isUnknownMember: described(FLAG, "True if neither the member list nor a history has the requested member."),
  incidents: described(
    listOf(VIEWED_INCIDENT),
    "Oldest first, by the responding agent's clock.",
  ),
  splits: described(listOf(SPLIT), "The periods during which running members could not reach each other."),
}, ["unasked", "isUnknownMember", "splits"]);

export type Incident = Of<typeof INCIDENT>;
export type Split = Of<typeof SPLIT>;
export type ClusterHistory = Of<typeof CLUSTER_HISTORY>;
/** The result of merging the histories of several agents. */
export type Happenings = Pick<ClusterHistory, "incidents" | "splits">;

/**
 * True if enough of the agents that could have seen an incident reported it. An isolated agent marks all others as
 * failed, so a failure or return needs a majority. Other incidents need only half, because agents record them only
 * after receiving a message.
 */
export function isCertain({ kind, seenBy, witnesses }: Incident): boolean {
  const isDoubtful = kind === "failed" || kind === "returned";
  return isDoubtful ? 2 * seenBy.length > witnesses : 2 * seenBy.length >= witnesses;
}
