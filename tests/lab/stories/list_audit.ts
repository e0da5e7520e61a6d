/** Follows the entries of one member list that are not true, and finds those that stay so for too long. */
import type { Harm, Verdict } from "./harms.ts";
import { type Phase, QUIET_MS, RETURN_MS, type Statement, type TruthRecord } from "./record.ts";

/** The member list of one member. */
export interface MemberList {
  /** The name of the member that has this list. */
  readonly observer: string;
  /** Changes with the list. Undefined while the member does not run or leaves. */
  readonly revision: string | undefined;
  entryOf(name: string): Statement;
}

/** An entry that is not true. It counts at most once in each phase of its member. */
interface Untrue {
  readonly phase: Phase;
  said: Statement;
  harm: Harm;
  /** How long it has been quiet, at the last comparison. */
  quietMs: number;
  /** The verdict that it gets if it ends now. */
  pending: Verdict | undefined;
  isCounted: boolean;
}

export class ListAudit {
  readonly #record: TruthRecord;
  readonly #list: MemberList;
  readonly #fail: (name: string, verdict: Verdict) => void;
  // Both bounded: the members.
  readonly #untrue = new Map<string, Untrue>();
  readonly #wrongEventMs = new Map<string, number>();
  #revision: string | undefined = undefined;
  /** Number of changes of the record at the last comparison. */
  #changes = 0;

  constructor(record: TruthRecord, list: MemberList, fail: (name: string, verdict: Verdict) => void) {
    this.#record = record;
    this.#list = list;
    this.#fail = fail;
  }

  /** True if the entry was not true at the last comparison, although nothing disturbed the two members. */
  isWrong(name: string): boolean {
    return (this.#untrue.get(name)?.quietMs ?? -1) >= 0;
  }

  /** The event has been counted. Its entry counts as well only if it lasts. */
  onWrongEvent(name: string, nowMs: number): void {
    this.#wrongEventMs.set(name, nowMs);
  }

  /** @param onWrong called for each entry that {@linkcode isWrong}, with the start of the quiet. */
  compare(nowMs: number, onWrong: (name: string, changedMs: number) => void): void {
    const record = this.#record;
    const { observer, revision } = this.#list;
    if (revision === undefined) { for (const name of this.#untrue.keys()) this.#close(name); }
    else if (revision !== this.#revision) { for (const name of record.names) this.#read(name); }
    else for (let at = this.#changes; at < record.changed.length; at++) this.#read(record.changed[at]!);
    this.#revision = revision;
    this.#changes = record.changed.length;
    for (const [name, entry] of this.#untrue) {
      const changedMs = record.changedMs(observer, name);
      entry.quietMs = nowMs - changedMs;
      if (entry.quietMs >= 0) onWrong(name, changedMs);
      if (entry.quietMs > RETURN_MS && !entry.isCounted) this.#judge(name, entry, nowMs);
    }
  }

  #read(name: string): void {
    if (name === this.#list.observer) return;
    const said = this.#list.entryOf(name);
    const harm = this.#record.entryHarm(name, said);
    const phase = this.#record.phaseOf(name)!;
    const entry = this.#untrue.get(name);
    if (harm !== undefined && entry?.phase === phase) return void Object.assign(entry, { said, harm });
    if (entry !== undefined) this.#close(name);
    if (harm === undefined) return;
    this.#untrue.set(name, { phase, said, harm, quietMs: 0, pending: undefined, isCounted: false });
  }

  #judge(name: string, entry: Untrue, nowMs: number): void {
    const record = this.#record;
    const allowedMs = record.allowedMs(name);
    if (nowMs - (this.#wrongEventMs.get(name) ?? -Infinity) <= QUIET_MS) return;
    const verdict = (harm: Harm) => ({ harm, text: `still lists ${record.describe(name, entry.said)}` });
    if (entry.quietMs > allowedMs) {
      entry.isCounted = true;
      this.#fail(name, verdict(entry.harm));
    } else if (allowedMs === QUIET_MS && record.isUndisturbed(this.#list.observer, name)) {
      entry.pending ??= verdict("entry-late");
    }
  }

  #close(name: string): void {
    const { phase, said, quietMs, pending, isCounted } = this.#untrue.get(name)!;
    this.#untrue.delete(name);
    if (isCounted) return;
    if (pending !== undefined) return this.#fail(name, pending);
    const hasReturned = phase.fate !== "running" && this.#record.fateOf(name) === "running";
    if (!hasReturned || said.claim !== "alive" || quietMs <= QUIET_MS) return;
    const text = `has not reported that ${name} was ${phase.fate} for ${Math.round(quietMs)} ms`;
    this.#fail(name, { harm: "call-missed", text });
  }
}
