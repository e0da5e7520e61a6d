/** Tests in Chromium that many tabs of the dashboard work at once, although a browser allows only six connections. */
import { deepEqual, equal } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { HAS_BROWSER, withBrowser } from "../lab/dashboard/browser.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";

const TABS = 7;

Deno.test({
  name: "dashboard: seven tabs are live and get each event once, even after the first is closed",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(12, ({ url, source }) =>
      withBrowser(async (browser) => {
        const context = await browser.newContext();
        context.setDefaultTimeout(PATIENCE_MS);
        const errors: Error[] = [];
        context.on("weberror", (event) => errors.push(event.error()));
        for (let index = 0; index < TABS; index++) {
          const page = await context.newPage();
          await page.goto(url);
          await page.getByText("Live", { exact: true }).waitFor();
        }
        let lTime = 0;
        // A tab can miss an event while it changes streams, so this sends new ones until one of them is in all tabs.
        const reachAll = () => {
          const sent: string[] = [];
          return eventually("all tabs show an event", PATIENCE_MS, async () => {
            const name = `news-${++lTime}-`;
            sent.push(name);
            source.emit({ event: "user", atMs: lTime, name, payload: "", lTime });
            const tabs = await Promise.all(
              context.pages().map((page) =>
                page.locator(".timeline li", { hasText: "news-" }).allTextContents()
              ),
            );
            // A count follows the name of an event that has arrived twice.
            deepEqual(tabs.flat().filter((text) => !/news-\d+-$/.test(text)), []);
            return sent.some((name) => tabs.every((texts) => texts.some((text) => text.endsWith(name))));
          }, 1_000);
        };
        await reachAll();
        await context.pages()[0].close();
        await reachAll();
        for (const page of context.pages()) await page.getByText("Live", { exact: true }).waitFor();
        equal(errors.join(), "");
      })),
});
