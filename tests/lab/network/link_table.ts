/**
 * The faults of all simulated network links, and counters of their packets. Each direction is a separate link. A thread
 * forwards the packets. It shares the table's memory with the test, so changes take effect with the next packet.
 */

/** The faults of a simulated network link. Ratios are between 0 and 1. */
export interface LinkConditions {
  /** Share of lost packets; 1 cuts the link. */
  readonly lossRatio: number;
  /** Share of packets that arrive twice. */
  readonly duplicateRatio: number;
  /** Minimum delay of a packet. */
  readonly delayMs: number;
  /** Maximum of an additional random delay, which lets packets overtake each other. */
  readonly jitterMs: number;
}

/** Numbers of packets on a simulated network link. */
export interface LinkCounters {
  readonly forwarded: number;
  readonly lost: number;
  readonly duplicated: number;
  readonly delayed: number;
  /** Packets that have overtaken an older packet of the same link. */
  readonly overtaken: number;
}

export const PERFECT: LinkConditions = { lossRatio: 0, duplicateRatio: 0, delayMs: 0, jitterMs: 0 };

/** The table stores ratios in millionths and times in microseconds. */
const MILLION = 1_000_000;
const CONDITION_FIELDS = ["lossRatio", "duplicateRatio", "delayMs", "jitterMs"] as const;
const COUNTER_FIELDS = ["forwarded", "lost", "duplicated", "delayed", "overtaken"] as const;
const FIELDS = CONDITION_FIELDS.length + COUNTER_FIELDS.length;
const UNITS = { lossRatio: MILLION, duplicateRatio: MILLION, delayMs: 1000, jitterMs: 1000 } as const;
/** The index at which the data of the links begins. Element 0 says whether {@linkcode LinkTable.stop} was called. */
const HEADER = 1;

export class LinkTable {
  readonly #cells: Int32Array;

  /** @param memory the memory of a table that {@linkcode LinkTable.allocate} created for the same number of hosts. */
  constructor(readonly hosts: number, readonly memory: SharedArrayBuffer) {
    this.#cells = new Int32Array(memory);
  }

  /** Allocates a table in which all links are without faults. */
  static allocate(hosts: number): LinkTable {
    return new LinkTable(hosts, new SharedArrayBuffer(4 * (HEADER + hosts * hosts * FIELDS)));
  }

  get isStopped(): boolean {
    return Atomics.load(this.#cells, 0) !== 0;
  }

  /** Stops the thread that forwards the packets. */
  stop(): void {
    Atomics.store(this.#cells, 0, 1);
  }

  set(from: number, to: number, conditions: LinkConditions): void {
    const base = this.#base(from, to);
    CONDITION_FIELDS.forEach((field, i) => {
      Atomics.store(this.#cells, base + i, Math.round(conditions[field] * UNITS[field]));
    });
  }

  condition(from: number, to: number, field: keyof LinkConditions): number {
    return Atomics.load(this.#cells, this.#base(from, to) + CONDITION_FIELDS.indexOf(field)) / UNITS[field];
  }

  count(from: number, to: number, field: keyof LinkCounters): void {
    Atomics.add(
      this.#cells,
      this.#base(from, to) + CONDITION_FIELDS.length + COUNTER_FIELDS.indexOf(field),
      1,
    );
  }

  counters(from: number, to: number): LinkCounters {
    const base = this.#base(from, to) + CONDITION_FIELDS.length;
    const counters = Object.fromEntries(COUNTER_FIELDS.map((field, i) => [
      field,
      Atomics.load(this.#cells, base + i),
    ]));
    return counters as unknown as LinkCounters;
  }

  #base(from: number, to: number): number {
    return HEADER + (from * this.hosts + to) * FIELDS;
  }
}
