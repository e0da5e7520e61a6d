/** Prints a hint when a test hangs because it awaits a member's method without advancing virtual time. */
import * as timers from "node:timers";
import type { Member } from "../library/member.ts";

/** The real timer functions, captured before a test can replace them with fakes. */
const { setTimeout, clearTimeout } = timers;

/**
 * How long to wait, in real time, before printing the hint. The hint must appear before the test times out, which takes
 * 2 s in Mocha and 5 s in Jest and Vitest.
 */
const PATIENCE_MS = 1_000;

/** A promise that reports when it is awaited. It must be a subclass, because `await` skips `then` on plain promises. */
class WatchedPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  onAwaited: () => void = () => {};

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const next = super.then(onValue, onError);
    // Calling `catch` alone does not count as awaiting, because the caller may leave the promise in the background.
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
 * Detects calls that a test awaits while virtual time is stopped. It prints a hint rather than failing the call,
 * because the test may still advance time later.
 *
 * Calls that are awaited while time is advancing are ignored. They come from the program under test, and may outlive
 * the test.
 */
export class HangHint {
  /** The calls that the test is waiting for, with their display names. Cleared when a hint is printed. */
  readonly #calls = new Map<Promise<unknown>, string>();
  /** The number of calls that are currently advancing virtual time. */
  #drivers = 0;
  #timer: ReturnType<typeof setTimeout> | undefined = undefined;

  /** Wraps the member's methods to watch the promises and streams that they return. */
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
   * @param isEndless true for a stream that applications normally read in a background loop. Such a loop is expected to
   *   wait, so it does not trigger the hint.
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
