/** What the checker knows about events, processes and members. It knows nothing about logs or their messages. */

/** The name of the events that two members send at the same moment, with the same payload. */
export const TWIN_NAME = "twin";

export interface Sent {
  readonly serial: number;
  readonly name: string;
  readonly coalesce: boolean;
  readonly sender: Life;
  readonly atMs: number;
  readonly lTime: bigint;
  /** The number of members that have sent this name and payload at the same moment. */
  copies: number;
  /** The log that has it, once a member has delivered it with its number. */
  log?: number;
  /** True if the sender has promised that the event survives it. */
  isPromised: boolean;
  /** True if it was sent in another cluster, before a merge. Nobody is owed it. */
  isForeign: boolean;
  /** When a member has last delivered it. Gossip can still carry it for a moment after that. */
  movedMs: number;
  /** The coalescing events with this name that the sender had delivered before. */
  readonly after: ReadonlySet<Sent>;
}

/** One process of a member: the time from a start to the next end. */
export class Life {
  /** The events that it has sent, in order. */
  readonly sent: Sent[] = [];
  /** The events that it has delivered. It has them in memory. */
  readonly held = new Set<Sent>();
  /** Those of them that have come without a number. Nobody can fetch them here. */
  readonly copies = new Set<Sent>();
  /** The events that it has reported as missed, and when. */
  readonly missed = new Map<Sent, number>();
  /** The number of events that it has reported as missed, less those that it has taken back. */
  open = 0;
  /** False if a wrong clock has dated the events in its file. */
  hasTrueDates = true;

  constructor(readonly member: Membership, readonly isStandard: boolean) {}
}

/** What has run on a host. It outlasts a leave, but not the loss of both files. */
export class Runs {
  /** The number of deliveries of each event, and the time of the last one. */
  readonly delivered = new Map<Sent, { count: number; atMs: number }>();
  /** How often each event may come again, because its delivery is not on the disk. */
  readonly unsaved = new Map<Sent, number>();
  /** The coalescing events for which a handler has run, by name, in order. */
  readonly handled = new Map<string, Sent[]>();

  /** Uses up one allowed repetition. @returns false if there is none. */
  repeats(sent: Sent): boolean {
    const count = this.unsaved.get(sent) ?? 0;
    if (count > 1) this.unsaved.set(sent, count - 1);
    else this.unsaved.delete(sent);
    return count > 0;
  }
}

/** A member from its join on. Restarts with its files do not end it. */
export class Membership {
  /** It must get the events that are sent from this time on. */
  joinedMs = Infinity;
  /** The events that it must not get, because the cluster was done with them when it joined. */
  readonly old = new Set<Sent>();
  /** The events that it may skip, because it has lost its positions. */
  readonly excused = new Set<Sent>();
  /** It may report and not deliver the events up to both of these times. It cannot tell that they are after its floor. */
  readonly undated: Pick<Sent, "atMs" | "lTime">[] = [];
  /** True if it cannot always tell which events are old: it has lost its positions, or a clock or the network was faulty. */
  isUnsure = false;
  /** The events whose numbers are in its memory or in its file. */
  readonly known = new Set<Sent>();
  /** The events that it has reported as missed. */
  readonly missed = new Set<Sent>();
  /** For each sender: how many of its events are delivered or passed over. */
  readonly passed = new Map<Life, number>();
  /** The number of events that it has passed over, by the name of their sender. */
  readonly skipped = new Map<string, number>();
  /** The number of events that it has reported as missed, by the name of their sender. */
  readonly #reported = new Map<string, number>();

  constructor(readonly name: string, readonly runs: Runs = new Runs()) {}

  onReported(sender: string, count: number): void {
    this.#reported.set(sender, (this.#reported.get(sender) ?? 0) + count);
  }

  /** True if its reports can cover so many events of this sender. */
  hasReported(sender: string, count: number): boolean {
    return count <= (this.#reported.get(sender) ?? 0);
  }

  isOwed(sent: Sent): boolean {
    return sent.atMs > this.joinedMs && !sent.isForeign && !this.excused.has(sent);
  }

  isUndated(sent: Sent): boolean {
    return this.undated.some(({ atMs, lTime }) => sent.atMs <= atMs && sent.lTime <= lTime);
  }

  countOf(sent: Sent): number {
    return this.runs.delivered.get(sent)?.count ?? 0;
  }
}
