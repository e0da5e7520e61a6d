/** Formats the reason for a member's current status. */
import type { MemberStatusName } from "../base/member_observer.ts";
import type { ReasonKind, StatusReason } from "../base/status_reason.ts";
import { durationText } from "../base/human_text.ts";

/** Longer names are truncated, so that the rest of the message still fits in a history entry. */
const NAME_CHARS_MAX = 64;

/**
 * Explains why a member is considered gone. `by` is always a member name, never "this agent", because other agents show
 * the same text in their history.
 */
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
 * @returns a clause such as `web2 reported it, and nothing refuted that for 6.0 s`. Escape it before display, because
 *   the name comes from the network. Empty if the member itself announced that it is alive or has left.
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
