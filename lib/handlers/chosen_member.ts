/**
 * A handler with the `once` option should run on only one member. This module chooses that member by rendezvous
 * hashing: the event is hashed with each live member's name, and the lowest hash wins. Every member computes the same
 * result from its own member list, so no messages are needed.
 *
 * Member lists can disagree for a few seconds after a failure, or while a new agent is joining. During that time, the
 * handler may run on two members or not at all.
 */
import { createHash } from "node:crypto";
import type { SerfEvent } from "../serf/events.ts";
import type { LamportTime } from "../serf/lamport/lamport_clock.ts";
import { type ListedMember, MemberStatus } from "../serf/members/member.ts";
import { hasTags } from "./event_handler.ts";

/** A member that can be chosen to run a handler. */
export interface Candidate extends Pick<ListedMember, "name" | "tags" | "status"> {
  /** The Lamport time of the member's last join or leave; 0 if it is unknown. */
  readonly statusTime: LamportTime;
  /** When the member last left or failed, in milliseconds of the monotonic clock; 0 for never. */
  readonly goneMs: number;
}

/** The cluster, as the local node sees it. */
export interface ClusterView {
  localMember(): Candidate;
  /** Returns undefined for an unknown member. */
  member(name: string): Candidate | undefined;
  members(): readonly Candidate[];
}

/**
 * Returns the part of an event that the local node must handle.
 *
 * One member event can be about several members, such as three failed members. On another node, the same three failures
 * can be in two events, because each node groups the failures itself. So a node is chosen for each failed member
 * separately.
 *
 * @param tags only members with these tags are candidates.
 * @returns undefined if other members handle the whole event.
 */
export function localShare(
  event: SerfEvent,
  tags: ReadonlyMap<string, string>,
  cluster: ClusterView,
): SerfEvent | undefined {
  const self = cluster.localMember();
  const isCandidate = (member: Candidate) => member.status === MemberStatus.alive && hasTags(member, tags);
  if (!isCandidate(self)) return undefined;
  const others = cluster.members().filter((member) => member.name !== self.name && isCandidate(member));
  if (event.type === "user" || event.type === "query") {
    return isChosen(self, others, `${event.type}:${event.name}:${event.lTime}`) ? event : undefined;
  }
  const members = event.members.filter(({ name }) => {
    const text = `${event.type}:${name}`;
    const joined = event.type === "member-join" ? cluster.member(name) : undefined;
    if (joined === undefined) return isChosen(self, others, text);
    return handlesJoin(joined, isCandidate(joined), self, others, text);
  });
  return members.length === 0 ? undefined : { type: event.type, members };
}

/**
 * True if `self` must handle the join of `joined`. One of the candidates that are older than `joined` handles the join.
 * A new member also receives join events for all older members. The new member must not handle these joins again.
 *
 * If no other candidate is older, there are two cases:
 * - `joined` was the first candidate. It has handled its own join at its start.
 * - `joined` is not a candidate, or it returns after a failure and receives no event about its own return. Then the
 *   oldest of the other candidates handles the join.
 */
function handlesJoin(
  joined: Candidate,
  isCandidate: boolean,
  self: Candidate,
  others: readonly Candidate[],
  event: string,
): boolean {
  const isOlder = ({ name, statusTime }: Candidate) =>
    name !== joined.name && statusTime <= joined.statusTime;
  if (isOlder(self)) return isChosen(self, others, event, isOlder);
  if (others.some(isOlder)) return false;
  if (isCandidate && joined.goneMs === 0) return self.name === joined.name;
  const rest = others.filter(({ name }) => name !== joined.name);
  const isOldest = rest.every(({ statusTime }) => statusTime >= self.statusTime);
  return isOldest && isChosen(self, rest, event, ({ statusTime }) => statusTime === self.statusTime);
}

/** True if no other member for which `isEligible` returns true has a lower hash than `self`. */
function isChosen(
  self: Candidate,
  others: readonly Candidate[],
  event: string,
  isEligible: (other: Candidate) => boolean = () => true,
): boolean {
  const own = hashOf(event, self.name);
  return others.every((other) => !isEligible(other) || hashOf(event, other.name) > own);
}

/** Do not change this function: members with different versions of this program must compute the same hash. */
function hashOf(event: string, member: string): string {
  return createHash("sha256").update(`${event}\n${member}`).digest("hex");
}
