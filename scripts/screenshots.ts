/** Makes the pictures of the dashboard in docs/. Needs Chromium. */
import { ROOT } from "./root.ts";
import { withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { withExamplePage } from "./example_page.ts";

const SIZE = { viewport: { width: 1280, height: 760 }, deviceScaleFactor: 1.5 };
const MEMBERS = 60;

await withExamplePage(MEMBERS, ({ url, source }) =>
  withBrowser(async (browser) => {
    for (const colorScheme of ["light", "dark"] as const) {
      await withPage(browser, url, { ...SIZE, colorScheme }, async (page) => {
        await page.getByText("1 error, 1 warning").waitFor();
        source.emit({ atMs: Date.now() - 40_000, event: "query", name: "uptime", payload: "", lTime: 1 });
        source.emit({
          atMs: Date.now(),
          event: "user",
          name: "deploy",
          payload: btoa("2026.12.2"),
          lTime: 2,
        });
        await page.getByText("2026.12.2", { exact: true }).last().waitFor();
        if (colorScheme === "dark") {
          await page.getByRole("gridcell", { name: "worker-nyc-05", exact: true }).click();
        }
        const browserPage = await page.context().newCDPSession(page);
        const { data } = await browserPage.send("Page.captureScreenshot", { format: "webp", quality: 80 });
        const file = `${ROOT}/docs/dashboard-${colorScheme}.webp`;
        await Deno.writeFile(file, Uint8Array.from(atob(data), (char) => char.charCodeAt(0)));
        console.log(`${file}: ${Math.round(data.length * 3 / 4000)} kB`);
      });
    }
  }));
