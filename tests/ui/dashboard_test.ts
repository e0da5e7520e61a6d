/** Tests the dashboard of the compiled program in Chromium, with real agents. */
import type { Page } from "playwright-core";
import { commandAt, withAgents } from "../../lab/agents.ts";
import { equal, match, ok } from "../support/assert.ts";
import { OURS } from "../../lab/binaries.ts";
import { RunningChild } from "../support/running_child.ts";
import { HAS_BROWSER, withBrowser, withPage } from "../../lab/dashboard/browser.ts";

const NETWORK = "127.0.73";
const LIMIT = { timeout: 45_000 };
/** For a minute after some pings were lost, the verdict is "There may be a problem". Then the page must ask again. */
const ALL_CLEAR_LIMIT = { timeout: 150_000 };

/** Registers a test that needs our executable and a browser. */
function testDashboard(name: string, run: (ours: string) => Promise<void>): void {
  Deno.test({ name: `dashboard: ${name}`, ignore: OURS === undefined || !HAS_BROWSER, fn: () => run(OURS!) });
}

/** Runs a test with the page of `serf ui`. */
async function withDashboard(
  binary: string,
  args: readonly string[],
  use: (page: Page) => Promise<void>,
): Promise<void> {
  const command = new RunningChild(binary, ["ui", ...args], "/tmp");
  try {
    ok(await command.until("\n", 20_000), command.stdout + command.stderr);
    match(command.stdout, /^Dashboard: http:\/\/127\.0\.0\.1:\d+\/ui\/ \(Ctrl-C ends it\)\n$/);
    const url = command.stdout.split(" ")[1]!;
    await withBrowser((browser) => withPage(browser, url, { viewport: { width: 1600, height: 1000 } }, use));
    command.signal("SIGINT");
    equal(await command.ended(5_000), 0);
  } finally {
    await command.kill();
  }
}

testDashboard("shows failed members, leaves, events, queries and findings as they happen", async (ours) => {
  await withAgents(async (start) => {
    const join = `-join=${NETWORK}.10`;
    const spec = (index: number) => ({ binary: ours, name: `host-${index}`, host: `${NETWORK}.1${index}` });
    const first = await start(spec(0));
    const others = await Promise.all([1, 2, 3, 4, 5, 6, 7, 8, 9].map((index) => {
      return start({ ...spec(index), args: [join] });
    }));
    await withDashboard(ours, [`-rpc-addr=${first.rpc}`], async (page) => {
      const row = (name: string, status: string) =>
        page.getByRole("row").filter({ hasText: name }).filter({ hasText: status }).waitFor(LIMIT);
      const log = (text: RegExp) =>
        page.getByRole("region", { name: "Timeline" }).getByRole("listitem").filter({ hasText: text })
          .waitFor(LIMIT);
      // On a busy machine, the agents really pause, and the doctor says so for ten minutes.
      const findings = page.locator(".finding"), pauses = { hasText: "process-paused" };
      const noProblems = async () => {
        await page.getByText("No problems found").or(findings.filter(pauses)).first().waitFor(ALL_CLEAR_LIMIT)
          .catch(async (cause) => {
            throw new Error(await commandAt(ours, first, "doctor").catch(String), { cause });
          });
        await findings.filter({ hasNotText: pauses.hasText }).first().waitFor({
          ...LIMIT,
          state: "detached",
        });
      };
      await noProblems();
      await page.getByRole("button", { name: "All 10" }).waitFor(LIMIT);

      await others[2]!.kill();
      await commandAt(ours, others[3]!, "leave");
      const payload = "<img src=//example.com/x onerror=alert(1)>";
      await commandAt(ours, first, "event", "deploy", payload);
      await commandAt(ours, first, "query", "uptime");
      await Promise.all([
        row("host-3", "Failed"),
        row("host-4", "Left"),
        log(/host-3 failed/),
        log(/host-4 left/),
        log(/Event deploy\s*<img src/),
        log(/Query uptime/),
        page.locator(".finding.is-error").filter({ hasText: "host-3" }).waitFor(LIMIT),
      ]);

      await start({ ...spec(3), args: [join] });
      await row("host-3", "Alive");
      await page.getByRole("gridcell", { name: "host-3", exact: true }).click();
      const history = page.getByRole("complementary", { name: "Member host-3" }).getByRole("listitem");
      await history.filter({ hasText: "Failed" }).first().waitFor(LIMIT);
      await history.filter({ hasText: "Joined" }).first().waitFor(LIMIT);
      await noProblems();
    });
  });
});

testDashboard("asks for the token, and connects again when the agent was restarted", async (ours) => {
  const config = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(config, JSON.stringify({ rpc_auth: "sekret" }));
  const spec = { binary: ours, name: "a", host: `${NETWORK}.30`, args: [`-config-file=${config}`] };
  await withAgents(async (start) => {
    const agent = await start(spec);
    await withDashboard(ours, [`-rpc-addr=${agent.rpc}`, "-rpc-auth=sekret"], async (page) => {
      const field = page.getByLabel("RPC token");
      await field.fill("wrong");
      await page.getByRole("button", { name: "Open" }).click();
      await page.getByText("The token is wrong").waitFor(LIMIT);
      await field.fill("sekret");
      await page.getByRole("button", { name: "Open" }).click();
      await page.getByText("Live", { exact: true }).waitFor(LIMIT);
      await agent.kill();
      await page.getByText("Disconnected").waitFor(LIMIT);
      await start(spec);
      await page.getByText("Live", { exact: true }).waitFor(LIMIT);
      await page.getByText("No problems found").waitFor(LIMIT);
    });
  });
  await Deno.remove(config);
});
