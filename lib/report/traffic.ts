/**
 * Counts user events and queries by sender, so that `serf doctor` can report which member is flooding the cluster and
 * what it is sending.
 */
import type { Clock } from "../base/ports.ts";
import { described, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";

/** The counts cover the current window of this length, and the one before it. */
const WINDOW_MS = 60_000;
/** The minimum number of messages, across both windows, that is reported as a storm. */
const STORM_COUNT_MIN = 1_000;
/** The maximum number of senders in a window. Messages from other senders count only towards the total. */
const SENDERS_MAX = 256;
const REPORTED_SENDERS_MAX = 3;
const NAME_CHARS_MAX = 100;

const SENDER = objectOf({
  name: described(
    TEXT,
    "The name of the member; '' if it is unknown, as for the events of HashiCorp's agents.",
  ),
  count: NUMBER,
  example: described(
    TEXT,
    "The name of one of its messages: the majority name, if there is one.",
  ),
});

export const STORM = objectOf({
  kind: oneOf("events", "queries"),
  count: described(NUMBER, "How many have arrived in the last one to two minutes."),
  senders: described(listOf(SENDER), "The top three senders, busiest first."),
});
export type Storm = Of<typeof STORM>;

/** Identifies a sender by its member name or by the number of its event log. */
type SenderKey = string | number;

interface Sent {
  count: number;
  example: string;
  /** The lead of `example` over other message names, as in the Boyer-Moore majority vote algorithm. */
  lead: number;
}

interface Window {
  /** Counts the windows since the start of the monotonic clock. */
  readonly index: number;
  count: number;
  readonly senders: Map<SenderKey, Sent>;
}

/** Counts the messages of one kind. */
export class Traffic {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #kind: Storm["kind"];
  /** At most two, the newest last. */
  #windows: Window[] = [];

  constructor(clock: Pick<Clock, "nowMs">, kind: Storm["kind"]) {
    this.#clock = clock;
    this.#kind = kind;
  }

  add(sender: SenderKey, name: string): void {
    const index = this.#index();
    let window = this.#windows.at(-1);
    if (window?.index !== index) {
      window = { index, count: 0, senders: new Map() };
      this.#windows = [...this.#windows.slice(-1), window];
    }
    window.count++;
    let sent = window.senders.get(sender);
    if (sent === undefined) {
      if (window.senders.size >= SENDERS_MAX) return;
      sent = { count: 0, example: name, lead: 0 };
      window.senders.set(sender, sent);
    }
    if (sent.lead === 0) sent.example = name;
    sent.lead += sent.example === name ? 1 : -1;
    sent.count++;
  }

  /**
   * @param nameOf returns the name of the member that owns an event log.
   * @returns undefined if too few messages arrived to count as a storm.
   */
  storm(nameOf: (log: number) => string): Storm | undefined {
    const windows = this.#windows.filter(({ index }) => index >= this.#index() - 1);
    const count = sumOf(windows);
    if (count < STORM_COUNT_MIN) return undefined;
    const byName = Map.groupBy(
      windows.flatMap(({ senders }) => [...senders]),
      ([key]) => typeof key === "number" ? nameOf(key) : key,
    );
    const senders = Array.from(byName, ([name, entries]) => {
      const parts = entries.map(([, sent]) => sent).sort((a, b) => b.count - a.count);
      return { name, count: sumOf(parts), example: parts[0]!.example.slice(0, NAME_CHARS_MAX) };
    });
    return {
      kind: this.#kind,
      count,
      senders: senders.sort((a, b) => b.count - a.count).slice(0, REPORTED_SENDERS_MAX),
    };
  }

  #index(): number {
    return Math.floor(this.#clock.nowMs() / WINDOW_MS);
  }
}

function sumOf(parts: readonly { readonly count: number }[]): number {
  return parts.reduce((sum, { count }) => sum + count, 0);
}
