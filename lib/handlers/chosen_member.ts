/**
 * A handler with the `once` option should run on only one member. This module chooses that member by rendezvous
 * hashing: the event is hashed with each live member's name, and the lowest hash wins. Every member computes the same
 * result from its own member list, so no messages are needed.
 *
 * Member lists can disagree for a few seconds after a failure, or while a new agent is joining. During that time, the
 * handler may run on two members or not at all.
 */
import { createHash } from "node:crypto";
import type { QueryEvent, SerfEvent, UserEvent } from "../serf/events.ts";
import type { LamportTime } from "../serf/lamport/lamport_clock.ts";
import { type ListedMember, MemberStatus } from "../serf/members/member.ts";
import { hasTags } from "./event_handler.ts";

/** A member that can be chosen to run a handler. */
export interface Candidate extends Pick<ListedMember, "name" | "tags" | "status"> {
  /** The Lamport time of the member's last join or leave; 0 if it is unknown. */
  readonly statusTime: LamportTime;
  /** The monotonic time when the member last left or failed, in milliseconds. 0 if it never has. */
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
 * A member event can cover several members, such as three that failed. Each node coalesces events independently, so
 * another node may see the same three failures as two events. A node is therefore chosen separately for each member in
 * the event.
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
  if (!isCandidate(self, tags)) return undefined;
  const others = otherCandidates(tags, cluster);
  if (event.type === "user" || event.type === "query") {
    return isChosen(self, others, textOf(event)) ? event : undefined;
  }
  const members = event.members.filter(({ name }) => {
    const text = `${event.type}:${name}`;
    const joined = event.type === "member-join" ? cluster.member(name) : undefined;
    if (joined === undefined) return isChosen(self, others, text);
    return handlesJoin(joined, isCandidate(joined, tags), self, others, text);
  });
  return members.length === 0 ? undefined : { type: event.type, members };
}

/** Returns the other members in the order in which they would be chosen if the local node were gone. */
export function substitutesFor(
  event: UserEvent,
  tags: ReadonlyMap<string, string>,
  cluster: ClusterView,
): string[] {
  const ranked = otherCandidates(tags, cluster).map(({ name }) => ({
    name,
    hash: hashOf(textOf(event), name),
  }));
  return ranked.sort((a, b) => a.hash < b.hash ? -1 : 1).map(({ name }) => name);
}

function isCandidate(member: Candidate, tags: ReadonlyMap<string, string>): boolean {
  return member.status === MemberStatus.alive && hasTags(member, tags);
}

function otherCandidates(tags: ReadonlyMap<string, string>, cluster: ClusterView): Candidate[] {
  const { name } = cluster.localMember();
  return cluster.members().filter((member) => member.name !== name && isCandidate(member, tags));
}

function textOf({ type, name, lTime }: UserEvent | QueryEvent): string {
  return `${type}:${name}:${lTime}`;
}

/**
 * True if `self` must handle the join of `joined`. A join is handled by one of the candidates older than `joined`. This
 * is because a new member receives join events for all existing members, and must not handle those joins again.
 *
 * If no other candidate is older, there are two cases:
 * - `joined` was the first candidate, and handles its own join at startup.
 * - `joined` is not a candidate, or is returning after a failure and gets no event for its own return. The oldest of
 *   the other candidates then handles the join.
 */
function handlesJoin(
  joined: Candidate,
  isJoinedCandidate: boolean,
  self: Candidate,
  others: readonly Candidate[],
  event: string,
): boolean {
  const isOlder = ({ name, statusTime }: Candidate) =>
    name !== joined.name && statusTime <= joined.statusTime;
  if (isOlder(self)) return isChosen(self, others, event, isOlder);
  if (others.some(isOlder)) return false;
  if (isJoinedCandidate && joined.goneMs === 0) return self.name === joined.name;
  const rest = others.filter(({ name }) => name !== joined.name);
  const isOldest = rest.every(({ statusTime }) => statusTime >= self.statusTime);
  return isOldest && isChosen(self, rest, event, ({ statusTime }) => statusTime === self.statusTime);
}

/** True if `self` has a lower hash than every other eligible member. */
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
