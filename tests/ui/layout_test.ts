/** Tests the page in Chromium with a large cluster in memory: its size, its layout, and the keyboard. */
import { deflateRawSync } from "node:zlib";
import type { Page } from "playwright-core";
import { equal, ok } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";

const MEMBERS = 5_000;

Deno.test({
  name: "dashboard: fits every width, renders only the visible rows, and works with the keyboard",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(MEMBERS, async ({ url, html }) => {
      const size = deflateRawSync(html).length;
      ok(size < 60_000, `the page has ${size} bytes`);
      await withBrowser((browser) =>
        withPage(browser, url, {}, async (page) => {
          for (const width of [320, 390, 700, 1024, 1600]) {
            await page.setViewportSize({ width, height: 800 });
            await page.getByRole("row").nth(5).waitFor();
            equal(await page.evaluate("document.documentElement.scrollWidth"), width);
            ok(await page.getByRole("row").count() < 60);
          }
          await selectWithKeyboard(page);
        })
      );
    }),
});

async function selectWithKeyboard(page: Page): Promise<void> {
  const focused = page.locator("[role=grid]:focus");
  const panel = page.getByRole("complementary");
  for (let presses = 0; await focused.count() === 0; presses++) {
    ok(presses < 30, "the Tab key does not reach the table");
    await page.keyboard.press("Tab");
  }
  for (const key of ["End", "ArrowUp", "Enter"]) await page.keyboard.press(key);
  await panel.waitFor();
  equal(await page.locator("[aria-selected=true]").getAttribute("aria-rowindex"), String(MEMBERS));
  await page.keyboard.press("Escape");
  await panel.waitFor({ state: "detached" });
}
