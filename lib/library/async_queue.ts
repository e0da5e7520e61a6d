/** Passes items from callbacks to a `for await` loop in the application. */

interface Reader<T> {
  resolve(result: IteratorResult<T, undefined>): void;
  reject(error: Error): void;
}

/** An unbounded queue. Callers are responsible for limiting its size. */
export class AsyncQueue<T> implements AsyncIterableIterator<T, undefined> {
  #items: T[] = [];
  // The `next()` calls that are waiting for an item. A `for await` loop makes only one such call at a time.
  readonly #readers: Reader<T>[] = [];
  readonly #onReturn: () => void;
  #isEnded = false;
  #error: Error | undefined = undefined;

  /** @param onReturn called when the application breaks out of its `for await` loop. */
  constructor(onReturn: () => void = () => {}) {
    this.#onReturn = onReturn;
  }

  /** The number of unread items. */
  get size(): number {
    return this.#items.length;
  }

  /** The newest unread item. */
  get last(): T | undefined {
    return this.#items.at(-1);
  }

  /** True if any unread item satisfies `test`. */
  some(test: (item: T) => boolean): boolean {
    return this.#items.some(test);
  }

  push(item: T): void {
    if (this.#isEnded) return;
    const reader = this.#readers.shift();
    if (reader === undefined) this.#items.push(item);
    else reader.resolve({ done: false, value: item });
  }

  /** Discards all unread items. */
  clear(): void {
    this.#items = [];
  }

  /**
   * Ends the iteration once the queued items have been read.
   * @param error if given, the loop throws this error instead of ending normally.
   */
  end(error?: Error): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#error = error;
    for (const reader of this.#readers.splice(0)) this.next().then(reader.resolve, reader.reject);
  }

  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#items.length > 0) return Promise.resolve({ done: false, value: this.#items.shift()! });
    if (!this.#isEnded) return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
    const error = this.#error;
    this.#error = undefined;
    return error === undefined ? Promise.resolve({ done: true, value: undefined }) : Promise.reject(error);
  }

  /** Called when the application breaks out of its `for await` loop. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.clear();
    this.end();
    this.#onReturn();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
