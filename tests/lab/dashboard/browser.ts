/** Chromium, for tests of the dashboard. */
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { deepStrictEqual } from "node:assert/strict";
import { PATIENCE_MS } from "../waiting.ts";

/** The path of the browser in Debian's package `chromium`. */
const CHROMIUM = "/usr/bin/chromium";

/** True if the browser is installed. Without the browser, the tests are reported as ignored. */
export const HAS_BROWSER: boolean = await Deno.stat(CHROMIUM).then(({ isFile }) => isFile, () => false);

/** Runs a test with a browser that has no window. */
export async function withBrowser(use: (browser: Browser) => Promise<void>): Promise<void> {
  // Chromium's own sandbox does not work for root.
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
  try {
    await use(browser);
  } finally {
    await browser.close();
  }
}

/**
 * Opens a page. Fails if the page throws an error, violates its security policy, or sends requests to another server.
 */
export async function withPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions,
  use: (page: Page) => Promise<void>,
): Promise<void> {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(PATIENCE_MS);
  const faults: string[] = [];
  const { origin } = new URL(url);
  page.on("pageerror", ({ message }) => faults.push(message));
  page.on("console", (message) => {
    const isAnswer = message.text().startsWith("Failed to load resource");
    if (message.type() === "error" && !isAnswer) faults.push(message.text());
  });
  page.on("request", (request) => {
    if (!request.url().startsWith(`${origin}/`) && !request.url().startsWith("data:")) {
      faults.push(request.url());
    }
  });
  await page.goto(url);
  await use(page);
  deepStrictEqual(faults, []);
  await page.close();
}
