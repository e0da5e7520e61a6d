/** Tests in Chromium that names stay text, and that the page says no more about encryption than it knows. */
import type { Page } from "playwright-core";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";
import { removalAdvice } from "../../lib/doctor/advice.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";

const NAME = "a`reboot`\u202eb\x1b";
const SHOWN = "a`reboot`\\u202eb\\x1b";
const HEBREW = "\u05e9\u05e8\u05ea";

Deno.test({
  name: "dashboard: hostile names are shown as plain text, and the header says if encryption is not enforced",
  ignore: !HAS_BROWSER,
  fn: () =>
    withExamplePage(12, async ({ url, source: { example: { report, diagnosis } } }) => {
      const encryption = { acceptsUnencrypted: true, sendsUnencrypted: true };
      Object.assign(report, { name: NAME, cluster: "shop", encryption });
      Object.assign(report.members[0]!, {
        name: NAME,
        status: "failed",
        reason: `${NAME} reported it`,
        tags: { [NAME]: NAME },
        accusers: [{ name: NAME, atMs: 1 }],
      });
      const finding = { code: "process-ended", severity: "error", evidence: [NAME], members: [NAME] };
      const findings = [NAME, HEBREW].map((name) => {
        return { ...finding, text: `${name} (10.0.0.1:7946) has failed.`, advice: removalAdvice(name) };
      });
      Object.assign(diagnosis, { findings, unchecked: `${NAME} was not checked.` });
      await withBrowser((browser) =>
        withPage(browser, url, {}, async (page) => {
          await page.getByText(`${SHOWN} was not checked.`).waitFor();
          await page.getByRole("gridcell", { name: SHOWN, exact: true }).click();
          await page.getByRole("complementary", { name: `Member ${SHOWN}` }).getByText(
            `Suspected by ${SHOWN}`,
          ).waitFor();
          await page.getByText(`Reason: ${SHOWN} reported it.`).waitFor();
          deepEqual(await page.locator(".findings .advice code").allInnerTexts(), [
            String.raw`serf force-leave "$(printf 'a\140reboot\140\342\200\256b\033')"`,
            `serf force-leave '${HEBREW}'`,
          ]);
          deepEqual(
            (await shownTexts(page)).filter((text) => text.includes("\u202e") || text.includes("\x1b")),
            [],
          );
          ok(await isNameFirst(page));
          deepEqual([await page.locator("h1").innerText(), await page.title()], [
            "serf@shop",
            `(2) ${SHOWN} - Serf shop`,
          ]);
          equal(await page.locator(".top .encryption").innerText(), "encryption not enforced");
        })
      );
    }),
});

/** All text of the page, also that of tooltips, labels and the title. */
function shownTexts(page: Page): Promise<string[]> {
  return page.evaluate(
    `[document.title, document.body.textContent, ...[...document.querySelectorAll("*")].flatMap(
    (element) => ["title", "label", "aria-label"].map((key) => element.getAttribute(key) ?? ""))]`,
  );
}

/** True if the Hebrew name stands to the left of the address that follows it. */
function isNameFirst(page: Page): Promise<boolean> {
  return page.evaluate(`{
    const walker = document.createTreeWalker(document.querySelectorAll(".finding .text")[1], NodeFilter.SHOW_TEXT);
    const lefts = {};
    for (let node; node = walker.nextNode();) {
      for (const word of ["${HEBREW}", "10.0"].filter((word) => node.data.includes(word))) {
        const range = new Range(), at = node.data.indexOf(word);
        range.setStart(node, at);
        range.setEnd(node, at + 1);
        lefts[word] = range.getBoundingClientRect().left;
      }
    }
    lefts["${HEBREW}"] < lefts["10.0"];
  }`);
}
