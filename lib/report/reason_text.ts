/** Formats the reason for a member's current status. */
import type { MemberStatusName } from "../base/member_observer.ts";
import type { ReasonKind, StatusReason } from "../base/status_reason.ts";
import { durationText } from "../base/human_text.ts";

/** A longer name is cut, so that the end of the text still fits into an entry of the history. */
const NAME_CHARS_MAX = 64;

/** What has ended a member. `by` is a member's name, never "this agent": others show the text in their history. */
const ENDS: Readonly<Partial<Record<ReasonKind, (by: string) => string>>> = {
  unanswered: (by) => `${by} got no answer from it`,
  reported: (by) => `${by} reported it`,
  listedGone: () => "another member listed it as suspected or gone",
  doubted: (by) => `${by} had lost track of it`,
  refused: () => "its host refused connections, so its process had ended",
  moved: () => "it announced another address, and did not answer at the old one",
  listedFailed: () => "another member listed it as failed, not as left",
};

const LEAVES: Readonly<Partial<Record<ReasonKind, (by: string) => string>>> = {
  requested: (by) => `${by} was told to announce the leave`,
  leaveMessage: () => "a leave message arrived, from the member or from a force-leave",
  listedLeft: () => "another member listed it as leaving or left",
};

/**
 * @returns a clause such as `web2 reported it, and nothing refuted that for 6.0 s`. It contains a name from the network,
 *   so escape it. It is "" if there is nothing to explain: the member itself has said that it is alive, or has left.
 */
export function reasonText(status: MemberStatusName, reason: StatusReason | undefined): string {
  if (status === "alive" || reason === undefined) return "";
  const { kind, by = "", unrefutedMs } = reason;
  const chars = [...by];
  const name = chars.length > NAME_CHARS_MAX ? `${chars.slice(0, NAME_CHARS_MAX).join("")}...` : by;
  const end = ENDS[kind]?.(name);
  if (end === undefined) return LEAVES[kind]?.(name) ?? "";
  const wait = unrefutedMs === undefined ? "" : `, and nothing refuted that for ${durationText(unrefutedMs)}`;
  return `${status === "left" ? "it was leaving when " : ""}${end}${wait}`;
}
