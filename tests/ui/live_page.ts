/** The dashboard of the compiled program in Chromium, for tests with real agents. */
import type { Page } from "playwright-core";
import { equal, match, ok } from "../support/assert.ts";
import { OURS } from "../lab/binaries.ts";
import { RunningChild } from "../support/running_child.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";

/** Registers a test that needs our executable and a browser. */
export function testDashboard(name: string, run: (ours: string) => Promise<void>): void {
  Deno.test({ name: `dashboard: ${name}`, ignore: OURS === undefined || !HAS_BROWSER, fn: () => run(OURS!) });
}

/** Runs a test with the page of `serf ui`. */
export async function withDashboard(
  binary: string,
  args: readonly string[],
  use: (page: Page) => Promise<void>,
): Promise<void> {
  const command = new RunningChild(binary, ["ui", ...args], "/tmp");
  try {
    ok(await command.until("\n"), command.stdout + command.stderr);
    match(command.stdout, /^Dashboard: http:\/\/127\.0\.0\.1:\d+\/ui\/ \(Ctrl-C ends it\)\n$/);
    const url = command.stdout.split(" ")[1]!;
    await withBrowser((browser) => withPage(browser, url, { viewport: { width: 1600, height: 1000 } }, use));
    command.signal("SIGINT");
    equal(await command.ended(), 0);
  } finally {
    await command.kill();
  }
}
