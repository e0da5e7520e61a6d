/** Holds every delivery of a user event against what was sent. It knows nothing about logs or their messages. */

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

/** One process of a member: the time from a start to the next end. */
export class Life {
  /** The events that it has sent, in order. */
  readonly sent: Sent[] = [];
  /** The events that it has delivered. It has them in memory. */
  readonly held = new Set<Sent>();

  constructor(readonly member: Membership, readonly isOlder: boolean) {}
}

export interface Sent {
  readonly serial: number;
  readonly name: string;
  readonly coalesce: boolean;
  readonly sender: Life;
  readonly atMs: number;
  /** The number of members that have sent this name and payload at the same moment. */
  copies: number;
  /** True if the sender has promised that the event survives it. */
  isPromised: boolean;
  /** The coalescing events with this name that the sender had delivered before. */
  readonly after: ReadonlySet<Sent>;
}

/** A member from its join on. Restarts with a snapshot do not end it. */
export class Membership {
  /** It must get the events that are sent from this time on. */
  joinedMs = Infinity;
  /** The deliveries of each event: their number, and the time of the last one. */
  readonly delivered = new Map<Sent, { count: number; atMs: number }>();
  /** Events that may come again, because the process was killed before their delivery was on the disk. */
  readonly unsaved = new Set<Sent>();
  /** For each sender: how many of its events are delivered or passed over. */
  readonly passed = new Map<Life, number>();
  /** The coalescing events for which a handler has run, by name, in order. */
  readonly handled = new Map<string, Sent[]>();
  /** The number of events that it has passed over, by the name of their sender. */
  readonly skipped = new Map<string, number>();
  /** The number of events that it has reported as missed, by the name of their sender; "" if it did not know the name. */
  readonly #reported = new Map<string, number>();

  /** @param earliestMs it must not get events that were sent before this time. */
  constructor(readonly name: string, readonly earliestMs: number) {}

  onReported(sender: string, count: number): void {
    this.#reported.set(sender, (this.#reported.get(sender) ?? 0) + count);
  }

  /** True if its reports can cover so many events of this sender. */
  hasReported(sender: string, count: number): boolean {
    return count <= (this.#reported.get(sender) ?? 0) + (this.#reported.get("") ?? 0);
  }

  isOwed({ atMs, sender }: Sent): boolean {
    return atMs > this.joinedMs && atMs > sender.member.joinedMs;
  }
}

export class Ledger {
  readonly sent: Sent[] = [];
  readonly breaches: Breach[] = [];
  deliveries = 0;
  readonly #isOrdered: boolean;

  /** @param isOrdered false beside older members, where order and the newest event are not promised. */
  constructor(isOrdered: boolean) {
    this.#isOrdered = isOrdered;
  }

  onSent(sender: Life, name: string, coalesce: boolean, atMs: number): Sent {
    const after = new Set(coalesce ? [...sender.held].filter((other) => other.name === name) : []);
    const sent = {
      serial: this.sent.length,
      name,
      coalesce,
      sender,
      atMs,
      copies: 1,
      isPromised: false,
      after,
    };
    this.sent.push(sent);
    if (name !== TWIN_NAME) sender.sent.push(sent);
    return sent;
  }

  onDelivered(life: Life, serial: number, atMs: number): void {
    const { member } = life, sent = this.sent[serial]!;
    const count = (member.delivered.get(sent)?.count ?? 0) + 1;
    this.deliveries++;
    life.held.add(sent);
    member.delivered.set(sent, { count: Math.min(count, sent.copies), atMs });
    if (count > sent.copies && !member.unsaved.has(sent)) this.#breach("twice", member, sent);
    if (sent.atMs < member.earliestMs) this.#breach("old", member, sent);
    if (this.#isOrdered && sent.name !== TWIN_NAME) this.#checkOrder(member, sent);
  }

  /** A handler runs. It counts whether the sender has asked for coalescing, because a push/pull loses that flag. */
  onHandled({ member }: Life, serial: number): void {
    const sent = this.sent[serial]!, earlier = member.handled.get(sent.name) ?? [];
    if (!sent.coalesce || !member.isOwed(sent)) return;
    const isNewer = (other: Sent) =>
      other.after.has(sent) || other.sender === sent.sender && other.serial > serial;
    const isOutdated = earlier.some(isNewer) && !member.unsaved.has(sent);
    if (this.#isOrdered && isOutdated) this.#breach("outdated", member, sent);
    member.handled.set(sent.name, [...earlier, sent]);
  }

  /** The process was killed. @param savedMs its deliveries before this time are on the disk. */
  onKilled({ member, held }: Life, savedMs: number): void {
    for (const sent of held) if (member.delivered.get(sent)!.atMs >= savedMs) member.unsaved.add(sent);
  }

  /** What the running members lack, although they must get it. @param isAsked selects the pairs that are promised. */
  lacking(lives: readonly Life[], isAsked: (life: Life, sent: Sent) => boolean): Breach[] {
    // Nobody can fetch from an older member.
    const holders = lives.filter(({ isOlder }) => this.#isOrdered || !isOlder);
    return lives.flatMap((life) => {
      const { member } = life;
      const missing = this.sent.filter((sent) =>
        member.isOwed(sent) &&
        (member.delivered.get(sent)?.count ?? 0) < Math.min(sent.copies, this.#needed(sent, lives)) &&
        isAsked(life, sent)
      );
      const lost = missing.find((sent) => sent.isPromised || holders.some(({ held }) => held.has(sent)));
      if (lost !== undefined) return [breachOf("lost", member, lost, `, and ${missing.length - 1} more`)];
      const known = missing.filter((sent) =>
        holders.some(({ member }) => member !== sent.sender.member && member.delivered.has(sent))
      );
      return [...Map.groupBy(known, ({ sender }) => sender.member.name)]
        .filter(([name, { length }]) => !member.hasReported(name, length))
        .map(([, [first]]) => breachOf("silent", member, first!));
    });
  }

  /** Checks that all members that have the events of a name have ended on the same one. */
  checkNewest(lives: readonly Life[]): void {
    if (!this.#isOrdered) return;
    for (
      const [name, events] of Map.groupBy(this.sent.filter(({ coalesce }) => coalesce), ({ name }) => name)
    ) {
      const delivered = events.filter((sent) => lives.some(({ member }) => member.delivered.has(sent)));
      const complete = lives.filter(({ member }) =>
        delivered.every((sent) => member.isOwed(sent) && member.delivered.has(sent))
      );
      const last = new Set(complete.map(({ member }) => member.handled.get(name)?.at(-1)?.serial));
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
    const all = sent.sender.sent,
      passed = member.passed.get(sent.sender) ?? 0,
      index = all.indexOf(sent, passed);
    if (index < 0) return;
    member.passed.set(sent.sender, index + 1);
    const skipped = all.slice(passed, index).filter((other) => member.isOwed(other)).length;
    const { name } = sent.sender.member, total = (member.skipped.get(name) ?? 0) + skipped;
    member.skipped.set(name, total);
    if (skipped > 0 && !member.hasReported(name, total)) this.#breach("order", member, sent);
  }

  #breach(kind: BreachKind, member: Membership, sent: Sent): void {
    this.breaches.push(breachOf(kind, member, sent));
  }
}

/** The name of the events that two members send at the same moment, with the same payload. */
export const TWIN_NAME = "twin";

function breachOf(kind: BreachKind, member: Membership, sent: Sent, more = ""): Breach {
  const { serial, name, sender, atMs } = sent;
  return {
    kind,
    text: `at ${member.name}: event ${serial} (${name}) of ${sender.member.name} from ${
      Math.round(atMs)
    } ms${more}`,
  };
}
