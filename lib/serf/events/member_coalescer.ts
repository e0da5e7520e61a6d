/** Coalesces member events, so that handlers see only the net change of each time window. See protocol.md D.13. */
import { sameIp } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";
import { isCertainEnd } from "../../base/status_reason.ts";
import { COALESCE_DEFAULTS, type CoalesceOptions, Coalescer } from "./coalescer.ts";
import {
  type ListedMember,
  type MemberEvent,
  type MemberEventType,
  MemberStatus,
} from "../members/member.ts";

/**
 * The coalescing window for members whose process is known to have exited. These failures cannot be false alarms, so
 * the window only needs to be long enough to group simultaneous exits.
 */
const ENDED: CoalesceOptions = { coalescePeriodMs: 200, quiescentPeriodMs: 50 };

/** A member's most recent undelivered event. */
interface Latest {
  readonly type: MemberEventType;
  readonly member: ListedMember;
  /** True if the member's tags or address changed during the coalescing window. */
  readonly isChanged: boolean;
  /** True if the member failed because its process exited. */
  readonly hasEnded: boolean;
}

/**
 * Delivers each member's latest event when the coalescing window closes. The table shows what is delivered:
 * ```
 * last delivered event   last event in this time window
 *                        join or update         leave     failed    reap
 * none, or reap          join                   leave     failed    reap
 * join or update         update, if changed     leave     failed    leave or failed, then reap
 * leave                  join                   nothing   failed    reap
 * failed                 join                   leave     nothing   reap
 * ```
 * The first event for a live member is therefore always a join, even if its tags have changed since it joined. Likewise,
 * a live member never disappears without a leave or a failure, because many scripts ignore reaps.
 *
 * Failures caused by a process exit use a separate, shorter window. Closing that window does not flush other events.
 */
export class MemberCoalescer {
  readonly #window: Coalescer;
  readonly #endedWindow: Coalescer;
  readonly #deliver: (event: MemberEvent) => void;
  // The most recent undelivered event for each member.
  readonly #latest = new Map<string, Latest>();
  // The last event type delivered for each member. The entry is deleted when the member is erased.
  readonly #delivered = new Map<string, MemberEventType>();

  /** @param deliver called when a coalescing window closes, with the members grouped by event type. */
  constructor(
    clock: Clock,
    deliver: (event: MemberEvent) => void,
    options: CoalesceOptions = COALESCE_DEFAULTS,
  ) {
    this.#deliver = deliver;
    this.#window = new Coalescer(clock, options, () => this.#flush(() => true));
    this.#endedWindow = new Coalescer(clock, ENDED, () => this.#flush(({ hasEnded }) => hasEnded));
  }

  onEvent(event: MemberEvent): void {
    const { type } = event;
    for (const member of event.members) {
      const hasEnded = type === "member-failed" && member.reason !== undefined && isCertainEnd(member.reason);
      const waiting = this.#latest.get(member.name);
      // If the member restarted at a new address, deliver the buffered failure now. Otherwise, the failure and the join
      // would merge into an update event, which many scripts ignore.
      if (waiting?.hasEnded && !isSameAddress(waiting.member, member)) this.#endedWindow.deliverNow();
      const before = this.#latest.get(member.name);
      const isChanged = type === "member-update" ||
        before !== undefined && (before.isChanged || !isSame(before.member, member));
      // Delete the old entry first, so that the Map stays ordered by most recent event.
      this.#latest.delete(member.name);
      this.#latest.set(member.name, { type, member, isChanged, hasEnded });
      (hasEnded ? this.#endedWindow : this.#window).onEvent();
    }
  }

  /** Delivers the buffered events immediately. Call this when the agent shuts down. */
  deliverNow(): void {
    this.#window.deliverNow();
    this.#endedWindow.deliverNow();
  }

  #flush(isDue: (latest: Latest) => boolean): void {
    const byType = new Map<MemberEventType, ListedMember[]>();
    // Reaped members that listeners still consider alive.
    const vanished: ListedMember[] = [];
    for (const [name, latest] of this.#latest) {
      if (!isDue(latest)) continue;
      this.#latest.delete(name);
      const delivered = this.#delivered.get(name);
      const type = typeToDeliver(delivered, latest);
      if (type === undefined) continue;
      if (type === "member-reap" && isPresent(delivered)) vanished.push(latest.member);
      if (type === "member-reap") this.#delivered.delete(name);
      else this.#delivered.set(name, type);
      const members = byType.get(type);
      if (members === undefined) byType.set(type, [latest.member]);
      else members.push(latest.member);
    }
    for (const [type, members] of [...Map.groupBy(vanished, departureOf), ...byType]) {
      this.#deliver({ type, members });
    }
  }
}

function departureOf({ status }: ListedMember): MemberEventType {
  return status === MemberStatus.left || status === MemberStatus.leaving ? "member-leave" : "member-failed";
}

/** Returns the event type to deliver for a member, or undefined if there is nothing to deliver. */
function typeToDeliver(delivered: MemberEventType | undefined, latest: Latest): MemberEventType | undefined {
  if (!isPresent(latest.type)) return latest.type === delivered ? undefined : latest.type;
  if (!isPresent(delivered)) return "member-join";
  return latest.isChanged ? "member-update" : undefined;
}

function isPresent(type: MemberEventType | undefined): boolean {
  return type === "member-join" || type === "member-update";
}

function isSameAddress(a: ListedMember, b: ListedMember): boolean {
  return a.port === b.port && sameIp(a.ip, b.ip);
}

function isSame(a: ListedMember, b: ListedMember): boolean {
  if (!isSameAddress(a, b) || a.tags.size !== b.tags.size) return false;
  for (const [key, value] of a.tags) if (b.tags.get(key) !== value) return false;
  return true;
}
