/** Collects member events, and delivers at most one event per member and time window. See protocol.md D.13. */
import { sameIp } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";
import { isCertainEnd } from "../../base/status_reason.ts";
import { COALESCE_DEFAULTS, type CoalesceOptions, Coalescer } from "./coalescer.ts";
import type { ListedMember, MemberEvent, MemberEventType } from "../members/member.ts";

/**
 * The time window for failures of members with an ended process. It is short, because these members cannot refute the
 * failure. In this time, the failures of several processes that ended together arrive.
 */
const ENDED: CoalesceOptions = { coalescePeriodMs: 200, quiescentPeriodMs: 50 };

/** The last event of a member that was not delivered yet. */
interface Latest {
  readonly type: MemberEventType;
  readonly member: ListedMember;
  /** True if the tags or the address of the member have changed within the time window. */
  readonly isChanged: boolean;
  /** True for the failure of a member with an ended process. */
  readonly hasEnded: boolean;
}

/**
 * At the end of a time window, delivers at most one event for each member:
 *
 * ```
 * last delivered event   last event in this time window
 *                        join or update         leave     failed    reap
 * none, or reap          join                   leave     failed    reap
 * join or update         update, if changed     leave     failed    reap
 * leave                  join                   nothing   failed    reap
 * failed                 join                   leave     nothing   reap
 * ```
 * So the first event of an alive member is always a join, even if its tags have already changed.
 *
 * Failures of members with an ended process have a short time window of their own. At its end, the events of all other
 * members continue to wait.
 */
export class MemberCoalescer {
  readonly #window: Coalescer;
  readonly #endedWindow: Coalescer;
  readonly #deliver: (event: MemberEvent) => void;
  // For each member, its last event that was not delivered yet.
  readonly #latest = new Map<string, Latest>();
  // For each member, the type of its last delivered event. The entry is deleted when the member is erased.
  readonly #delivered = new Map<string, MemberEventType>();

  /** @param deliver called at the end of a time window, once for each type of event. */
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
      // The member has already returned at another address. Deliver both events, because many scripts handle no updates.
      if (waiting?.hasEnded && !isSameAddress(waiting.member, member)) this.#endedWindow.deliverNow();
      const before = this.#latest.get(member.name);
      const isChanged = type === "member-update" ||
        before !== undefined && (before.isChanged || !isSame(before.member, member));
      // Delete the old entry first, so that the Map is in the order of the last events.
      this.#latest.delete(member.name);
      this.#latest.set(member.name, { type, member, isChanged, hasEnded });
      (hasEnded ? this.#endedWindow : this.#window).onEvent();
    }
  }

  /** Delivers the collected events now. Call this when the agent ends. */
  deliverNow(): void {
    this.#window.deliverNow();
    this.#endedWindow.deliverNow();
  }

  #flush(isDue: (latest: Latest) => boolean): void {
    const byType = new Map<MemberEventType, ListedMember[]>();
    for (const [name, latest] of this.#latest) {
      if (!isDue(latest)) continue;
      this.#latest.delete(name);
      const type = typeToDeliver(this.#delivered.get(name), latest);
      if (type === undefined) continue;
      if (type === "member-reap") this.#delivered.delete(name);
      else this.#delivered.set(name, type);
      const members = byType.get(type);
      if (members === undefined) byType.set(type, [latest.member]);
      else members.push(latest.member);
    }
    for (const [type, members] of byType) this.#deliver({ type, members });
  }
}

/** Returns the type of the event that must be delivered for a member, or undefined for no event. */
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
