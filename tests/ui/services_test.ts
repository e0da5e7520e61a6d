/** Tests in Chromium that the page begins with the user's services, tells one fault once, and is never green beside one. */
import type { Page } from "playwright-core";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import type { ExampleSource } from "../lab/dashboard/example_cluster.ts";
import {
  type Shop,
  shopAfterFailure,
  shopInRollout,
  showShop,
  smallCluster,
} from "../lab/dashboard/example_shop.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";

Deno.test({
  name: "dashboard: services and their versions",
  ignore: !HAS_BROWSER,
  fn: (test) =>
    withExamplePage(12, ({ url, source }) => {
      const small = smallCluster(source.example);
      showShop(source, shopInRollout(small));
      return withBrowser((browser) =>
        withPage(browser, url, { viewport: { width: 1280, height: 800 } }, async (page) => {
          await test.step("a host that is deploying is shown without a warning", () => showRollout(page));
          await test.step("a failed rollout is shown before the doctor reports it", () =>
            failRollout(page, source, shopAfterFailure(small)));
          await test.step("an error is shown only once after the doctor reports it too", () =>
            tellOnce(page, shopAfterFailure(small)));
        })
      );
    }),
});

Deno.test({
  name: "dashboard: a service's bar agrees with its count after a member leaves",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(12, ({ url, source }) => {
      const shop = shopAfterFailure(smallCluster(source.example));
      const { members, writtenAtMs } = shop.report;
      Object.assign(members[1]!, { status: "left", statusAtMs: writtenAtMs });
      showShop(source, shop);
      return withBrowser((browser) =>
        withPage(browser, url, {}, async (page) => {
          equal((await textOf(page, ".service")).trim(), "web 1 of 2 web3 fails, web1 has left");
          deepEqual(
            await page.locator(".service .bar i").evaluateAll((pieces) =>
              pieces.map(({ className }) => className)
            ),
            ["is-passing", "is-failing"],
          );
        })
      );
    }),
});

const textOf = async (page: Page, selector: string) =>
  (await page.locator(selector).innerText()).replace(/\s+/g, " ");

async function showRollout(page: Page): Promise<void> {
  for (const part of [".findings.calm", ".rollout"]) await page.locator(part).waitFor();
  equal((await textOf(page, ".service")).trim(), "web 2 of 3 web3 deploys");
  equal(await page.locator(".service .bar .is-away").count(), 1);
  deepEqual(await page.locator(".row .name").allInnerTexts(), ["web1", "web2", "web3", "lb"]);
  deepEqual(
    await page.locator(".row .deployed").evaluateAll((cells) => cells.map(({ title }) => title)),
    ["2026.12.2", "2026.12.2", "2026.12.2 (running)", ""],
  );
  const [service, versions, table, lastRow] = await Promise.all(
    [".service", ".deployments", ".table", ".row"].map((part) => page.locator(part).last().boundingBox()),
  );
  ok(service!.y < versions!.y && versions!.y < table!.y);
  ok(table!.y + table!.height - lastRow!.y < 2 * lastRow!.height, "the table has empty room");
}

/** No event announces this: the copy had no tag before either. */
async function failRollout(page: Page, source: ExampleSource, failed: Shop): Promise<void> {
  await page.route(
    "**/v1/findings",
    (route) => route.fulfill({ json: { ...failed.diagnosis, findings: [] } }),
  );
  const asked = page.waitForRequest("**/v1/findings");
  showShop(source, failed);
  await page.locator(".rollout.has-failed").waitFor();
  equal(await page.locator(".findings.calm").count(), 0);
  await page.getByText("The service web is degraded: web3 fails.").waitFor();
  equal(await textOf(page, ".row.has-warning .name"), "web3");
  match(
    await textOf(page, ".rollout"),
    /connection refused .*KeyError.* To roll back, run serf rollback deploy/,
  );
  await asked;
}

async function tellOnce(page: Page, { diagnosis }: Shop): Promise<void> {
  deepEqual(diagnosis.findings.map(({ code }) => code), ["retained-failed"]);
  await page.route("**/v1/findings", (route) => route.fulfill({ json: diagnosis }));
  await page.getByRole("button", { name: "Check now" }).click();
  await page.getByText("1 warning").waitFor();
  equal((await textOf(page, ".page")).match(/connection refused/g)!.length, 1);
  equal((await textOf(page, ".page")).match(/KeyError/g)!.length, 1);
  match(await textOf(page, ".finding"), /The last run of the event deploy .* KeyError: 'DATABASE_URL'/);
  await page.getByRole("button", { name: "Show all 6 lines" }).click();
  await page.getByText("Traceback (most recent call last):").waitFor();
  await page.setViewportSize({ width: 320, height: 800 });
  await page.locator(".table.is-narrow").waitFor();
  equal(await page.evaluate("document.documentElement.scrollWidth"), 320);
}
