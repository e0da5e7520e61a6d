/** A heap of timers ordered by deadline. Timers with the same deadline fire in the order they were armed. */
import { assert } from "./assert.ts";

/** A timer. It fires once each time it is armed. If it is armed again before it fires, only the new deadline counts. */
export class Timer {
  /** The time of `Clock.nowMs` at which the timer fires. Valid while the timer is armed and during `onTimer`. */
  deadlineMs = 0;
  /** If two timers have the same deadline, the timer with the lower `sequence` fires first. */
  sequence = 0;
  /** Position in the heap; -1 while not armed. Only {@linkcode TimerHeap} writes it. */
  heapIndex = -1;

  /**
   * @param purpose `batch` if a zero delay only serves to combine work, and not to let other work run first. The clock
   *   may then fire the timer as soon as the running code returns.
   */
  constructor(readonly onTimer: () => void, readonly purpose?: "batch") {}

  get armed(): boolean {
    return this.heapIndex >= 0;
  }
}

/**
 * Numbers the timers in the order in which they are armed. If several heaps share this counter, the numbers also show
 * which of two timers in different heaps was armed first.
 */
export class ArmingOrder {
  next = 0;
}

/** A heap of all armed timers. The timer that fires first is at the top. */
export class TimerHeap {
  readonly #heap: Timer[] = [];
  /** The deadline of each timer in `#heap`. Comparing numbers in one array is faster than reading each timer. */
  readonly #deadlines: number[] = [];
  readonly #order: ArmingOrder;

  /** @param order numbers the timers of this heap. Other heaps can use the same object. */
  constructor(order: ArmingOrder = new ArmingOrder()) {
    this.#order = order;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Returns the timer with the earliest deadline, or undefined if no timer is armed. */
  peek(): Timer | undefined {
    return this.#heap[0];
  }

  /** The deadline of the earliest timer; Infinity if no timer is armed. */
  get earliestMs(): number {
    return this.#deadlines.length === 0 ? Infinity : this.#deadlines[0]!;
  }

  /** Arms `timer`, or changes the deadline of an armed timer. */
  set(timer: Timer, deadlineMs: number): void {
    assert(deadlineMs === deadlineMs, "a timer's deadline is a number");
    timer.deadlineMs = deadlineMs;
    timer.sequence = this.#order.next++;
    if (timer.heapIndex < 0) {
      timer.heapIndex = this.#heap.length;
      this.#heap.push(timer);
      this.#deadlines.push(deadlineMs);
      this.#siftUp(timer, timer.heapIndex);
    } else this.#sift(timer, timer.heapIndex);
  }

  /** Disarms `timer`. Does nothing if the timer is not armed. */
  delete(timer: Timer): void {
    const index = timer.heapIndex;
    if (index < 0) return;
    const last = this.#heap.pop()!;
    this.#deadlines.pop();
    timer.heapIndex = -1;
    if (last !== timer) this.#sift(last, index);
  }

  /** Removes and returns the earliest timer if its deadline is at or before `nowMs`. */
  popDue(nowMs: number): Timer | undefined {
    if (this.#heap.length === 0 || this.#deadlines[0]! > nowMs) return undefined;
    const top = this.#heap[0]!;
    this.delete(top);
    return top;
  }

  /** Puts `timer` at the free position `index`, and then moves `timer` up or down until the heap is in order. */
  #sift(timer: Timer, index: number): void {
    this.#siftUp(timer, index);
    if (timer.heapIndex === index) this.#siftDown(timer, index);
  }

  #siftUp(timer: Timer, start: number): void {
    const deadlines = this.#deadlines;
    const { deadlineMs, sequence } = timer;
    let index = start;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const aboveMs = deadlines[parent]!;
      if (aboveMs < deadlineMs) break;
      if (aboveMs === deadlineMs && this.#heap[parent]!.sequence < sequence) break;
      this.#put(this.#heap[parent]!, aboveMs, index);
      index = parent;
    }
    this.#put(timer, deadlineMs, index);
  }

  #siftDown(timer: Timer, start: number): void {
    const heap = this.#heap;
    const deadlines = this.#deadlines;
    const { deadlineMs, sequence } = timer;
    let index = start;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= heap.length) break;
      let belowMs = deadlines[child]!;
      if (child + 1 < heap.length) {
        const otherMs = deadlines[child + 1]!;
        const isOtherFirst = otherMs < belowMs ||
          otherMs === belowMs && heap[child + 1]!.sequence < heap[child]!.sequence;
        if (isOtherFirst) {
          child++;
          belowMs = otherMs;
        }
      }
      if (belowMs > deadlineMs) break;
      if (belowMs === deadlineMs && heap[child]!.sequence > sequence) break;
      this.#put(heap[child]!, belowMs, index);
      index = child;
    }
    this.#put(timer, deadlineMs, index);
  }

  #put(timer: Timer, deadlineMs: number, index: number): void {
    this.#heap[index] = timer;
    this.#deadlines[index] = deadlineMs;
    timer.heapIndex = index;
  }
}
