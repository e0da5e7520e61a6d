/** Tests in Chromium what the page tells of two applications after an automatic rollback. */
import type { Page } from "playwright-core";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { shopAfterRollback, showShop, smallCluster } from "../lab/dashboard/example_shop.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";

Deno.test({
  name: "dashboard: after an automatic rollback",
  ignore: !HAS_BROWSER,
  fn: (test) =>
    withExamplePage(12, ({ url, source }) => {
      const shop = shopAfterRollback(smallCluster(source.example));
      showShop(source, shop);
      return withBrowser((browser) =>
        withPage(browser, url, { viewport: { width: 1280, height: 900 } }, async (page) => {
          const showRollouts = async (rollouts) => {
            showShop(source, { ...shop, deployed: { ...shop.deployed, rollouts } });
            await page.reload();
            await page.locator(".versions").first().waitFor();
          };
          const [view] = shop.deployed.rollouts;
          await page.locator(".rollout").waitFor();
          await test.step("the error is shown once, and no rollback is suggested", () => tellFailure(page));
          await test.step("no button covers the output", () => keepOutputFree(page));
          await test.step("the versions column is wide enough to show its whole text", () =>
            showWholeVersions(page));
          await test.step("the age of the diagnosis is labeled 'checked', so it is not mistaken for the age of the failure", async () => {
            await page.locator(".findings header .quiet").waitFor();
            match(await textOf(page, ".findings header"), /was rolled back\. checked \d+ \w+ ago/);
          });
          await test.step("the failure is still shown after the leader forgets the rollout", async () => {
            await showRollouts([]);
            match(
              await textOf(page, ".taken-back"),
              /FAILED on web1 5 min ago, and was taken back.*KeyError/,
            );
          });
          await test.step("if the rollback's signature was rejected, the page suggests signing the earlier version", async () => {
            const end = {
              summary: "Failed: 0 ok, 1 failed",
              fault: "",
              exitCode: 1,
              isSignatureRejected: true,
            };
            await showRollouts([{ ...view, autoRollback: { ...view.autoRollback, end } }]);
            match(await textOf(page, ".rollout"), /To roll back, sign the earlier version/);
          });
          await test.step("if the rollback failed, the page suggests the command that finishes it", async () => {
            const end = { summary: "Failed: 0 ok, 1 failed", fault: "", exitCode: 1 };
            await showRollouts([{ ...view, autoRollback: { ...view.autoRollback, end } }]);
            await page.locator(".rollout .advice").waitFor();
            match(
              await textOf(page, ".rollout"),
              /Failed: 0 ok, 1 failed .* To finish the rollback, .* serf rollback shop/,
            );
          });
        })
      );
    }),
});

const textOf = async (page: Page, selector: string) =>
  (await page.locator(selector).innerText()).replace(/\s+/g, " ");

async function tellFailure(page: Page): Promise<void> {
  const text = await textOf(page, ".deployments");
  match(
    text,
    /Failed rollout of shop .* 5 min ago.* Automatic rollback to 2026.* migrating the database .*KeyError/,
  );
  deepEqual([text.match(/KeyError/g).length, text.includes("serf rollback")], [1, false]);
}

async function keepOutputFree(page: Page): Promise<void> {
  const output = page.locator(".output:has(button)");
  const [lines, button] = await Promise.all(
    ["pre", "button"].map((part) => output.locator(part).boundingBox()),
  );
  ok(button.y >= lines.y + lines.height - 1);
}

async function showWholeVersions(page: Page): Promise<void> {
  const cell = page.locator(".row .deployed").first();
  match(await cell.innerText(), /shop.*worker/s);
  equal(await cell.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth), 0);
}
