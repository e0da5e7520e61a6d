/** Checks each delivery and report of a user event against what was sent, and against docs/reference/event-rules.md. */
import type { EventGap } from "../../../lib/serf/event_log/gap_reports.ts";
import { type Life, type Membership, type Sent, TWIN_NAME } from "./membership.ts";

const HOUR_MS = 3_600_000;
/** Members keep events for an hour and their numbers for 72 h, and both for the last 512 Lamport times. */
const KEPT_MS = HOUR_MS;
const KNOWN_MS = 72 * HOUR_MS;
const RING_TIMES = 512n;
/** With true clocks, an event is newer than those that were sent at least this much earlier. */
const STAMP_MS = 1_000;

/** The kinds of breaches of the promise about user events. */
export type BreachKind =
  | "twice"
  | "order"
  | "outdated"
  | "disagreement"
  | "lost"
  | "silent"
  | "old"
  | "false gap"
  | "noise";

export interface Breach {
  readonly kind: BreachKind;
  readonly text: string;
}

export class Ledger {
  readonly sent: Sent[] = [];
  readonly breaches: Breach[] = [];
  deliveries = 0;
  reported = 0;
  /** False after the wall clock of a host has been wrong. */
  hasTrueClocks = true;
  readonly #isOrdered: boolean;

  /**
   * @param isOrdered false beside standard members, where order, the newest event and exact reports are not promised.
   */
  constructor(isOrdered: boolean) {
    this.#isOrdered = isOrdered;
  }

  onSent(sender: Life, facts: Pick<Sent, "name" | "coalesce" | "atMs" | "lTime">): Sent {
    const { name, coalesce, atMs } = facts;
    const after = new Set(coalesce ? [...sender.held].filter((other) => other.name === name) : []);
    const flags = { isPromised: false, isForeign: false };
    const sent = { ...facts, ...flags, serial: this.sent.length, sender, copies: 1, movedMs: atMs, after };
    this.sent.push(sent);
    if (name !== TWIN_NAME) sender.sent.push(sent);
    return sent;
  }

  /**
   * Forbids `member` the events that are no longer in flight.
   * @param lives those of the running members.
   * @param gossipMs gossip can still carry the events that a member has delivered since this time.
   */
  onNewcomer(member: Membership, lives: readonly Life[], gossipMs: number): void {
    const others = lives.map((life) => life.member).filter((other) => other !== member);
    for (const sent of this.sent) {
      const isLacked = others.some((other) => !other.old.has(sent) && other.countOf(sent) < sent.copies);
      if (!isLacked && sent.movedMs < gossipMs) member.old.add(sent);
    }
  }

  onDelivered(life: Life, serial: number, atMs: number, log: number | undefined): void {
    const { member } = life;
    const sent = this.sent[serial]!;
    const count = member.countOf(sent) + 1;
    this.deliveries++;
    sent.movedMs = atMs;
    life.held.add(sent);
    (log === undefined ? life.copies : member.known).add(sent);
    if (log !== undefined) sent.log = log;
    member.runs.delivered.set(sent, { count: Math.min(count, sent.copies), atMs });
    if (count > sent.copies && !member.runs.repeats(sent)) this.#breach("twice", member, sent);
    else if (member.old.has(sent)) this.#breach("old", member, sent);
    if (this.#isOrdered && sent.name !== TWIN_NAME) this.#checkOrder(member, sent);
  }

  /** A handler runs. It counts whether the sender has asked for coalescing, because a push/pull can lose that flag. */
  onHandled({ member }: Life, serial: number): void {
    const sent = this.sent[serial]!;
    const earlier = member.runs.handled.get(sent.name) ?? [];
    if (!sent.coalesce) return;
    const isNewer = (other: Sent) =>
      other.after.has(sent) || other.sender === sent.sender && other.serial > serial ||
      this.hasTrueClocks && other.atMs > sent.atMs + STAMP_MS;
    if (this.#isOrdered && earlier.some(isNewer)) this.#breach("outdated", member, sent);
    member.runs.handled.set(sent.name, [...earlier, sent]);
  }

  /**
   * A member reports missed events. Each must be one that it lacks and has not reported yet. A member that cannot ask
   * whether events were sent before its join reports them too, and must take that back later.
   */
  onReported(life: Life, sender: string, { log, count }: EventGap, nowMs: number): void {
    const { member } = life;
    this.reported += count;
    member.onReported(sender, count);
    const mayBe = (sent: Sent) => sent.sender.member.name === sender || sent.copies > 1;
    const all = this.sent.filter(mayBe);
    const old = all.filter((sent) => !member.isOwed(sent));
    const isLacked = (sent: Sent) => member.countOf(sent) < sent.copies || member.runs.unsaved.has(sent);
    const fresh = all.filter((sent) => isLacked(sent) && !member.old.has(sent) && !member.missed.has(sent));
    fresh.sort((a, b) => Number(b.log === log) - Number(a.log === log));
    for (const sent of fresh.slice(0, count).filter(({ copies }) => copies === 1)) {
      member.missed.add(sent);
      life.missed.set(sent, nowMs);
    }
    const excess = Math.max(0, count - fresh.length);
    if (excess > old.length) this.#falseGap(member, excess);
    life.open += count;
  }

  /** A member says that reported events have arrived, or were sent before its join. */
  onLate(life: Life, count: number): void {
    life.open -= count;
  }

  /** Makes it no breach to repeat the deliveries and reports for which `isLost` is true. */
  onUnsaved(life: Life, isLost: (sent: Sent, atMs: number) => boolean): void {
    const { member: { runs, known, missed } } = life;
    for (const [sent, { atMs }] of runs.delivered) {
      if (!isLost(sent, atMs)) continue;
      runs.unsaved.set(sent, sent.copies);
      known.delete(sent);
    }
    for (const sent of missed) if (isLost(sent, life.missed.get(sent) ?? 0)) missed.delete(sent);
    for (const [name, events] of runs.handled) {
      runs.handled.set(name, events.filter((sent) => !runs.unsaved.has(sent)));
    }
  }

  /** Checks that a process has taken back its reports of events from before its join. */
  checkDoubts({ member, open }: Life): void {
    const lacked = this.sent.filter((sent) => !member.old.has(sent))
      .reduce(
        (sum, sent) => sum + sent.copies - (member.runs.unsaved.has(sent) ? 0 : member.countOf(sent)),
        0,
      );
    if (open > lacked && !member.isUnsure) this.#falseGap(member, open - lacked);
  }

  /** What the running members lack, although they must get it. @param isAsked selects the pairs that are promised. */
  lacking(lives: readonly Life[], nowMs: number, isAsked: (life: Life, sent: Sent) => boolean): Breach[] {
    // Nobody can fetch from a standard member.
    const holders = lives.filter(({ isStandard }) => this.#isOrdered || !isStandard);
    const time = this.sent.reduce((time, { lTime }) => lTime > time ? lTime : time, 0n);
    const isWithin = (sent: Sent, ms: number) => nowMs - sent.atMs < ms || time - sent.lTime < RING_TIMES;
    const isHeld = (sent: Sent) =>
      isWithin(sent, KEPT_MS) &&
      holders.some(({ held, copies }) => held.has(sent) && (this.#isOrdered || !copies.has(sent)));
    return lives.flatMap((life) => {
      const { member } = life;
      const missing = this.sent.filter((sent) =>
        member.isOwed(sent) && member.countOf(sent) < this.#needed(sent, lives) && isAsked(life, sent)
      );
      const lost = missing.find((sent) => !member.isUndated(sent) && (sent.isPromised || isHeld(sent)));
      if (lost !== undefined) return [breachOf("lost", member, lost, `, and ${missing.length - 1} more`)];
      // No report is promised if the sender has ended before another member had the event.
      const isKnown = (sent: Sent) =>
        holders.some((holder) =>
          holder.member.known.has(sent) && (holder.hasTrueDates || holder.held.has(sent)) &&
          (holder === sent.sender || holder.member.name !== sent.sender.member.name)
        );
      const known = missing.filter((sent) => isWithin(sent, KNOWN_MS) && sent.copies === 1 && isKnown(sent));
      return [...Map.groupBy(known, ({ sender }) => sender.member.name)]
        .filter(([name, { length }]) => !member.hasReported(name, length))
        .map(([, [first]]) => breachOf("silent", member, first!));
    });
  }

  /** Checks that all members that have the events of a name have ended on the same one. */
  checkNewest(lives: readonly Life[]): void {
    if (!this.#isOrdered) return;
    const coalescing = this.sent.filter(({ coalesce }) => coalesce);
    for (const [name, events] of Map.groupBy(coalescing, ({ name }) => name)) {
      const delivered = events.filter((sent) => lives.some(({ member }) => member.countOf(sent) > 0));
      const complete = lives.filter(({ member }) =>
        delivered.every((sent) => member.known.has(sent) && !member.excused.has(sent))
      );
      const last = new Set(complete.map(({ member }) => member.runs.handled.get(name)?.at(-1)?.serial));
      if (last.size > 1) {
        this.breaches.push({ kind: "disagreement", text: `${name} ends on ${[...last].join(", ")}` });
      }
    }
  }

  /** Two equal events are both needed if both senders survive. */
  #needed(sent: Sent, lives: readonly Life[]): number {
    return sent.copies === 1 || sent.isPromised
      ? sent.copies
      : Number(lives.some(({ held }) => held.has(sent)));
  }

  /** An event may overtake others of its sender only after they were reported as missed. */
  #checkOrder(member: Membership, sent: Sent): void {
    const all = sent.sender.sent;
    const passed = member.passed.get(sent.sender) ?? 0;
    const index = all.indexOf(sent, passed);
    if (index < 0) return;
    member.passed.set(sent.sender, index + 1);
    // After a day without an event, a sender begins a new log.
    const isRecent = (other: Sent) => sent.atMs - other.atMs < 24 * HOUR_MS;
    const skipped =
      all.slice(passed, index).filter((other) => member.isOwed(other) && isRecent(other)).length;
    const { name } = sent.sender.member;
    const total = (member.skipped.get(name) ?? 0) + skipped;
    member.skipped.set(name, total);
    if (skipped > 0 && !member.hasReported(name, total)) this.#breach("order", member, sent);
  }

  /** An event that a standard member has passed on has lost its number, so its delivery closes no gap. */
  #falseGap({ name }: Membership, count: number): void {
    if (this.#isOrdered) this.breaches.push({ kind: "false gap", text: `at ${name}: ${count} too many` });
  }

  #breach(kind: BreachKind, member: Membership, sent: Sent): void {
    this.breaches.push(breachOf(kind, member, sent));
  }
}

function breachOf(kind: BreachKind, member: Membership, sent: Sent, more = ""): Breach {
  const { serial, name, sender, atMs } = sent;
  const event = `event ${serial} (${name}) of ${sender.member.name} from ${Math.round(atMs)} ms`;
  return { kind, text: `at ${member.name}: ${event}${more}` };
}
