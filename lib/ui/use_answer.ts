/** A hook for data that the page requests only while it shows it. */
import { useEffect, useState } from "preact/hooks";
import { get } from "./api.ts";

/** How long to wait before repeating a request that failed, and how often to try. */
const RETRY_MS = 5_000;
const ATTEMPTS_MAX = 3;

/**
 * @param path the part of the URL after `/v1/`, or undefined if nothing is needed.
 * @param state the request is repeated when this text changes. The old answer stays until the new one arrives.
 * @param delayMs how long `path` must stay the same before it is requested.
 * @returns undefined before the first answer, and null if the request failed.
 */
export function useAnswer<T>(path: string | undefined, state = "", delayMs = 0): T | null | undefined {
  const [last, setLast] = useState<{ path: string; answer: T | null }>();
  useEffect(() => {
    if (path === undefined) return;
    const request = new AbortController();
    const ask = async (attempt: number) => {
      const answer = await get<T>(path, request.signal).catch(() => null);
      if (request.signal.aborted) return;
      setLast({ path, answer });
      if (answer === null && attempt < ATTEMPTS_MAX) setTimeout(() => ask(attempt + 1), RETRY_MS);
    };
    const timer = setTimeout(() => ask(1), delayMs);
    return () => {
      clearTimeout(timer);
      request.abort();
    };
  }, [path, state]);
  return last?.path === path ? last?.answer : undefined;
}
