/**
 * Stores the round-trip times and problems that this node has observed for each member. `serf status` and `serf doctor`
 * display this data.
 *
 * Timestamps are whole milliseconds on the monotonic clock. Using integers saves memory, because V8 stores small
 * integers without allocating an object.
 */
import { type Address, ipText } from "../base/address.ts";
import type { MemberObserver, MemberStatusName, RefusalReason } from "../base/member_observer.ts";
import { setNewest } from "../base/newest_entries.ts";
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import { median } from "../base/median.ts";
import type { Writable } from "../base/writable.ts";
import { Leavers } from "./leavers.ts";
import { PingLog } from "./ping_log.ts";
import type {
  Accuser,
  MemberReport,
  NameConflict,
  PingReport,
  Refusal,
  UndecryptableSender,
} from "./report.ts";
import { Traffic } from "./traffic.ts";

const ACCUSERS_MAX = 4;
const SENDERS_MAX = 16;
const CONFLICTS_MAX = 16;
const RETURNS_MAX = 16;
/** The sample size for the median. Scanning every member of a large cluster would delay the agent's acks. */
const TYPICAL_MEMBERS_MAX = 32;
/** The value of a time field if its event has never happened. */
const NEVER = -1;

/** The fields of a {@linkcode MemberReport} that come from the history. */
export type MemberPast = Omit<MemberReport, "name" | "address" | "status" | "tags" | "protocol">;

/** Counts the cluster's copies of each service that a departing member runs, including that member's copies. */
export type CopyCounter = (leaver: string) => MemberReport["copiesAtLeave"];

class MemberRecord {
  status: MemberStatusName = "none";
  statusMs = NEVER;
  heardMs = NEVER;
  /** Round-trip times are in microseconds, so that they can be stored as whole numbers. */
  roundTripUs = NEVER;
  roundTripMaxUs = NEVER;
  /** The version of the member's agent. Undefined before this node asks for it; "" if the member does not send it. */
  version: string | undefined = undefined;
  /** Undefined before the first problem. */
  problems: Problems | undefined = undefined;

  get isUnasked(): boolean {
    return this.status === "alive" && this.version === undefined;
  }
}

class Problems {
  seenFrom = "";
  failures = 0;
  returns = 0;
  /** The newest first. At most RETURNS_MAX entries. */
  returnsMs: readonly number[] = [];
  refutations = 0;
  udpFailedMs = NEVER;
  tcpFailedMs = NEVER;
  tcpError = "";
  /**
   * The members that suspected this member, newest first. Here, `atMs` is monotonic time. At most ACCUSERS_MAX entries.
   */
  accusers: readonly Accuser[] = [];
}

const NO_RECORD = new MemberRecord();
const NO_PROBLEMS = new Problems();

export class MemberHistory implements MemberObserver {
  /** The counts of user events and queries, by sender. */
  readonly events: Traffic;
  readonly queries: Traffic;
  /** Set once the member list exists. */
  countCopies: CopyCounter = () => undefined;
  readonly #clock: Clock;
  // At most one entry for each member in the member list.
  readonly #records = new Map<string, MemberRecord>();
  /**
   * The last SENDERS_MAX senders of undecryptable packets, keyed by host, most recent last. Here and in the next field,
   * `atMs` is monotonic time.
   */
  readonly #undecryptable = new Map<string, UndecryptableSender>();
  /** Names that two hosts use, the newest last. At most CONFLICTS_MAX entries; the oldest is removed first. */
  readonly #conflicts = new Map<string, NameConflict>();
  /** Newest last, at most SENDERS_MAX entries. `atMs` is monotonic time. */
  readonly #refusals = new Map<string, Refusal>();
  /** The first TYPICAL_MEMBERS_MAX members with a round-trip time. A member that is gone makes room for another. */
  readonly #measured = new Set<MemberRecord>();
  readonly #leavers = new Leavers();
  readonly #pings = new PingLog();
  readonly #onConflict: (conflict: NameConflict) => void;

  /** @param onConflict called for each report that two hosts use one name. */
  constructor(clock: Clock, onConflict: (conflict: NameConflict) => void = () => {}) {
    this.events = new Traffic(clock, "events");
    this.queries = new Traffic(clock, "queries");
    this.#clock = clock;
    this.#onConflict = onConflict;
  }

  onStatus(member: string, status: MemberStatusName): void {
    const record = this.#records.get(member) ?? new MemberRecord();
    this.#records.set(member, record);
    if (status === "alive") record.version = undefined;
    if (status === "failed" || status === "left") {
      this.#pings.forget(member);
      this.#measured.delete(record);
    }
    if (status === "failed") problemsOf(record).failures++;
    else if (status === "alive" && record.status === "failed") {
      const problems = problemsOf(record);
      problems.returns++;
      problems.returnsMs = [this.#nowMs(), ...problems.returnsMs].slice(0, RETURNS_MAX);
    }
    this.#leavers.onReturn(member);
    if (status === "left") this.#leavers.onLeave(member, this.countCopies(member));
    record.status = status;
    record.statusMs = this.#nowMs();
  }

  onErased(member: string): void {
    this.#measured.delete(this.#records.get(member) ?? NO_RECORD);
    this.#records.delete(member);
    this.#leavers.forget(member);
  }

  onPing(member: string, from: Address, isAdvertised: boolean): void {
    // This ping was readable, so the earlier problem with its sender's key, label or network is probably solved.
    this.#undecryptable.delete(from.host);
    for (const [id, { host, member }] of this.#refusals) {
      if (member === "" && host === from.host) this.#refusals.delete(id);
    }
    const record = this.#records.get(member);
    if (record === undefined) return;
    record.heardMs = this.#nowMs();
    if (!isAdvertised) problemsOf(record).seenFrom = from.toString();
    else if (record.problems?.seenFrom) {
      record.problems.seenFrom = "";
      // The member's address was corrected. Forget its recoveries, which were due to the wrong address, not restarts.
      record.problems.returnsMs = [];
    }
  }

  onRoundTrip(member: string, roundTripMs: number): void {
    const record = this.#records.get(member);
    if (record === undefined) return;
    this.#pings.add({ to: member, atMs: this.#nowMs(), isLost: false });
    if (this.#measured.size < TYPICAL_MEMBERS_MAX) this.#measured.add(record);
    record.roundTripUs = Math.round(roundTripMs * 1_000);
    record.roundTripMaxUs = Math.max(record.roundTripMaxUs, record.roundTripUs);
  }

  onPingLost(member: string): void {
    if (this.#records.has(member)) this.#pings.add({ to: member, atMs: this.#nowMs(), isLost: true });
  }

  onUdpFailure(member: string): void {
    const record = this.#records.get(member);
    if (record !== undefined) problemsOf(record).udpFailedMs = this.#nowMs();
  }

  onTcpFailure(member: string, error: string): void {
    const record = this.#records.get(member);
    if (record === undefined) return;
    const problems = problemsOf(record);
    problems.tcpFailedMs = this.#nowMs();
    problems.tcpError = error;
  }

  onSuspicion(member: string, accuser: string): void {
    const record = this.#records.get(member);
    if (record === undefined) return;
    const problems = problemsOf(record);
    const earlier = problems.accusers.filter(({ name }) => name !== accuser).slice(0, ACCUSERS_MAX - 1);
    problems.accusers = [{ name: accuser, atMs: this.#nowMs() }, ...earlier];
  }

  onRefutation(member: string): void {
    const record = this.#records.get(member);
    if (record !== undefined) problemsOf(record).refutations++;
  }

  onUndecryptable(from: Address, isUnencrypted: boolean): void {
    const known = this.#undecryptable.get(from.host);
    const sender: UndecryptableSender = {
      address: from.toString(),
      // This flag is sticky, because the sender's later packets can look encrypted even though they are not.
      isUnencrypted: isUnencrypted || known?.isUnencrypted === true,
      packets: 1 + (known?.packets ?? 0),
      atMs: this.#nowMs(),
    };
    setNewest(this.#undecryptable, from.host, sender, SENDERS_MAX);
  }

  onRefusal(reason: RefusalReason, ip: Uint8Array, member: string): void {
    const host = ipText(ip);
    const id = `${reason} ${host} ${member}`;
    const count = 1 + (this.#refusals.get(id)?.count ?? 0);
    setNewest(this.#refusals, id, { reason, host, member, count, atMs: this.#nowMs() }, SENDERS_MAX);
  }

  onNameConflict(name: string, known: Address, other: Address): void {
    const conflict: NameConflict = {
      name,
      addresses: [known.toString(), other.toString()],
      atMs: this.#nowMs(),
    };
    setNewest(this.#conflicts, name, conflict, CONFLICTS_MAX);
    this.#onConflict(conflict);
  }

  /** The alive members that were not yet asked for the version of their agent. */
  *unasked(): Generator<string> {
    for (const [name, record] of this.#records) if (record.isUnasked) yield name;
  }

  isUnasked(member: string): boolean {
    return this.#records.get(member)?.isUnasked === true;
  }

  /**
   * Stores the version of a member's agent.
   * @param version "" if the agent did not send its version. In this case, a version that is already known is kept.
   */
  setVersion(member: string, version: string): void {
    const record = this.#records.get(member);
    if (record !== undefined) record.version = version || (record.version ?? "");
  }

  /**
   * Marks a member as not asked, because its agent could not answer. {@linkcode unasked} then returns this member after
   * all others. Has no effect if the version is already known.
   */
  askLater(member: string): void {
    const record = this.#records.get(member);
    if (record?.version !== "") return;
    record.version = undefined;
    this.#records.delete(member);
    this.#records.set(member, record);
  }

  /** Returns the history of a member; default values for an unknown member. */
  of(member: string): MemberPast {
    const record = this.#records.get(member) ?? NO_RECORD;
    const problems = record.problems ?? NO_PROBLEMS;
    const { seenFrom, failures, returns, returnsMs, refutations, accusers, tcpError } = problems;
    const copiesAtLeave = this.#leavers.countsOf(member);
    // Spreading the optional fields would be much slower, and this runs for every member of a report.
    const past: Writable<MemberPast> = {
      seenFrom,
      statusAtMs: this.#wallMsAt(record.statusMs),
      version: record.version ?? "",
      failures,
      returns,
      refutations,
      accusers: accusers.map(({ name, atMs }) => ({ name, atMs: this.#wallMsAt(atMs) })),
      heardAtMs: this.#wallMsAt(record.heardMs),
      udpFailedAtMs: this.#wallMsAt(problems.udpFailedMs),
      tcpFailedAtMs: this.#wallMsAt(problems.tcpFailedMs),
      tcpError,
    };
    if (returnsMs.length > 0) past.returnedAtMs = returnsMs.map((atMs) => this.#wallMsAt(atMs));
    if (record.roundTripUs !== NEVER) {
      past.roundTripMs = record.roundTripUs / 1_000;
      past.roundTripMaxMs = record.roundTripMaxUs / 1_000;
    }
    if (copiesAtLeave !== undefined) past.copiesAtLeave = copiesAtLeave;
    return past;
  }

  /** The counters may change later. */
  countsOf(member: string): Pick<MemberPast, "failures" | "returns" | "refutations"> {
    return this.#records.get(member)?.problems ?? NO_PROBLEMS;
  }

  /** When the member's status last changed, in milliseconds since the Unix epoch. */
  statusAtMs(member: string): number {
    return this.#wallMsAt((this.#records.get(member) ?? NO_RECORD).statusMs);
  }

  /** The median of the last round-trip times to some alive members, in milliseconds; 0 if none is known. */
  get typicalRoundTripMs(): number {
    const alive = [...this.#measured].filter(({ status }) => status === "alive");
    return median(alive.map(({ roundTripUs }) => roundTripUs)) / 1_000;
  }

  /** The senders of undecryptable packets, newest first. */
  get undecryptable(): UndecryptableSender[] {
    return this.#newestFirst(this.#undecryptable);
  }

  /** The newest first. */
  get refusals(): Refusal[] {
    return this.#newestFirst(this.#refusals);
  }

  /** Names that two hosts use, the newest first. */
  get nameConflicts(): NameConflict[] {
    return this.#newestFirst(this.#conflicts);
  }

  /** The pings from the last few minutes, grouped by member. */
  get pings(): PingReport[] {
    return this.#pings.reports(this.#nowMs());
  }

  #newestFirst<T extends { readonly atMs: number }>(entries: ReadonlyMap<string, T>): T[] {
    return Array.from(entries.values(), (entry) => ({ ...entry, atMs: this.#wallMsAt(entry.atMs) }))
      .reverse();
  }

  #nowMs(): number {
    return Math.round(this.#clock.nowMs());
  }

  /** Converts a monotonic time to milliseconds since the Unix epoch. {@linkcode NEVER} becomes 0. */
  #wallMsAt(ms: number): number {
    return ms === NEVER ? 0 : wallMsAt(this.#clock, ms);
  }
}

function problemsOf(record: MemberRecord): Problems {
  record.problems ??= new Problems();
  return record.problems;
}
