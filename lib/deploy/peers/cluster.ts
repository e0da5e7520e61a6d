/**
 * The code in this folder handles communication between members during deployments. This file defines the view of the
 * cluster that the rest of the deployment code uses. peer_calls.ts sends and handles requests, and calls.ts defines
 * their schemas.
 */
import type { Clock, Random } from "../../base/ports.ts";
import { hasExtension } from "../../serf/extension.ts";
import type { LamportTime } from "../../serf/lamport/lamport_clock.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import type { Serf } from "../../serf/serf.ts";
import { isValidRevision, type Revision } from "../model/revision.ts";
import type { PeerCalls } from "./peer_calls.ts";

/** Gives the deployment code access to the other members, plus a clock and a random source for delays. */
export interface Cluster {
  readonly roster: Roster;
  readonly calls: PeerCalls;
  readonly order: EventOrder;
  readonly clock: Clock;
  readonly random: Random;
}

/** The member list. */
export type Roster = Pick<Serf, "state" | "member" | "members" | "localMember">;

/** True if the member is alive and supports deployment requests. */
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

/** True if no other member is alive. Unlike {@linkcode peersOf}, it also counts older members. */
export function isAlone(roster: Roster): boolean {
  const self = roster.localMember().name;
  return !roster.members().some(({ name, status }) => name !== self && status === MemberStatus.alive);
}

/** True if the member has left, is leaving, or was removed from the list. */
export function hasLeft(member: MemberRecord | undefined): boolean {
  return member === undefined || member.status === MemberStatus.left ||
    member.status === MemberStatus.leaving;
}

type OrderingSerf = Pick<Serf, "events" | "lamportTimes">;

/** Issues revisions. Rollouts, retained values and coalescing events with the same name share a single sequence. */
export class EventOrder {
  readonly #serf: OrderingSerf;

  constructor(serf: OrderingSerf) {
    this.#serf = serf;
  }

  /** The next unused Lamport time for user events. */
  get time(): LamportTime {
    return this.#serf.lamportTimes.event;
  }

  /** Records a stamp, so that anything this member later sends under this name is newer, even if its clock is slow. */
  observeStamp(name: string, stamp: number | undefined): void {
    if (stamp !== undefined && isValidRevision({ stamp, log: 0, number: 0 })) {
      this.#serf.events.onStamp(name, stamp);
    }
  }

  /** Creates a revision that is newer than the given stamps and every revision that this member has seen. */
  nextRevision(name: string, after: readonly (number | undefined)[]): Revision {
    for (const stamp of after) this.observeStamp(name, stamp);
    return this.#serf.events.nextRevision(name);
  }
}

/** Returns a random positive number that fits in a signed 32-bit integer. */
export function newId(random: Random): number {
  return 1 + random.below(2 ** 31 - 1);
}
