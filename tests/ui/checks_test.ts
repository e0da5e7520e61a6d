/** Tests in Chromium, in virtual time, when the page asks for new findings. */
import type { Locator, Page } from "playwright-core";
import { deepEqual, equal } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { diagnoseWithoutLinks } from "../../lib/doctor/diagnose.ts";
import { withServices } from "../lab/dashboard/example_cluster.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import { stopClock } from "./virtual_time.ts";

/** Advances the time of the page in small steps, because it draws and applies events only after a timer. */
async function runUntilShown(page: Page, part: Locator): Promise<void> {
  await eventually(`the page shows ${part}`, PATIENCE_MS, async () => {
    await page.clock.runFor(20);
    return await part.count() > 0;
  }, 20);
}

/** Loads the page with a clock that stands still. */
async function loadInVirtualTime(page: Page, nowMs: number): Promise<void> {
  await stopClock(page, nowMs);
  await page.reload();
  for (const part of [".findings .finding", ".timeline li"]) await runUntilShown(page, page.locator(part));
}

Deno.test({
  name: "dashboard: a resolved problem disappears after a minute, even if no event announces it",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(
      12,
      ({ url, source }) =>
        withBrowser((browser) =>
          withPage(browser, url, {}, async (page) => {
            const { report: { writtenAtMs: atMs, members }, diagnosis } = source.example;
            for (const member of members) Object.assign(member, { status: "alive" });
            await loadInVirtualTime(page, atMs);
            Object.assign(diagnosis, { findings: [] });
            // The page would connect again after 35 s of silence.
            for (const name of ["first", "second"]) {
              source.emit({ event: "user", atMs, name, payload: "", lTime: 1 });
              await runUntilShown(page, page.locator(".timeline li").getByText(name));
              await page.clock.runFor(30_300);
            }
            await page.getByText("No problems found").waitFor();
          })
        ),
    ),
});

Deno.test({
  name: "dashboard: when a member loses a tag, the page shows which check fails, since when, and why",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(
      12,
      ({ url, source }) =>
        withBrowser((browser) =>
          withPage(browser, url, {}, async (page) => {
            const { report, diagnosis } = source.example;
            await loadInVirtualTime(page, report.writtenAtMs);
            const serviceChecks = [{
              ...{ name: "web", kind: "http", tags: { web: "8080" }, status: "failing" } as const,
              ...{
                sinceMs: report.writtenAtMs - 240_000,
                reason: "HTTP status 503",
                delayMs: 0,
                runs: 9,
                failures: 2,
              },
            }];
            const findings = diagnoseWithoutLinks({ ...report, serviceChecks });
            Object.assign(diagnosis, { findings: findings.filter(({ code }) => code === "check-failing") });
            const { name, address } = report.members[0]!;
            const atMs = report.writtenAtMs;
            const text = page.getByText(/The check web has been failing on .* for 4 min: HTTP status 503\./);
            source.emit({ event: "member-update", atMs, members: [{ name, address, tags: {} }] });
            await runUntilShown(page, page.locator(".timeline li").getByText(/removed the tag dc/));
            equal(await text.count(), 0);
            await page.clock.runFor(10_000);
            await text.waitFor();
          })
        ),
    ),
});

Deno.test({
  name:
    "dashboard: each service shows its count of healthy copies, and a click lists its members, including drained ones",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(12, ({ url, source }) => {
      Object.assign(source.example, { report: withServices(source.example.report, 3) });
      return withBrowser((browser) =>
        withPage(browser, url, {}, async (page) => {
          const services = page.locator(".service .head");
          await services.first().waitFor();
          deepEqual((await services.allTextContents()).map((text) => text.trim()), [
            "db 0 of 5",
            "api 4 of 6",
            "web 4 of 5",
          ]);
          await services.nth(1).click();
          await page.locator('.table[aria-rowcount="7"]').waitFor();
          const drained = page.locator(".row", { hasText: "api drained" });
          equal((await drained.locator(".status").textContent())!.trim(), "Drained");
          // The end of a drain shows without a new report.
          await page.route("**/v1/report", () => {});
          const member = source.example.report.members[3]!;
          Object.assign(member.copies![0]!, { state: "passing" });
          source.emit({ event: "member-update", atMs: member.statusAtMs, members: [member] });
          await drained.waitFor({ state: "detached" });
        })
      );
    }),
});
