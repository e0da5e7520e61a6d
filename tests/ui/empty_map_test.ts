/** Tests in Chromium what the map's pane shows before the members' positions have settled. */
import { equal } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";

Deno.test({
  name:
    "dashboard: until the map can be drawn, its pane shows the ping times and says what it is waiting for",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(60, async ({ url, source }) => {
      const settled = await source.coordinates();
      source.coordinates = () => Promise.resolve(settled.map((each) => ({ ...each, error: 1.5 })));
      await withBrowser((browser) =>
        withPage(browser, url, {}, async (page) => {
          const reason = page.getByText("The map appears once");
          const legend = page.locator(".map .legend");
          await reason.waitFor();
          await page.getByText(/^Pings from this agent to \d+ members took/).waitFor();
          equal(await legend.isVisible(), false);
          source.coordinates = () => Promise.resolve(settled);
          await page.reload();
          await legend.waitFor();
          equal(await reason.count(), 0);
        })
      );
    }),
});
