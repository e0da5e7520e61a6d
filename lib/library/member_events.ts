/** Converts members and events to the library's public types. */
import { ipText } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import type { UserEvent } from "../serf/events.ts";
import { type ListedMember, MEMBER_STATUS_NAMES, type MemberEvent } from "../serf/members/member.ts";
import type { MemberChange, MemberInfo, Question, UserMessage } from "./cluster.ts";
import { textOfPayload } from "./payload.ts";

/** The member fields common to Serf's member list and an agent's RPC messages. */
interface MemberFacts {
  readonly name: string;
  readonly ip: Uint8Array;
  readonly port: number;
  readonly tags: Iterable<readonly [string, string]>;
}

/**
 * Converts a member to the public `MemberInfo` type.
 * @param status the member's status. A corrupt member list can contain the status `none`, which is reported as
 *   `failed`.
 */
export function memberInfo({ name, ip, port, tags }: MemberFacts, status: string): MemberInfo {
  const isShown = status === "alive" || status === "leaving" || status === "left";
  return {
    name,
    host: ipText(ip),
    port,
    tags: Object.fromEntries(tags),
    status: isShown ? status : "failed",
  };
}

export function listedMember(member: ListedMember): MemberInfo {
  return memberInfo(member, MEMBER_STATUS_NAMES[member.status]);
}

export function memberChanges({ type, members }: MemberEvent): MemberChange[] {
  return members.map((member) => ({ type, member: listedMember(member) }));
}

export function userMessage(
  { name, payload }: Pick<UserEvent, "name" | "payload">,
  from: string | undefined,
): UserMessage {
  return { type: "user", ...question({ name, payload }, from) };
}

export function question(
  { name, payload }: Pick<UserEvent, "name" | "payload">,
  from: string | undefined,
): Question {
  // Copy the payload, because the application may modify it.
  const copy = new Uint8Array(payload ?? NO_BYTES);
  return { ...from && { from }, name, payload: copy, text: textOfPayload(copy) };
}
