/** Holds every report of every member against the record of the truth, and measures how late the members know it. */
import { Address } from "../../../lib/base/address.ts";
import type { ListedMember, MemberEventType } from "../../../lib/serf/members/member.ts";
import { HandlerAudit, HELD_MS } from "./handler_audit.ts";
import type { Fault, Harm, Verdict } from "./harms.ts";
import { ListAudit, type MemberList } from "./list_audit.ts";
import type { Claim, Statement, TruthRecord } from "./record.ts";

/** The name of the only tag that members have. */
export const TAG = "version";

type ReportedMember = Pick<ListedMember, "name" | "ip" | "port"> & Partial<Pick<ListedMember, "tags">>;

/** The part of a member event that is judged. */
export interface Report {
  readonly type: MemberEventType;
  readonly members: readonly ReportedMember[];
}

/** The changes after which all members must soon have the true state. */
export const CHANGE_KINDS = [
  "crash",
  "leave",
  "restart",
  "new address",
  "cured address",
  "new name",
  "new tags",
  "pause",
  "cut",
] as const;
export type ChangeKind = typeof CHANGE_KINDS[number];

/** The time from a change until all members had the true state. */
export interface Delay {
  readonly kind: ChangeKind;
  readonly ms: number;
}

interface Change {
  readonly kind: ChangeKind;
  readonly names: readonly string[];
  readonly sinceMs: number;
}

/** What an event says about its members. */
export const CLAIMS: Readonly<Record<MemberEventType, Claim>> = {
  "member-join": "alive",
  "member-update": "alive",
  "member-leave": "left",
  "member-failed": "failed",
  "member-reap": "unknown",
};

/** The harm of a wrong change of a list, by the harm that it would do to a handler. */
const EVENT_HARMS: Readonly<Partial<Record<Harm, Harm>>> = {
  "call-left": "event-left",
  "call-failed": "event-failed",
};

/** Interval between two comparisons of handler calls with lists. */
const HANDLERS_EVERY_MS = 1_000;

export class TruthChecker {
  readonly #record: TruthRecord;
  readonly #nowMs: () => number;
  readonly faults: Fault[] = [];
  readonly delays: Delay[] = [];
  /** How many reports about other members were judged: handler calls, and changes of lists. */
  readonly judged = { calls: 0, events: 0 };
  // All bounded: one entry for each member.
  readonly #lists = new Map<string, ListAudit>();
  readonly #handlers = new Map<string, HandlerAudit>();
  // The change of each member that not all members know yet.
  readonly #changes = new Map<string, Change>();
  #handlersDueMs = 0;

  constructor(record: TruthRecord, lists: readonly MemberList[], nowMs: () => number) {
    this.#record = record;
    this.#nowMs = nowMs;
    for (const list of lists) {
      const fail = (name: string, verdict: Verdict) => this.fail(list.observer, name, verdict);
      this.#lists.set(list.observer, new ListAudit(record, list, fail));
    }
  }

  /** A process starts, and the checker will get every call of its handlers. So they must agree with its list. */
  followHandlers(list: MemberList): void {
    this.#handlers.set(list.observer, new HandlerAudit(this.#record, list));
  }

  /** Starts to measure the time until all members have the true state of these members. */
  onChange(kind: ChangeKind, names: readonly string[]): void {
    this.forget(names);
    const change = { kind, names, sinceMs: this.#nowMs() };
    for (const name of names) this.#changes.set(name, change);
  }

  /** Ends the measurements of these members without a result, because their state changes again. */
  forget(names: readonly string[]): void {
    for (const name of names) {
      for (const each of this.#changes.get(name)?.names ?? []) this.#changes.delete(each);
    }
  }

  /** Judges an event at the time when the list of the observer changes. */
  onEvent(observer: string, { type, members }: Report): void {
    for (const member of members) {
      if (member.name === observer) continue;
      this.judged.events++;
      const verdict = this.#record.eventFault(observer, member.name, statementOf(CLAIMS[type], member));
      if (verdict === undefined) continue;
      this.#lists.get(observer)!.onWrongEvent(member.name, this.#nowMs());
      const harm = EVENT_HARMS[verdict.harm] ?? "event-other";
      this.fail(observer, member.name, { harm, text: `lists ${verdict.text}` });
    }
  }

  /** Judges an event that the handlers of the observer get. */
  onCall(observer: string, { type, members }: Report): void {
    for (const member of members) {
      const said = statementOf(CLAIMS[type], member);
      this.#handlers.get(observer)?.onCall(member.name, said);
      if (member.name === observer) continue;
      this.judged.calls++;
      const verdict = this.#record.eventFault(observer, member.name, said, HELD_MS);
      if (verdict !== undefined) {
        this.fail(observer, member.name, { ...verdict, text: `reports ${verdict.text}` });
      }
    }
  }

  fail(observer: string, subject: string, verdict: Verdict): void {
    this.faults.push({ atMs: this.#nowMs(), observer, subject, ...verdict });
  }

  /** Compares all member lists with the truth, and with the calls of handlers. Call it regularly. */
  compare(): void {
    const nowMs = this.#nowMs();
    const known = new Set(this.#changes.values());
    const hold = (name: string, changedMs: number) => {
      const change = this.#changes.get(name);
      if (change !== undefined && changedMs <= change.sinceMs) known.delete(change);
    };
    for (const [observer, audit] of this.#lists) {
      audit.compare(nowMs, (name, changedMs) => {
        hold(name, changedMs);
        // The time in which a member that returned detects the crash of another one belongs to that crash.
        if (!this.#record.hasCrashed(name)) hold(observer, changedMs);
      });
    }
    for (const { kind, names, sinceMs } of known) {
      this.delays.push({ kind, ms: nowMs - sinceMs });
      this.forget(names);
    }
    if (nowMs < this.#handlersDueMs) return;
    this.#handlersDueMs = nowMs + HANDLERS_EVERY_MS;
    for (const [observer, audit] of this.#handlers) {
      audit.compare(nowMs, (name, verdict) => this.fail(observer, name, verdict));
    }
  }

  /** True if no list had a wrong entry of this member at the last comparison. */
  isListed(name: string): boolean {
    return this.#lists.values().every((audit) => !audit.isWrong(name));
  }
}

export function statementOf(claim: Claim, { ip, port, tags }: ReportedMember): Statement {
  return { claim, address: Address.fromBytes(ip, port), tag: tags?.get(TAG) ?? "" };
}
