/** Picks the members that can answer the requests of peer_calls.ts. */
import { hasExtension } from "../serf/extension.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { MemberRecord } from "../serf/members/member_table.ts";
import type { Serf } from "../serf/serf.ts";

/** The member list. */
export type Roster = Pick<Serf, "state" | "member" | "members" | "localMember" | "missing">;

/** True if the member is alive and supports these requests. */
export function isCallable(member: MemberRecord): boolean {
  return member.status === MemberStatus.alive && hasExtension(member);
}

/** The names of the other members that can be called. */
export function peersOf(roster: Roster): string[] {
  const self = roster.localMember().name;
  return roster.members().filter((member) => member.name !== self && isCallable(member)).map(({ name }) =>
    name
  );
}

/** True if no other member is alive. Unlike {@linkcode peersOf}, it also counts HashiCorp's agents. */
export function isAlone(roster: Roster): boolean {
  const self = roster.localMember().name;
  return !roster.members().some(({ name, status }) => name !== self && status === MemberStatus.alive);
}

/** True if the member has left, is leaving, or was removed from the list. */
export function hasLeft(member: MemberRecord | undefined): boolean {
  return member === undefined || member.status === MemberStatus.left ||
    member.status === MemberStatus.leaving;
}
