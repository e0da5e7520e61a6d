/** Tests the versions and rollouts in Chromium, and in virtual time when the page asks for them. */
import type { Page } from "playwright-core";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../lab/dashboard/browser.ts";
import { exampleCluster, type ExampleSource } from "../lab/dashboard/example_cluster.ts";
import { exampleRollout } from "../lab/dashboard/example_rollout.ts";
import { exampleSecrets } from "../lab/dashboard/example_secrets.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import type { Deployed } from "../../lib/deploy/model/inventory.ts";
import { withExamplePage } from "../lab/dashboard/example_page.ts";
import { stopClock } from "./virtual_time.ts";

/** Answers inside the page, so that a request takes no virtual time. */
const FAKE_AGENT = `{
  const original = fetch;
  globalThis.requests = 0;
  globalThis.fetch = async (url, options) => {
    if (url.includes("/rollback-preview/")) return { ok: true, json: async () => ({ outcome: "possible" }) };
    if (!url.endsWith("/deployed")) return await original(url, options);
    requests++;
    const { status, body } = JSON.parse(sessionStorage.answer);
    return { ok: status === 200, status, json: async () => body };
  };
}`;
const END = {
  summary: "Stopped: 1 failed",
  fault: "The command that started this rollout exited",
  exitCode: 1,
};

Deno.test({
  name: "dashboard: versions and rollouts",
  ignore: !HAS_BROWSER,
  fn: (test) =>
    withExamplePage(
      12,
      ({ url, source }) =>
        withBrowser((browser) =>
          withPage(browser, url, {}, async (page) => {
            const { report } = source.example;
            const deployed = exampleRollout(report);
            await page.addInitScript(FAKE_AGENT);
            await stopClock(page, report.writtenAtMs);
            await test.step("a rollout is shown as it runs, waits and ends", () =>
              followRollout(page, deployed));
            await test.step("stale data is marked, and a hidden page stops polling", () =>
              becomeStale(page, deployed));
            await test.step("the versions are hidden if nothing is deployed or the agent is too old", () =>
              showNothing(page, deployed));
            await test.step("secrets are listed, with the hosts that need attention first", () =>
              showSecrets(page, deployed));
            await test.step("with 1,000 hosts, hostile text is escaped and does not overflow the page", () =>
              showLarge(page, source));
          })
        ),
    ),
});

async function followRollout(page: Page, deployed: Deployed): Promise<void> {
  const change = (part: object) =>
    answer(page, { ...deployed, rollouts: [{ ...deployed.rollouts[0], ...part }] });
  await load(page, deployed);
  equal(await requestsIn(page, 3_000), 3);
  await shows(page, /Rolling out deploy 2026.12.2 2 of 10 done after 41 s, by alice on web-fra-01/);
  await shows(page, /worker-fra-04 running 7 s unpacking the archive web-sgp-03 ok 12 s installed/);
  await shows(page, /2026.12.1 worker-nyc-05.* and 4 others 2 days ago, by ci on web-fra-01. Retained/);
  await change({ running: [], waiting: "Waiting for another host" });
  await page.clock.runFor(1_000);
  await shows(page, /Waiting for another host/);
  const failed = {
    member: "db",
    status: "failed",
    durationMs: 2_600,
    failure: "exit status 3: full",
    output: ["full"],
  };
  await change({ running: [], results: [failed, ...deployed.rollouts[0]!.results], end: END });
  await page.clock.runFor(1_500);
  await shows(
    page,
    /Failed rollout .* 1 failed The command that started this rollout exited db failed 3 s exit status 3: full To roll back, run serf rollback deploy Versions of/,
  );
  for (const reason of ["isRepair", "isFirst"]) {
    await change({ running: [], results: [failed], end: { ...END, [reason]: true } });
    await page.clock.runFor(5_000);
    await shows(page, /exit status 3: full Versions of/);
  }
  // No host has begun this version, so a rollback would take back another one.
  await change({ version: "unused", results: [], end: END });
  await page.clock.runFor(5_000);
  await shows(page, /The command that started this rollout exited Versions of/);
  await change({ end: { ...END, exitCode: 2 } });
  equal(await requestsIn(page, 10_000), 2);
  equal(await page.locator(".rollout").count(), 0);
  await shows(page, /Retained/);
}

async function becomeStale(page: Page, deployed: Deployed): Promise<void> {
  const hide = (value: boolean) =>
    page.evaluate(`Object.defineProperty(document, "hidden", { value: ${value}, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"))`);
  await load(page, deployed);
  await answer(page, { error: "it is busy" }, 503);
  await page.clock.runFor(1_000);
  await shows(page, /The versions are as of [\d:]+: it is busy Rolling out/);
  await hide(true);
  equal(await requestsIn(page, 20_000), 0);
  equal(await page.locator(".is-stale").count(), 1);
  await answer(page, { ...deployed, silent: ["a"], older: ["b"] });
  await hide(false);
  await shows(page, /^ Rolling out .* Down: web-nyc-08 No answer: a Too old: b/);
  equal(await page.locator(".is-stale").count(), 0);
}

async function showNothing(page: Page, deployed: Deployed): Promise<void> {
  await load(page, { ...deployed, deployments: [], rollouts: [] });
  equal(await requestsIn(page, 5_000), 1);
  equal(await page.getByText("Versions").count(), 0);
  await answer(page, { error: "too old" }, 501);
  equal(await requestsIn(page, 20_000), 1);
  equal(await page.getByText("Versions").count(), 0);
}

async function showSecrets(page: Page, deployed: Deployed): Promise<void> {
  const [deployment] = deployed.deployments;
  await load(page, deployed);
  equal(await page.locator(".secrets").count(), 0);
  await load(page, { ...deployed, deployments: [{ ...deployment!, secrets: exampleSecrets(1_000) }] });
  await shows(page, /Secrets of \S+ \.env web-3 WAITING: no copy was sent there \.env web-2 MISSED the copy/);
  equal(await page.locator(".secrets li").count(), 4);
  await page.getByRole("button", { name: "Show 3 more secrets" }).click();
  await shows(page, /key\.pem web-\d+, web-\d+, web-\d+ and 994 others 997 other copies, sent between/);
}

async function showLarge(page: Page, source: ExampleSource): Promise<void> {
  Object.assign(source.example, exampleCluster(1_000, source.example.report.writtenAtMs));
  const deployed = exampleRollout(source.example.report);
  const text = `<img src=x>\u202e${"w".repeat(200)}`;
  const running = [{
    member: text,
    step: text.slice(0, 32),
    durationMs: 0,
    failure: `${text}.`,
    lastLine: text,
  }];
  Object.assign(deployed.rollouts[0]!, { name: text, version: text, by: text, waiting: text, running });
  Object.assign(deployed.deployments[0]!.runs[0]!, { version: text, failure: text, members: [text] });
  const sent = { to: text, by: text, from: text };
  const secrets = [{ file: "w".repeat(128), state: "missed", members: [text], sent }];
  Object.assign(deployed.deployments[0]!, { secrets });
  await load(page, { ...deployed, silent: [text] });
  // About 2,000 calls for each poll make the page pause for 20 s.
  equal(await requestsIn(page, 15_000), 0);
  equal(await requestsIn(page, 10_000), 1);
  await page.getByRole("button", { name: "Show more hosts" }).click();
  await shows(page, /^[^\u202e]*<img src=x>[^\u202e]*and 968 other hosts[^\u202e]*$/);
  equal(await page.locator("img").count(), 0);
  for (const width of [1600, 800, 320]) {
    await page.setViewportSize({ width, height: 800 });
    const overflows = await page.locator("html, .deployments .body").evaluateAll((parts) =>
      parts.map((part) => part.scrollWidth - part.clientWidth)
    );
    deepEqual(overflows, [0, 0]);
    const panel = (await page.locator(".deployments").boundingBox())!;
    ok(panel.y + panel.height < (await page.locator(".pane.members").boundingBox())!.y);
  }
}

async function answer(page: Page, body: object, status = 200): Promise<void> {
  await page.evaluate((text) => sessionStorage.setItem("answer", text), JSON.stringify({ status, body }));
}

async function load(page: Page, deployed: Deployed): Promise<void> {
  await answer(page, deployed);
  await page.reload();
  await eventually("the first request", PATIENCE_MS, async () => {
    await page.clock.runFor(20);
    return await page.evaluate<boolean>("requests > 0");
  }, 20);
}

/**
 * Advance the clock by less than 35 s in all after each load. After that long a silence, the page drops its event
 * stream, and reconnecting takes real time.
 */
async function requestsIn(page: Page, durationMs: number): Promise<number> {
  await page.evaluate("requests = 0");
  await page.clock.runFor(durationMs);
  return await page.evaluate<number>("requests");
}

async function shows(page: Page, text: RegExp): Promise<void> {
  match((await page.locator(".deployments").innerText()).replace(/\s+/g, " "), text);
}
