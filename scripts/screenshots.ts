/** Makes the pictures of the dashboard in docs/. Needs Chromium. */
import type { Page } from "playwright-core";
import manifest from "../deno.json" with { type: "json" };
import { ROOT } from "./root.ts";
import { withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { exampleRollout } from "../lab/dashboard/example_rollout.ts";
import { withExamplePage } from "./example_page.ts";

const MEMBERS = 60;

await withExamplePage(MEMBERS, ({ url, source }) =>
  withBrowser(async (browser) => {
    const { report } = source.example;
    for (const agent of [report, ...report.members]) Object.assign(agent, { version: manifest.version });
    await withPage(browser, url, { viewport: { width: 1280, height: 760 } }, async (page) => {
      await page.getByText("1 error, 1 warning").waitFor();
      source.emit({ atMs: Date.now() - 40_000, event: "query", name: "uptime", payload: "", lTime: 1 });
      source.emit({ atMs: Date.now(), event: "user", name: "flush", payload: btoa("thumbnails"), lTime: 2 });
      await page.getByText("thumbnails", { exact: true }).waitFor();
      await save(page, ".page", "dashboard-light");
    });
    source.deployed = () => Promise.resolve(exampleRollout(source.example.report));
    await withPage(
      browser,
      url,
      { viewport: { width: 1600, height: 1400 }, colorScheme: "dark" },
      async (page) => {
        await page.getByText("1 error, 1 warning").waitFor();
        await save(page, ".deployments", "dashboard-rollout");
      },
    );
  }));

/** Playwright's own screenshots cannot be WebP, which is much smaller. */
async function save(page: Page, selector: string, name: string): Promise<void> {
  const clip = { ...(await page.locator(selector).boundingBox())!, scale: 1 };
  const browserPage = await page.context().newCDPSession(page);
  const { data } = await browserPage.send("Page.captureScreenshot", { format: "webp", quality: 80, clip });
  const file = `${ROOT}/docs/${name}.webp`;
  await Deno.writeFile(file, Uint8Array.from(atob(data), (char) => char.charCodeAt(0)));
  console.log(`${file}: ${Math.round(data.length * 3 / 4000)} kB`);
}
