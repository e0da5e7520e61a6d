/** Runs the dashboard with a clock that only the test advances. */
import type { Page } from "playwright-core";

/** Answers inside the page, because a real request would take so much virtual time that the agent seems to hang. */
const PROMPT_PROBES = `{
  const original = fetch;
  globalThis.fetch = async (url, options) =>
    url.endsWith("/readyz") ? { text: async () => "ok" } : await original(url, options);
}`;

/** Takes effect when the page is reloaded. */
export async function stopClock(page: Page, nowMs: number): Promise<void> {
  await page.addInitScript(PROMPT_PROBES);
  await page.clock.install({ time: nowMs - 3_600_000 });
  await page.clock.pauseAt(nowMs);
}
