/** Makes the pictures of the dashboard in docs/. Needs Chromium. */
import type { BrowserContextOptions, Page } from "playwright-core";
import manifest from "../../../deno.json" with { type: "json" };
import { ROOT } from "../../../scripts/support/root.ts";
import { withBrowser, withPage } from "./browser.ts";
import type { Example } from "./example_cluster.ts";
import { type Shop, shopAfterFailure, shopInRollout, showShop, smallCluster } from "./example_shop.ts";
import { withExamplePage } from "./example_page.ts";

const MEMBERS = 60;

await picture(
  "dashboard-light",
  { viewport: { width: 1280, height: 1000 } },
  "1 error, 1 warning",
  shopInRollout,
);
await picture(
  "dashboard-rollout",
  { viewport: { width: 1280, height: 760 }, colorScheme: "dark" },
  "1 warning",
  (example) => shopAfterFailure(smallCluster(example)),
);

/** @param verdict the text that the complete page has. */
function picture(
  name: string,
  options: BrowserContextOptions,
  verdict: string,
  shopOf: (example: Example) => Shop,
): Promise<void> {
  return withExamplePage(MEMBERS, ({ url, source }) => {
    const { report } = source.example;
    for (const agent of [report, ...report.members]) Object.assign(agent, { version: manifest.version });
    showShop(source, shopOf(source.example));
    return withBrowser((browser) =>
      withPage(browser, url, options, async (page) => {
        for (const text of [verdict, "Versions of"]) await page.getByText(text).waitFor();
        await save(page, name);
      })
    );
  });
}

/** Playwright's own screenshots cannot be WebP, which is much smaller. */
async function save(page: Page, name: string): Promise<void> {
  // The timeline of a small cluster has nothing to tell.
  const { y, height } = (await page.locator(".pane.members").boundingBox())!;
  const { width, height: heightMax } = page.viewportSize()!;
  const clip = { x: 0, y: 0, width, height: Math.min(heightMax, y + height + 9), scale: 1 };
  const browserPage = await page.context().newCDPSession(page);
  const { data } = await browserPage.send("Page.captureScreenshot", { format: "webp", quality: 80, clip });
  const file = `${ROOT}/docs/${name}.webp`;
  await Deno.writeFile(file, Uint8Array.from(atob(data), (char) => char.charCodeAt(0)));
  console.log(`${file}: ${Math.round(data.length * 3 / 4000)} kB`);
}
