/**
 * Notices an agent that has stopped responding. The event stream cannot show that, because its keep-alives come from
 * `serf ui`, which keeps running.
 */

/** Together, these keep the time until the page reports a hung agent below 15 s. */
const PAUSE_MS = 3_000;
const ANSWER_MS = 8_000;

/**
 * Probes the agent until it fails to answer or `signal` is aborted. Any status counts as an answer: an agent that is
 * not ready still responds, and one that has exited closes the event stream.
 */
export async function untilSilent(signal: AbortSignal, onAnswer: () => void): Promise<void> {
  while (!signal.aborted) {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]);
    try {
      await (await fetch("../readyz", { signal: limit, cache: "no-store" })).text();
      onAnswer();
    } catch {
      // Other errors can come from a proxy that passes on only some paths.
      if (limit.aborted) return;
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}
