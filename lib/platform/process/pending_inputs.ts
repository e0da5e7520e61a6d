/** Lets the program finish writing to its scripts before it exits. A script that gets no input doesn't start. */
import { within } from "../waiting.ts";

/** The writes normally end at once. They take longer on an overloaded host, or if a long input needs a slow disk. */
const WAIT_MS_MAX = 5_000;

const pending = new Set<Promise<unknown>>();

/** @param write never rejects. */
export function trackInput(write: Promise<unknown>): void {
  pending.add(write);
  void write.then(() => pending.delete(write));
}

export async function finishInputs(): Promise<void> {
  if (pending.size > 0) await within(WAIT_MS_MAX, Promise.all(pending), []);
}
