/** Tests in Chromium the search, the keyboard focus, and the member panel on a phone. */
import type { Page } from "playwright-core";
import { equal, ok } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { type ExamplePage, withExamplePage } from "../lab/dashboard/example_page.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";

const LONG = `${"long ".repeat(30)}${"x".repeat(150)}`;

Deno.test({
  name: "dashboard: search, focus and the panel",
  ignore: !HAS_BROWSER,
  fn: (test) =>
    withExamplePage(12, (example) => {
      const { source } = example;
      const [first, second, third] = source.example.report.members;
      const copy = (state) => [{ service: "shop", value: "80", state, weight: 1 }];
      const members = [
        { ...first, name: "one", tags: { say: 'a "b" \\', empty: "" }, copies: copy("drained") },
        { ...second, name: "two", tags: { empty: "x", note: LONG }, copies: copy("failing") },
        { ...third, name: "three", tags: {}, version: "2.0.0" },
      ];
      Object.assign(source.example.report, { members });
      Object.assign(source.example.diagnosis, { findings: [] });
      return withBrowser((browser) =>
        withPage(browser, example.url, { viewport: { width: 1600, height: 900 } }, async (page) => {
          for (
            const step of [
              findByTag,
              findShownWords,
              keepFocus,
              openMenuWithoutChoosing,
              usePhone,
              enterBadToken,
            ]
          ) {
            await test.step(step.name, () => step(page, example));
          }
        })
      );
    }),
});

async function untilRows(page: Page, names: string[]): Promise<void> {
  const rows = async () => (await page.locator(".row .name").allInnerTexts()).sort().join();
  await eventually(`the rows are ${names}`, PATIENCE_MS, async () => await rows() === names.join());
}

const isFocused = (page: Page, selector: string) =>
  page.evaluate((selector) => document.activeElement.matches(selector), selector);

async function findByTag(page: Page): Promise<void> {
  for (const name of ['say=a "b" \\', "empty="]) {
    await page.getByRole("button", { name, exact: true }).click();
    await untilRows(page, ["one"]);
    await page.getByRole("button", { name, exact: true }).click();
    await untilRows(page, ["one", "three", "two"]);
  }
}

async function findShownWords(page: Page): Promise<void> {
  for (
    const [word, name] of [["drained", "one"], ["shop failing", "two"], ["2.0.0", "three"], ["note", "two"]]
  ) {
    await page.getByRole("searchbox").fill(word);
    await untilRows(page, [name]);
  }
  await page.getByRole("searchbox").fill("");
}

async function keepFocus(page: Page): Promise<void> {
  await page.getByRole("gridcell", { name: "two", exact: true }).click();
  const tag = page.locator(".member .tag", { hasText: "note=" });
  equal(
    await tag.evaluate((each) => each.scrollWidth - each.clientWidth + each.scrollHeight - each.clientHeight),
    0,
  );
  await page.getByRole("button", { name: "Close" }).press("Enter");
  await page.locator(".member").waitFor({ state: "detached" });
  ok(await isFocused(page, "[role=grid]"));

  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.getByRole("button", { name: "Check now" }).waitFor();
  await page.route("**/v1/findings", (route) => released.then(() => route.continue()), { times: 1 });
  await page.getByRole("button", { name: "Check now" }).press("Enter");
  await page.getByRole("button", { name: "Checking" }).waitFor();
  // Chromium takes the focus from a disabled button when it draws the next frame.
  await page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))");
  release();
  await page.getByRole("button", { name: "Check now" }).waitFor();
  ok(await isFocused(page, ".findings header button"));
}

async function openMenuWithoutChoosing(page: Page): Promise<void> {
  const menu = page.getByRole("combobox");
  for (const key of ["ArrowDown", "End", "e"]) {
    await menu.press(key);
    await page.locator("select:open").waitFor();
    equal(await page.getByRole("searchbox").inputValue(), "");
    await page.keyboard.press("Escape");
    await page.locator("select:open").waitFor({ state: "detached" });
  }
  await menu.selectOption("empty=x");
  await untilRows(page, ["two"]);
}

async function usePhone(page: Page, { source }: ExamplePage): Promise<void> {
  await page.setViewportSize({ width: 390, height: 844 });
  await page.locator(".row .name").first().click();
  const panel = page.locator(".member");
  await panel.waitFor();
  for (const key of ["Tab", "Tab", "Tab", "Shift+Tab", "Shift+Tab"]) {
    await page.keyboard.press(key);
    ok(await isFocused(page, ".member *"), key);
  }
  await page.route("**/v1/**", (route) => route.abort());
  source.end();
  await panel.getByText("Disconnected").waitFor();
  equal(await panel.evaluate((each) => getComputedStyle(each).opacity), "1");
  await page.unroute("**/v1/**");
  await page.getByRole("button", { name: "Close" }).click();
  await panel.waitFor({ state: "detached" });
  ok(await isFocused(page, "[role=grid]"));
}

async function enterBadToken(page: Page): Promise<void> {
  await page.route("**/v1/**", (route) => route.fulfill({ status: 401, json: {} }));
  await page.reload();
  await page.getByLabel("RPC token").fill("\u201csekret\u201d");
  await page.getByRole("button", { name: "Open" }).click();
  await page.getByText("Invalid token").waitFor();
  equal(await page.getByLabel("RPC token").count(), 1);
}
