/** The times at which something was true, such as "web1 is in DNS". All times are virtual, in milliseconds. */

interface Span {
  readonly fromMs: number;
  /** Infinity while it lasts. */
  untilMs: number;
}

export class Spans {
  readonly #spans: Span[] = [];

  get isOn(): boolean {
    return this.#spans.at(-1)?.untilMs === Infinity;
  }

  /** The times of all changes, in their order. */
  get changesMs(): number[] {
    return this.#spans.flatMap(({ fromMs, untilMs }) => untilMs === Infinity ? fromMs : [fromMs, untilMs]);
  }

  /** @returns true if that is a change. */
  set(isOn: boolean, nowMs: number): boolean {
    if (isOn === this.isOn) return false;
    if (isOn) this.#spans.push({ fromMs: nowMs, untilMs: Infinity });
    else this.#spans.at(-1)!.untilMs = nowMs;
    return true;
  }

  at(ms: number): boolean {
    return this.#spans.some(({ fromMs, untilMs }) => fromMs <= ms && ms < untilMs);
  }

  /** True if it was true at some moment of this period. */
  ever(beginMs: number, endMs: number): boolean {
    return this.#spans.some(({ fromMs, untilMs }) => fromMs <= endMs && beginMs <= untilMs);
  }

  always(beginMs: number, endMs: number): boolean {
    return this.#spans.some(({ fromMs, untilMs }) => fromMs <= beginMs && endMs < untilMs);
  }

  /** For how much of this period it was true. */
  totalMs(beginMs: number, endMs: number): number {
    const overlapMs = ({ fromMs, untilMs }: Span) => Math.min(untilMs, endMs) - Math.max(fromMs, beginMs);
    return this.#spans.reduce((sum, span) => sum + Math.max(0, overlapMs(span)), 0);
  }

  /** The last moment in this period at which it became false. */
  lastEnd(beginMs: number, endMs: number): number | undefined {
    return this.#spans.findLast(({ untilMs }) => beginMs <= untilMs && untilMs <= endMs)?.untilMs;
  }
}
