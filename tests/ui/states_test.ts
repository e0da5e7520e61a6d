/** Tests in Chromium what the page shows after Back, a reload, and the loss of the agent. */
import type { Page } from "playwright-core";
import { equal, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { type ExamplePage, withExamplePage } from "../lab/dashboard/example_page.ts";

/** The time after which a change gets its own entry in the browser's history. */
const APART_MS = 500;

Deno.test({
  name: "dashboard: the URL stores the current view, and the page says how old its data is",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(
      60,
      (example) =>
        withBrowser((browser) =>
          withPage(browser, `${example.url}#status=alive`, {}, async (page) => {
            await followAddress(page);
            await loseAgent(page, example);
          })
        ),
    ),
});

Deno.test({
  name:
    "dashboard: a problem on several hosts is shown once, no entry is clipped, and a member's panel lists its problems",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(60, async ({ url, source: { example: { diagnosis, report } } }) => {
      const [finding] = diagnosis.findings;
      const hosts = report.members.slice(0, 5);
      const findings = [
        ...hosts.map(({ name, address }) => ({
          ...finding,
          text: `It fails on ${name} (${address}).`,
          members: [name],
        })),
        ...Array.from({ length: 11 }, (_, index) => ({ ...finding, text: `Problem ${index}` })),
      ];
      Object.assign(diagnosis, { findings });
      await withBrowser((browser) =>
        withPage(browser, url, { viewport: { width: 390, height: 844 } }, async (page) => {
          const entries = page.locator(".findings .finding");
          await entries.first().getByText("Also on 4 other members.").waitFor();
          const check = (await page.getByRole("button", { name: "Check now" }).boundingBox())!;
          ok(check.x + check.width <= 390 && check.y > 0);
          await page.getByRole("button", { name: "Show 9 more problems" }).click();
          await page.getByRole("button", { name: "Show fewer problems" }).waitFor();
          equal(await entries.count(), 12);
          const list = (await page.locator(".findings").boundingBox())!;
          const last = (await entries.last().boundingBox())!;
          ok(last.y + last.height <= list.y + list.height);
          const { name, address } = hosts[2]!;
          await entries.first().getByRole("button", { name }).click();
          await page.getByRole("complementary").getByText(`It fails on ${name} (${address}).`).waitFor();
        })
      );
    }),
});

Deno.test({
  name: "dashboard: an open page loads the history again when a finding appears, and only then",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(
      60,
      ({ url, source }) =>
        withBrowser((browser) =>
          withPage(browser, url, {}, async (page) => {
            const { diagnosis, report: { name } } = source.example;
            const history = await source.history();
            const check = page.getByRole("button", { name: "Check now" });
            await page.locator(".findings .finding").first().waitFor();
            // The server gives its last answers again for 10 s, so the test answers in its place.
            const failure = { atMs: history.writtenAtMs, kind: "reload-failed", about: "", detail: "a typo" };
            const incidents = [...history.incidents, { ...failure, seenBy: [name], witnesses: 1 }];
            let findings: readonly object[] = [{ ...diagnosis.findings[0], text: "The same problem." }];
            let requests = 0;
            await page.route(
              "**/v1/findings",
              (route) => route.fulfill({ json: { ...diagnosis, findings } }),
            );
            await page.route("**/v1/history", (route) => {
              requests++;
              return route.fulfill({ json: { ...history, incidents } });
            });
            await check.click();
            await page.getByText("The same problem.").waitFor();
            findings = [...findings, { ...diagnosis.findings[0], code: "reload-failed", members: [name] }];
            await check.click();
            await page.getByText(`A reload of the configuration failed on ${name}: a typo.`).waitFor();
            equal(requests, 1);
          })
        ),
    ),
});

async function followAddress(page: Page): Promise<void> {
  const panel = page.getByRole("complementary", { name: "Member worker-nyc-05" });
  const search = page.getByRole("searchbox");
  // A member with a problem comes first, and has its icon.
  await page.locator(".row .icon.is-warning").first().waitFor();
  equal(await page.locator("[aria-rowindex='2'] .name").innerText(), "worker-nyc-05");
  // The page's timers run, but its time changes only here. So the typed letters belong together at any speed.
  const nowMs = await page.evaluate<number>("Date.now()");
  await page.clock.setFixedTime(nowMs);
  await page.getByRole("gridcell", { name: "worker-nyc-05", exact: true }).click();
  await panel.waitFor();
  await page.clock.setFixedTime(nowMs + APART_MS);
  await search.pressSequentially("nyc");
  const hash = "#member=worker-nyc-05&status=alive&search=nyc";
  await eventually(hash, PATIENCE_MS, () => new URL(page.url()).hash === hash);
  await page.reload();
  await panel.waitFor();
  equal(await search.inputValue(), "nyc");
  await page.goBack();
  await eventually("no search", PATIENCE_MS, async () => await search.inputValue() === "");
  await panel.waitFor();
  await page.goBack();
  await panel.waitFor({ state: "detached" });
  equal(new URL(page.url()).hash, "#status=alive");
}

async function loseAgent(page: Page, { source }: ExamplePage): Promise<void> {
  await page.route("**/v1/**", (route) => route.abort());
  source.end();
  await page.getByText(/^Disconnected, as of \d\d:\d\d:\d\d$/).waitFor();
  ok(await page.locator(".page.is-old").isVisible());
  await page.unroute("**/v1/**");
  await page.getByText("Live", { exact: true }).waitFor();
  equal(await page.locator(".page.is-old").count(), 0);
}
