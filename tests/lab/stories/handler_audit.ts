/** Holds what the handlers of one process were told against its member list. A difference is a missing or stray call. */
import { COALESCE_DEFAULTS } from "../../../lib/serf/events/coalescer.ts";
import type { Verdict } from "./harms.ts";
import type { MemberList } from "./list_audit.ts";
import { type Statement, type TruthRecord, UNKNOWN, whereOf } from "./record.ts";

/** Maximum time for which the agent holds an event back, to coalesce it. */
export const HELD_MS = COALESCE_DEFAULTS.coalescePeriodMs;

export class HandlerAudit {
  readonly #record: TruthRecord;
  readonly #list: MemberList;
  // Both bounded: the members.
  readonly #told = new Map<string, Statement>();
  // The entries that differed at the last comparison, and since when. Infinity: it has been counted.
  readonly #differing = new Map<string, { readonly listed: Statement; sinceMs: number }>();

  constructor(record: TruthRecord, list: MemberList) {
    this.#record = record;
    this.#list = list;
  }

  onCall(name: string, said: Statement): void {
    this.#told.set(name, said);
    this.#differing.delete(name);
  }

  /** Call it regularly. An entry that changes starts its time again. */
  compare(nowMs: number, fail: (name: string, verdict: Verdict) => void): void {
    const list = this.#list;
    if (list.revision === undefined || this.#record.wasPaused(list.observer, HELD_MS)) return;
    for (const name of this.#record.names) {
      const listed = list.entryOf(name);
      const told = this.#told.get(name) ?? UNKNOWN;
      const before = this.#differing.get(name);
      if (agree(told, listed)) this.#differing.delete(name);
      else if (before?.listed !== listed) this.#differing.set(name, { listed, sinceMs: nowMs });
      else if (nowMs - before.sinceMs > HELD_MS) {
        before.sinceMs = Infinity;
        const text = `lists ${name} as ${inWords(listed)}, but has told its handlers ${inWords(told)}`;
        fail(name, { harm: "call-differs", text });
      }
    }
  }
}

function agree(told: Statement, listed: Statement): boolean {
  // No event says that a member begins to leave.
  const claim = listed.claim === "leaving" ? "alive" : listed.claim;
  if (told.claim !== claim) return false;
  return claim !== "alive" || told.tag === listed.tag && told.address!.equals(listed.address!);
}

function inWords(said: Statement): string {
  return said.claim + whereOf(said);
}
