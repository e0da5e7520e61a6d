/** Prints a hint when a test hangs because it awaits a member's method without advancing virtual time. */
import * as timers from "node:timers";
import type { Member } from "../library/member.ts";

/** The real timer functions, captured before a test can replace them with fakes. */
const { setTimeout, clearTimeout } = timers;

/**
 * Real-time delay before the hint is printed. Must be shorter than the default test timeout: 2 s in Mocha, and 5 s in
 * Jest and Vitest.
 */
const PATIENCE_MS = 1_000;

/**
 * A promise that calls `onAwaited` when it is awaited. A subclass is needed because `await` ignores an overridden
 * `then` method on a plain promise.
 */
class WatchedPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  onAwaited: () => void = () => {};

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const next = super.then(onValue, onError);
    // `catch()` does not count as awaiting, because it is also used on fire-and-forget promises.
    if (!onValue) return watched(next, this.onAwaited);
    this.onAwaited();
    return next;
  }
}

function watched<T>(promise: Promise<T>, onAwaited: () => void): Promise<T> {
  const result = new WatchedPromise<T>((resolve, reject) => promise.then(resolve, reject));
  // Make the property non-enumerable, so that it does not affect equality checks or appear in logs.
  return Object.defineProperty(result, "onAwaited", { value: onAwaited, enumerable: false });
}

/**
 * Prints a hint when a test awaits a member's method while virtual time is stopped. This is not treated as an error,
 * because the test may still advance time later.
 *
 * An `await` that starts while time is advancing never triggers the hint. Such an `await` belongs to the program under
 * test, and may still be pending when the test ends.
 */
export class HangHint {
  /** Maps each promise that the test is awaiting to a description of the call. Cleared when a hint is printed. */
  readonly #calls = new Map<Promise<unknown>, string>();
  /** The number of calls that are currently advancing virtual time. */
  #drivers = 0;
  #timer: ReturnType<typeof setTimeout> | undefined = undefined;

  /** Wraps the member's methods to detect when a test waits on a returned promise or stream. */
  watch(member: Member): Member {
    const methods = Object.getPrototypeOf(member);
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(methods))) {
      if (typeof value !== "function" || name === "constructor") continue;
      const call = `${name}() of the member ${member.name}`;
      replace(member, name, (...args) => {
        const result = methods[name].apply(member, args);
        if (result instanceof Promise) return this.#watchPromise(result, call);
        if (typeof result?.next === "function") this.#watchStream(result, call, name === "events");
        return result;
      });
    }
    return member;
  }

  /** Runs `work`, a function that advances virtual time. No hint is printed while it runs. */
  async whileTimePasses<T>(work: () => Promise<T>): Promise<T> {
    this.#drivers++;
    this.#update();
    try {
      return await work();
    } finally {
      this.#drivers--;
      this.#update();
    }
  }

  /**
   * Wraps the stream's `next` method so that a hanging read triggers the hint.
   * @param isEndless true to exempt `for await` loops. Use this for streams that are normally read in the background,
   *   where waiting is expected.
   */
  #watchStream(stream: AsyncIterableIterator<unknown>, call: string, isEndless: boolean): void {
    const next: () => Promise<unknown> = stream.next.bind(stream);
    replace(stream, "next", () => this.#watchPromise(next(), call));
    if (isEndless) replace(stream, Symbol.asyncIterator, () => replace(stream, "next", next));
  }

  #watchPromise<T>(promise: Promise<T>, call: string): Promise<T> {
    return watched(promise, () => {
      if (this.#drivers > 0) return;
      this.#calls.set(promise, call);
      this.#update();
      const onEnd = () => this.#calls.delete(promise) && this.#update();
      promise.then(onEnd, onEnd);
    });
  }

  #update(): void {
    if (this.#drivers === 0 && this.#calls.size > 0) {
      this.#timer ??= setTimeout(() => this.#print(), PATIENCE_MS);
    } else if (this.#timer !== undefined) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    }
  }

  #print(): void {
    const [call] = this.#calls.values();
    this.#calls.clear();
    this.#timer = undefined;
    console.error(
      `TestNetwork: ${call} waits, but virtual time stands still. Give the promise to network.until(), and await that`,
    );
  }
}

/** Overrides a method on a single object, without changing its class. */
function replace<T extends object>(object: T, key: PropertyKey, value: (...args: unknown[]) => unknown): T {
  return Object.defineProperty(object, key, { value, configurable: true, writable: true });
}
