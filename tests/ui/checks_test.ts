/** Tests in Chromium that the page learns of a failing check soon, and not only at its regular request. */
import { equal } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../../lab/dashboard/browser.ts";
import { diagnoseWithoutLinks } from "../../lib/health/diagnose.ts";
import { withExamplePage } from "../../scripts/example_page.ts";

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
            await page.clock.install();
            await page.reload();
            await page.locator(".findings .finding").first().waitFor();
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
            const { name, address } = report.members[0]!, entries = page.locator(".timeline li");
            await entries.first().waitFor();
            const text = page.getByText(/The check web has failed on .* for 4 min: HTTP status 503\./);
            source.emit({ event: "member-update", atMs: Date.now(), members: [{ name, address, tags: {} }] });
            await entries.getByText(/changed/).first().waitFor();
            equal(await text.count(), 0);
            await page.clock.fastForward(10_000);
            await text.waitFor();
          })
        ),
    ),
});
