/** Prints a hint when a test hangs because it awaits a member's method without advancing virtual time. */
import * as timers from "node:timers";
import type { Member } from "../library/member.ts";

/** The real timer functions, captured before a test can replace them with fakes. */
const { setTimeout, clearTimeout } = timers;

/** The real-time delay before the hint is printed. Tests time out after 2 s (Mocha) or 5 s (Jest, Vitest). */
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
    // After `catch`, the caller can still leave the call in the background.
    if (!onValue) return watched(next, this.onAwaited);
    this.onAwaited();
    return next;
  }
}

function watched<T>(promise: Promise<T>, onAwaited: () => void): Promise<T> {
  const result = new WatchedPromise<T>((resolve, reject) => promise.then(resolve, reject));
  // Not enumerable, so that a comparison or a log does not show it.
  return Object.defineProperty(result, "onAwaited", { value: onAwaited, enumerable: false });
}

/**
 * Prints a hint rather than failing the call, because the test may still advance time after doing some real work. Only
 * calls awaited while time is stopped are tracked. Other calls belong to the program under test, and may outlive the
 * test.
 */
export class HangHint {
  /** The names of pending awaited calls that have not triggered a hint yet. */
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

  /** Runs `work`, which advances virtual time. */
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
   * @param isEndless true if applications normally iterate over the stream in the background, so a loop is not a hang.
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
