/** Tells the author of a test why it hangs: it awaits a call of a member, and nothing lets virtual time pass. */
import * as timers from "node:timers";
import type { Member } from "../library/member.ts";

/** The functions of the runtime. A test can replace those in the module by fakes. */
const { setTimeout, clearTimeout } = timers;

/** In real time. Test runners give up after 2 s (Mocha) or 5 s (Jest, Vitest). */
const PATIENCE_MS = 1_000;

/** A promise that tells when somebody waits for its result. `await` calls `then` only on subclasses. */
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
 * Prints a hint, and does not fail the call: the test may let time pass later, after real work. Only calls that are awaited
 * while the time stands still count. The others belong to the program under test, and can outlast the test.
 */
export class HangHint {
  /** The awaited calls that have not ended and have had no hint, with their names. */
  readonly #calls = new Map<Promise<unknown>, string>();
  /** The number of calls that let time pass. */
  #drivers = 0;
  #timer: ReturnType<typeof setTimeout> | undefined = undefined;

  /** Watches all methods of a member that return a promise or a stream. */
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

  /** Runs `work`, which lets virtual time pass. */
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

  /** @param isEndless true if a loop over the stream is no mistake, because programs run it in the background. */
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

/** Gives an object a method of its own, in place of that of its class. */
function replace<T extends object>(object: T, key: PropertyKey, value: (...args: unknown[]) => unknown): T {
  return Object.defineProperty(object, key, { value, configurable: true, writable: true });
}
